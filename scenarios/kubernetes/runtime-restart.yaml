# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: runtime-restart
title: "Restart containerd and the kubelet: do Pods and the API stay up?"
why: >
  Containers outlive containerd and the kubelet, so a restart stops neither the API server nor other Pods. An update
  can still go wrong, so drain each worker first, do one node at a time, and wait until it is Ready. That way a
  Deployment always has enough Pods elsewhere.
tags: [kubernetes]
cluster: {members: 1, kubernetes: {control-planes: 1, workers: 2}}
load: {api: true, clients: 2, rate: 20/s, probe: 50ms}
steps:
  - do: api-deploy
    name: web
    replicas: 4
  - check: api-pods
    labels: app=web
    running: 4
    within: 30s
  - do: api-drain
    member: w1
  - do: restart
    member: w1
    process: containerd
    ready: true
  - do: restart
    member: w1
    process: kubelet
    ready: true
  - check: api-nodes
    member: w1
    within: 60s
  - do: api-uncordon
    member: w1
  - do: restart
    member: w2
    process: containerd
    ready: true
    why: not drained, so its Pods keep running
  - do: restart
    member: w2
    process: kubelet
    ready: true
  - check: api-pods
    labels: app=web
    running: 4
    on: w2
    once: true
    within: 30s
  - do: restart
    member: m1
    process: containerd
    ready: true
    why: the API server is a Pod too
  - do: restart
    member: m1
    process: kubelet
    ready: true
  - check: api-nodes
    within: 60s
expect:
  - outage < 2s
