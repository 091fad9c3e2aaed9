# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: worker-cut-off
title: "A worker lost its network: can my only Pod run twice?"
why: >
  Yes. Kubernetes can't stop a Pod that it can't reach, and a Deployment doesn't wait for that: it starts a
  replacement on another node. Until the worker is back, both run. Anything that must never run twice needs its own
  lock, or a StatefulSet, which waits for the old Pod.
tags: [kubernetes, network]
cluster: {members: 1, kubernetes: {control-planes: 1, workers: 2}}
steps:
  - do: api-drain
    member: w2
    why: so that the Pod runs on w1
  - do: api-deploy
    name: only
    evict-after: 10s
  - check: api-pods
    labels: app=only
    running: 1
    on: w1
    within: 30s
  - do: api-uncordon
    member: w2
  - break: cut
    member: w1
    as: cut-off
  - check: api-nodes
    member: w1
    ready: false
    within: 70s
  - check: api-pods
    labels: app=only
    running: 1
    on: w2
    within: 60s
  - check: api-pods
    labels: app=only
    running: 2
    ask: hosts
    why: Kubernetes reports one
  - heal: cut-off
  - check: api-pods
    labels: app=only
    running: 1
    ask: hosts
    within: 60s
    why: the worker has learned that its Pod was replaced
