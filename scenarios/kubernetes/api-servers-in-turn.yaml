# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: api-servers-in-turn
title: Is one API server enough?
why: >
  API servers are stateless: all objects are in etcd. Either one can crash or hang, and the other still accepts
  writes.
tags: [kubernetes]
cluster: {members: 3, kubernetes: {control-planes: 2}}
load: {api: true, clients: 2, rate: 20/s, probe: 50ms}
steps:
  - do: api-put
    name: color
    value: blue
    through: m1
  - break: crash
    member: m1
    process: kube-apiserver
    as: killed
  - check: api
    refused: true
    through: m1
  - do: api-put
    name: color
    value: green
    through: m2
  - heal: killed
  - check: api-value
    name: color
    is: green
    through: m1
    within: 10s
  - break: pause
    member: m2
    process: kube-apiserver
    as: hangs
  - check: api
    refused: true
    through: m2
    why: its port accepts connections, but it never responds
  - check: api
    accepted: true
  - heal: hangs
  - check: api
    accepted: true
    through: m1, m2
    within: 10s
expect:
  - outage < 2s         # the other API server accepts writes all the time
