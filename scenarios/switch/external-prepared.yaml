# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: external-prepared
title: Are the new hosts ready for the migration?
why: >
  Before a migration the new hosts have binaries and their own certificates from the same CA, but no member and no
  running etcd process. `switch` checks this before its first step. The drill stops it after the check and rolls it
  back, and the cluster is not affected.
tags: [switch, certificates, self-test]
cluster: {members: 3, spares: 3, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - check: certificate
    member: m4, m5, m6
    left: 1h
  - check: process
    member: m4, m5, m6
    running: false
  - do: switch
    to: [m4, m5, m6]
    cut: 1
    within: 1m
    why: "the check is complete: the new hosts are free and have the same version"
  - check: process
    member: m4, m5, m6
    running: false
  - do: rollback
  - check: listing
    member: m4, m5, m6
    absent: true
    within: 10s
  - check: members
    voters: 3
    learners: 0
    listed: 3
    healthy: 3
    equal: hash
    within: 10s
  - check: secrets
    member: m1, m2, m3, m4, m5, m6
    why: every host has its own key, only the owner can read it, and the CA key isn't on any host
expect:
  - outage < 1s
