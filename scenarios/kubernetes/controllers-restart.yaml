# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: controllers-restart
title: "leaderelection lost: why did the controller manager restart?"
why: >
  kube-controller-manager and kube-scheduler renew a lease through the API server. If etcd has no quorum for ten
  seconds, they can't renew it, so they exit. Nothing is wrong with them: they recover once etcd has a leader. Until
  then, Deployments don't scale up and Pods aren't scheduled.
tags: [kubernetes]
cluster: {members: 3, revive: true, kubernetes: {control-planes: 1, controllers: true}}
steps:
  - check: api-lease
    within: 30s
  - break: crash
    member: m2, m3
    as: outage
  - check: process
    member: m1
    process: kube-controller-manager
    log: leaderelection lost
    within: 30s
  - heal: outage
  - check: api-lease
    within: 60s
  - check: api-lease
    name: kube-scheduler
    within: 60s
