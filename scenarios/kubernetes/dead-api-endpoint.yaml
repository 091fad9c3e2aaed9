# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: dead-api-endpoint
title: "An API server crashed: why can some Pods still not connect?"
why: >
  Pods reach the API through the `kubernetes` Service, which lists the API servers. Each one keeps itself on the list
  with a 15-second lease in etcd. One that crashes can't remove itself, so every other new connection fails until its
  lease expires. Clients have to retry. You don't need to do anything.
tags: [kubernetes]
cluster: {members: 2, kubernetes: {control-planes: 2}}
steps:
  - check: api-endpoints
    member: m1, m2
    within: 30s
  - break: crash
    member: m2
    process: kube-apiserver
    as: dead
  - check: api-endpoints
    member: m1, m2
    why: the dead one is still on the list
  - check: api-endpoints
    member: m1
    within: 40s
  - heal: dead
  - check: api-endpoints
    member: m1, m2
    within: 30s
