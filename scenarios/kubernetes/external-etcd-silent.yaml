# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: external-etcd-silent
title: "An external etcd member's host goes silent: API servers hang for 40 seconds"
why: >
  If no packets come back, nothing tells an API server that its member is gone. Its etcd client notices after 40
  seconds. The gateway on the control plane asks each member twice a second whether it can serve. If one can't, the
  gateway closes the connections to it, and the API server connects to another member.
tags: [kubernetes, switch]
cluster: {members: 3, spares: 3, kubernetes: {control-planes: 3}}
load: {api: true, clients: 2, rate: 20/s, probe: 50ms}
steps:
  - do: switch
    to: [m4, m5, m6]
    within: 5m
  - break: cut
    member: leader
    as: alone
    why: it still responds, but has lost contact with the other members
  - check: api
    accepted: true
    through: m1, m2, m3
    within: 15s
  - heal: alone
  - check: members
    healthy: 3
    within: 20s
  - break: cut
    member: leader
    clients: true
    as: silent
  - check: api
    accepted: true
    through: m1, m2, m3
    within: 15s
  - check: members
    healthy: 2
    within: 10s
  - heal: silent
expect:
  - outage.alone < 6s
  - outage.silent < 6s
