# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: kube-new-machines
title: "All control planes are lost: restore a backup on machines with new names"
why: >
  The backup includes the keys, so the new hosts get certificates from the same CA. The old nodes are removed, and
  their Pods start on the new ones. Old hosts that come back do no harm as long as their etcd stays stopped.
tags: [kubernetes, backups, addresses]
cluster: {members: 3, spares: 3, kubernetes: {control-planes: 3, kubeadm: true, spare-kubelets: true, encrypt: true}}
steps:
  - do: api-put
    name: color
    value: blue
    through: m1
  - do: api-deploy
    name: web
    replicas: 3
  - check: api-pods
    labels: app=web
    running: 3
    within: 60s
  - do: backup-save
    label: monday
    new-identity: key.txt
    within: 2m
  - break: power-off
    member: m1, m2, m3
    as: site
  - do: backup-restore
    backup: monday
    hosts: [m4, m5, m6]
    identity: key.txt
  - check: api-value
    name: color
    is: blue
    through: m4, m5, m6
  - check: api-pods
    labels: app=web
    running: 3
    on: m4, m5, m6
    within: 90s
  - heal: site
    within: 3m
    why: the old hosts are powered back on, but their members are not started
  - check: api
    refused: true
    through: m1, m2, m3
    for: 10s
  - check: api-pods
    labels: app=web
    running: 3
    ask: hosts
    why: no Pod runs twice
  - check: api-nodes
    member: m4, m5, m6
