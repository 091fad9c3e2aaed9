# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: switch-to-empty-target
title: "Migration refused: the new hosts already run etcd"
why: >
  The new hosts run a healthy but empty cluster, and clients that are moved to it would find no data.
  etcdrill refuses and changes neither side. Stop that cluster and start the migration again.
tags: [switch, self-test]
cluster: {members: 3, spares: 3, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - do: start
    member: m4, m5, m6
    state: new
    empty: true
    why: the new hosts form a cluster of their own
  - check: process
    member: m4, m5, m6
    running: true
    log: ready to serve client requests
    within: 20s
  - do: switch
    to: [m4, m5, m6]
    refused: "runs an etcd that is not a member"
    within: 1m
  - check: listing
    member: m1, m2, m3
    learner: false
    started: true
    within: 10s
  - check: writes
    accepted: true
    through: m1, m2, m3
    within: 5s
  - check: value
    key: color
    is: blue
    through: m1, m2, m3
    within: 10s
  - do: stop
    member: m4, m5, m6
  - do: switch
    to: [m4, m5, m6]
    within: 3m
    why: once they are stopped, etcdrill moves their data aside and adds them as empty members
  - check: value
    key: color
    is: blue
    through: m4, m5, m6
    within: 10s
expect:
  - outage < 2s
