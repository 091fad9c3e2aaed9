# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: lose-a-master
title: "One of three control planes is lost: what stops, and for how long?"
why: >
  The API is back within a few seconds: the balancer uses the other API servers, and etcd elects a leader if it lost
  one. Controllers and the scheduler take longer if the dead host held their leases, which last 15 seconds: until then
  no new Pod starts. After that a new Deployment starts as fast as usual. Replace the host soon: one more failure
  costs you the quorum.
tags: [kubernetes]
cluster: {members: 3, kubernetes: {control-planes: 3, workers: 1, balancer: haproxy}}
load: {api: true, clients: 2, rate: 20/s, probe: 50ms}
steps:
  - do: api-deploy
    name: before
    replicas: 2
  - check: api-pods
    labels: app=before
    running: 2
    within: 30s
  - break: power-off
    member: m1
    as: dead
  - check: api-lease
    within: 40s
  - check: api-lease
    name: kube-scheduler
    within: 40s
  - do: api-deploy
    name: after
    replicas: 2
  - check: api-pods
    labels: app=after
    running: 2
    on: w1
    within: 10s
  - check: api-nodes
    member: m1
    ready: false
    within: 70s
  - check: api-pods
    labels: app=before
    running: 2
  - heal: dead
    within: 2m
  - check: api-nodes
    within: 60s
expect:
  - outage.dead < 5s
