# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: worker-lost
title: "A worker is dead: when do its Pods run elsewhere?"
why: >
  Kubernetes marks the node NotReady after 40 to 50 seconds. Each Pod then stays for as long as its toleration allows,
  5 minutes by default, and only then is it replaced. These Pods tolerate 10 seconds. The old Pods stay Terminating
  until the node is back, since they may still be running there. For a faster failover, shorten the toleration, not
  the time to NotReady.
tags: [kubernetes]
cluster: {members: 1, kubernetes: {control-planes: 1, workers: 2}}
steps:
  - do: api-deploy
    name: web
    replicas: 10
    evict-after: 10s
  - check: api-pods
    labels: app=web
    running: 10
    within: 60s
  - break: power-off
    member: w1
    as: dead
  - check: api-nodes
    member: w1
    ready: false
    within: 70s
  - check: api-pods
    labels: app=web
    running: 10
    on: w2
    within: 60s
  - heal: dead
    within: 2m
  - check: api-nodes
    within: 60s
  - check: api-pods
    labels: app=web
    running: 10
    once: true
    within: 60s
    why: the node has removed its old Pods
