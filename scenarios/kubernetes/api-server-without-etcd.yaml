# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: api-server-without-etcd
title: "An API server has lost its etcd member: does the balancer notice?"
why: >
  The API server is running and its port is open, but every request fails. A balancer that checks /readyz stops using
  it within seconds. Compare balancer-without-readyz-bad, where the balancer only tries to connect.
tags: [kubernetes, balancer]
cluster: {members: 3, kubernetes: {control-planes: 2, balancer: haproxy}}
load: {api: true, clients: 2, rate: 20/s, min-rate: 2/s, warmup: 2s, probe: 50ms}
steps:
  - do: move-leader
    to: m3
    why: so that losing m1 doesn't cause an election
  - break: crash
    member: m1
    as: no-etcd
  - check: process
    member: m1
    process: kube-apiserver
    running: true
  - check: api
    refused: true
    through: m1
  - check: health
    member: lb1
    process: haproxy
    says: "[-]m1 failed"
    within: 15s
  - check: api
    within: 5s
    for: 3s
    why: each check is a new connection, so a balancer that still used m1 would fail every other one
  - heal: no-etcd
  - check: api
    through: m1
    within: 20s
  - check: health
    member: lb1
    process: haproxy
    says: "[+]m1 ok"
    within: 10s
expect:
  - lost == 0
