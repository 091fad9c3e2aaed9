# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: balancer-without-readyz-bad
title: kubectl fails every other time, but all API servers are running
why: >
  One of them has lost its etcd member. The free version of nginx has no active health checks. It only notices failed
  connections, and this API server's port is open. This drill must fail: api-server-without-etcd shows a balancer that
  checks /readyz.
tags: [kubernetes, balancer, damage]
cluster: {members: 3, kubernetes: {control-planes: 2, balancer: nginx}}
steps:
  - check: api
    for: 1s
  - do: move-leader
    to: m3
    why: so that losing m1 doesn't cause an election
  - break: crash
    member: m1
    as: no-etcd
  - check: health
    member: m1
    process: kube-apiserver
    status: 500
    says: "[-]etcd failed"
    within: 10s
  - check: api
    through: m2
    within: 10s
  - check: api
    within: 10s
    for: 5s
    why: "the damage: nginx still sends every other connection to m1"
end: {skip: "the drill ends with the damage"}
