# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: kube-everything-deleted
title: "A script deleted everything through the API: how much comes back?"
why: >
  Only the control plane itself keeps running, because its Pods come from files on the hosts. The controllers lost
  their permissions along with the roles, so nothing would recover on its own. etcd is healthy and did what it was
  told. Restoring the last snapshot brings back all objects, with their old UIDs, while the API servers keep running.
tags: [kubernetes, recovery]
cluster: {members: 1, kubernetes: {control-planes: 1, workers: 1}}
steps:
  - do: api-deploy
    name: web
    replicas: 3
  - do: api-apply
    manifest: |
      {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {selector: {matchLabels: {app: agent}},
        template: {metadata: {labels: {app: agent}}, spec: {containers: [{name: pause, image: "registry.k8s.io/pause:3.10"}]}}}}
      ---
      {apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {value: blue}}
      ---
      {apiVersion: v1, kind: Secret, metadata: {name: password}, stringData: {value: secret}}
  - check: api-pods
    labels: app=web
    running: 3
    within: 60s
  - check: api-pods
    labels: app=agent
    running: 1
    within: 60s
  - do: snapshot-save
    label: good
  - do: api-delete
    kind: deployment,daemonset,configmap,secret,rolebinding,role,clusterrolebinding,clusterrole,pod
    all: true
  - check: api-pods
    labels: app=web
    running: 0
    within: 60s
  - check: process
    member: m1
    process: kube-controller-manager
    running: true
    why: static Pods come from files
  - do: restore
    file: good
    force: true
    within: 5m
  - check: api-value
    name: settings
    is: blue
    list: true
    within: 30s
  - check: api-pods
    labels: app=web
    running: 3
    within: 2m
  - check: api-pods
    labels: app=agent
    running: 1
    within: 2m
end: {voters: 1}
