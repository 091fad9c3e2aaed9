# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: kube-old-hosts-return-bad
title: Old control planes come back after a restore, and all Pods run twice
why: >
  The old hosts still form a complete cluster, which starts its Pods again. Jobs run twice, and two Pods write to one
  volume. This drill must fail: kube-new-machines shows the right way.
tags: [damage, kubernetes, backups, addresses, split-brain]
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
  - do: start
    member: m1, m2, m3
    why: as they would at boot
  - check: api-pods
    labels: app=web
    running: 3
    ask: hosts
    for: 5m
    why: "the damage: more Pods are running than the Deployment asks for"
end: {skip: "the drill ends with the damage"}
