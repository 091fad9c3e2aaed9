# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: kube-switch-external
title: "Move etcd out of the control plane: do the API servers need a restart?"
why: >
  No. New members join on other hosts. Then the old members stop one at a time, and a gateway takes over each one's
  port. The API server on that host reconnects to the same address and reaches the new members. Nothing is lost, and
  no watch is cancelled.
tags: [kubernetes, switch]
cluster: {members: 3, spares: 3, kubernetes: {control-planes: 3}}
load: {api: true, clients: 2, rate: 20/s, probe: 50ms}
steps:
  - do: api-put
    name: color
    value: blue
  - do: switch
    to: [m4, m5, m6]
    within: 5m
  - check: members
    voters: 3
    healthy: 3
    equal: hash
    within: 10s
  - check: process
    member: m1, m2, m3
    running: false
    why: etcd has left the control plane
  - check: process
    member: m1, m2, m3
    process: kube-apiserver
    starts: 1
    why: no API server was restarted
  - check: api-value
    name: color
    is: blue
    through: m1, m2, m3
  - break: crash
    member: m4
    as: lost
    why: the gateways forward to the other members
  - check: api
    accepted: true
    through: m1, m2, m3
    within: 10s
  - heal: lost
expect:
  - outage < 5s
  - outage.lost < 5s
