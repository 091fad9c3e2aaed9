# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: pods-without-etcd
title: "etcd lost quorum for minutes: do my Pods stay up, and why does the API server restart?"
why: >
  Pods keep running, but a Pod that dies is not replaced on another node. After a minute and a half the kubelet
  considers the API server dead, because its /livez fails without etcd, and keeps restarting it with increasing
  backoff. So the API may come back a few seconds after etcd. Repair etcd, and leave the API server alone.
tags: [kubernetes, quorum]
cluster: {members: 3, kubernetes: {control-planes: 1, workers: 1}}
steps:
  - do: api-deploy
    name: web
    replicas: 3
  - check: api-pods
    labels: app=web
    running: 3
    within: 30s
  - break: crash
    member: m2, m3
    as: outage
  - check: api
    refused: true
  - check: process
    member: m1
    process: kube-apiserver
    running: false
    within: 6m
    why: the kubelet restarts it, the second time after a backoff
  - check: api-pods
    labels: app=web
    running: 3
    ask: hosts
  - heal: outage
  - check: api
    accepted: true
    within: 2m
  - check: api-pods
    labels: app=web
    running: 3
    within: 60s
