# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: second-control-plane-lost
title: "A second control plane failed before the first was repaired. What now?"
why: >
  One of three etcd members is left, which is not a quorum: Kubernetes refuses every write. Running Pods are not
  affected. Don't restore a backup, and don't force the last member to continue alone. Bring one of the two hosts back
  with its data: the API works again within seconds, and nothing is lost.
tags: [kubernetes, quorum]
cluster: {members: 3, kubernetes: {control-planes: 3}}
load: {api: true, clients: 2, rate: 20/s, probe: 50ms}
steps:
  - do: api-put
    name: color
    value: blue
  - break: crash
    member: m1
    as: first
  - check: api
    accepted: true
    within: 15s
    why: two of three are a quorum
  - break: crash
    member: m2
    as: second
  - check: api
    refused: true
  - heal: first
  - check: api
    accepted: true
    through: m1, m3
    within: 15s
  - check: api
    refused: true
    through: m2
    why: its API server only uses the member on its own host
  - heal: second
  - check: api
    accepted: true
    through: m1, m2, m3
    within: 15s
  - check: api-value
    name: color
    is: blue
