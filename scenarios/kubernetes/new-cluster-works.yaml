# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: new-cluster-works
title: "The new cluster says Ready: is it?"
why: >
  Ready means that a node's kubelet is healthy. Before you trust a new cluster, also query each API server directly
  and through the balancer, check that the `kubernetes` Service points to all of them, and start some Pods.
tags: [kubernetes, balancer]
cluster: {members: 3, kubernetes: {control-planes: 2, workers: 1, balancer: haproxy}}
steps:
  - check: api-nodes
  - check: api
    accepted: true
    through: m1, m2, lb1
  - check: api-endpoints
    member: m1, m2
    within: 30s
  - check: health
    member: lb1
    process: haproxy
    says: "[+]m2 ok"
    within: 10s
  - do: api-deploy
    name: demo
    replicas: 2
  - check: api-pods
    labels: app=demo
    running: 2
    within: 30s
