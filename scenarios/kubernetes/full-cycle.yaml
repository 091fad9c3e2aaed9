# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: full-cycle
title: Move etcd out of the control plane and back in
why: >
  Moving back is the same operation. The members on the control plane nodes start with empty directories and get their
  data from the others. Their API servers use them as soon as the other members have stopped, without a restart.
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
  - check: process
    member: m1, m2, m3
    running: false
    within: 10s
  - check: api-value
    name: color
    is: blue
    through: m1, m2, m3
  - do: switch
    to: [m1, m2, m3]
    within: 5m
  - check: process
    member: m4, m5, m6
    running: false
  - check: process
    member: m1, m2, m3
    process: kube-apiserver
    starts: 1
  - check: api-value
    name: color
    is: blue
    through: m1, m2, m3
expect:
  - outage < 5s
