# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: kube-empty-etcd-bad
title: "etcd came back without its data: what happens to my Pods?"
why: >
  This drill must fail. Without its data directory, a cluster's first member bootstraps a new, empty cluster. On
  kubeadm's first node this happens automatically, because the kubelet restarts etcd. An API server that starts now
  sees no Pods. The Pods keep running until their kubelet restarts and terminates them all. The right way is to
  restore a snapshot before any kubelet restarts: see kube-data-loss-restore.
tags: [kubernetes, damage, recovery]
cluster: {members: 1, revive: true, kubernetes: {control-planes: 1, workers: 1}}
steps:
  - do: api-deploy
    name: web
    replicas: 2
  - check: api-pods
    labels: app=web
    running: 2
    within: 30s
  - break: wipe
    member: m1
    revived: true
  - do: restart
    member: m1
    process: kube-apiserver
    ready: true
    within: 2m
    why: until then, it answers from its cache
  - do: restart
    member: w1
    process: kubelet
    why: until then, it waits for revisions that the new etcd doesn't have yet
  - check: api-pods
    labels: app=web
    running: 2
    ask: hosts
    for: 90s
    why: the Pods should keep running
