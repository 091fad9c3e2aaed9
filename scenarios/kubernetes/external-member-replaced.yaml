# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: external-member-replaced
title: "An external etcd host was replaced: do the API servers know?"
why: >
  API servers that list the members directly would keep the dead one in their list and never use the new one. After
  two such repairs they would depend on a single member. So `replace` also gives them the new list, and restarts them
  one at a time.
tags: [kubernetes, membership]
cluster: {members: 3, spares: 2, kubernetes: {control-planes: 2, external-etcd: true}}
load: {api: true, clients: 2, rate: 20/s, probe: 50ms}
steps:
  - do: replace
    member: m1
    with: m4
    within: 3m
  - do: replace
    member: m2
    with: m5
    within: 3m
  - check: listing
    member: m1, m2
    absent: true
    within: 10s
  - break: crash
    member: m3
    as: last
    why: the only member the API servers had when they started
  - check: api
    accepted: true
    through: cp1, cp2
    within: 15s
  - heal: last
expect:
  - lost == 0
