# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: kube-switch-interrupted
title: "Moving etcd out of the control plane was interrupted: which etcd is right?"
why: >
  The old and the new members form one cluster throughout the move, so all API servers show the same objects no matter
  when etcdrill was killed. `rollback` brings etcd back to the control planes, and `resume` finishes the move. No API
  server is restarted.
tags: [kubernetes, switch, self-test]
cluster: {members: 3, spares: 3, kubernetes: {control-planes: 2}}
load: {api: true, clients: 2, rate: 20/s, probe: 50ms}
steps:
  - do: api-put
    name: color
    value: blue
  - do: switch
    to: [m4, m5, m6]
    cut: 31
    within: 3m
    why: killed when the first old member was removed
  - check: api-value
    name: color
    is: blue
    through: m1, m2
    why: the first API server already uses the new members
  - do: api-put
    name: color
    value: green
  - do: rollback
    within: 3m
  - check: members
    voters: 3
    healthy: 3
    equal: hash
    within: 20s
  - check: api-value
    name: color
    is: green
    through: m1, m2
    within: 10s
  - do: switch
    to: [m4, m5, m6]
    cut: 34
    within: 3m
  - do: resume
    within: 3m
  - check: members
    voters: 3
    healthy: 3
    equal: hash
    within: 20s
  - check: process
    member: m1, m2
    process: kube-apiserver
    starts: 1
    why: no API server was restarted
  - check: api-value
    name: color
    is: green
    through: m1, m2
    within: 10s
expect:
  - outage < 5s
