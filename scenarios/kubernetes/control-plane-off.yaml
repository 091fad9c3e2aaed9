# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: control-plane-off
title: An API server and its etcd member lose power together, and catch up afterwards
why: >
  The host takes an API server and an etcd member down with it. The other two members have a quorum, and their API
  servers accept writes as soon as etcd has a leader. Clients that only know the dead host wait for a timeout: point
  them at a load balancer.
tags: [kubernetes]
cluster: {members: 3, kubernetes: {control-planes: 3}}
steps:
  - do: api-put
    name: color
    value: blue
  - break: power-off
    member: leader
    as: dead
  - check: api
    accepted: true
    within: 15s
  - check: leader
    changed: true
    within: 10s
  - check: api-value
    name: color
    is: blue
    through: up
    within: 10s
  - do: api-put
    name: color
    value: green
  - heal: dead
  - check: api
    accepted: true
    through: m1, m2, m3
    within: 20s
  - check: api-value
    name: color
    is: green
    through: m1, m2, m3
    within: 10s
