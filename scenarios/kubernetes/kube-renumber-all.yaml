# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: kube-renumber-all
title: All control planes and workers have new addresses
why: >
  Members, manifests, kubeconfigs and kubelets still point to the old addresses. `readdress` brings etcd back with all
  its data, and then updates the nodes one at a time. The Pods keep running.
tags: [kubernetes, recovery, addresses]
cluster: {members: 3, leased-addresses: true, kubernetes: {control-planes: 3, workers: 1}}
load: {api: true, clients: 2, rate: 20/s, min-rate: 1/s, probe: 50ms}
steps:
  - do: api-deploy
    name: before
    replicas: 2
  - check: api-pods
    labels: app=before
    running: 2
    within: 60s
  - break: renumber
    member: m1, m2, m3, w1
    as: moved
  - check: api
    refused: true
  - do: readdress
  - check: api
    accepted: true
    through: m1, m2, m3
    within: 60s
  - do: api-deploy
    name: after
    replicas: 2
  - check: api-pods
    labels: app=after
    running: 2
    on: w1
    within: 90s
    why: controllers, scheduler and kubelet have found the API servers
  - check: api-pods
    labels: app=before
    running: 2
    within: 30s
  - check: api-nodes
    within: 60s
  - heal: moved
