# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: stacked-member-lost
title: "One etcd member fails: why does one API server fail with it?"
why: >
  With stacked etcd, each API server uses only the member on its own node. If that member fails, its API server can't
  do anything, although etcd has a quorum. The other API servers work. A balancer must check /readyz, because the
  failed API server's port is still open.
tags: [kubernetes]
cluster: {members: 3, kubernetes: {control-planes: 2}}
steps:
  - do: api-put
    name: color
    value: blue
    through: m1
  - break: crash
    member: m1
    as: lost
  - parallel:
      - check: quorum
        within: 10s
      - check: api
        refused: true
        through: m1
      - check: health
        member: m1
        process: kube-apiserver
        status: 500
        says: "[-]etcd failed"
        within: 10s
      - check: api
        accepted: true
        through: m2
        within: 10s
  - check: api-value
    name: color
    is: blue
    through: m2
  - heal: lost
  - check: api
    accepted: true
    through: m1, m2
    within: 10s
