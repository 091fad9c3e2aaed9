# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: api-under-etcd-outage
title: "etcd loses quorum: what still works in Kubernetes?"
why: >
  The API server keeps running, but it refuses every write, and /readyz reports etcd as the cause. Don't restart it.
  Once etcd regains quorum, the API server recovers on its own, with all its objects.
tags: [kubernetes, quorum]
cluster: {members: 3, kubernetes: {control-planes: 1}}
load: {api: true, clients: 2, rate: 20/s, probe: 50ms}
steps:
  - do: api-put
    name: color
    value: blue
  - break: crash
    member: m2, m3
    as: outage
    why: the API server uses m1, which keeps running without a quorum
  - check: api
    refused: true
  - check: health
    member: m1
    process: kube-apiserver
    status: 500
    says: "[-]etcd failed"
    within: 10s
  - check: process
    member: m1
    process: kube-apiserver
    running: true
  - heal: outage
  - check: api
    accepted: true
    within: 10s
  - check: health
    member: m1
    process: kube-apiserver
    within: 10s
  - check: api-value
    name: color
    is: blue
    within: 1m
    why: if m2 and m3 have API servers too, as on kind, those reconnect to their members only after a backoff
