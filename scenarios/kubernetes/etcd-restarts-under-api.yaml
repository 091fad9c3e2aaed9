# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: etcd-restarts-under-api
title: "etcd crashed and systemd restarted it: does the API server need a restart too?"
why: >
  No. The API server uses the member on its own host and reconnects as soon as that member is back, which takes a few
  seconds. Until then it refuses requests, and the API servers on the other control plane nodes keep serving.
tags: [kubernetes]
cluster: {members: 3, revive: true, kubernetes: {control-planes: 2}}
load: {api: true, clients: 2, rate: 20/s, probe: 50ms}
steps:
  - check: handshake
    member: all
    with: none
    refused: true
    why: only the API servers' certificates grant access to etcd, which holds all secrets
  - do: api-put
    name: color
    value: blue
  - break: crash
    member: m1
    revived: true
    as: crashed
  - check: api
    accepted: true
    through: m2
    within: 5s
  - check: api
    accepted: true
    through: m1
    within: 15s
  - check: api-value
    name: color
    is: blue
    through: m1
  - check: process
    member: m1
    starts: 2
    within: 10s
  - check: process
    member: m1
    process: kube-apiserver
    starts: 1
    why: etcd has restarted, and its API server has not
  - heal: crashed
expect:
  - outage < 3s         # the other API server accepts writes, once etcd has a leader
