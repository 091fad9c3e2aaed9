# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: kube-new-machines-bad
title: A backup without keys can't restore a control plane
why: >
  The CA key, the service account keys and the Secret encryption keys existed only on the lost hosts. This drill must
  fail: kube-new-machines shows the right way.
tags: [damage, kubernetes, backups, addresses]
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
    within: 2m
  - break: power-off
    member: m1, m2, m3
    as: site
  - do: backup-restore
    backup: monday
    hosts: [m4, m5, m6]
    why: "the damage: the backup was saved without recipients"
end: {skip: "the drill ends with the damage"}
