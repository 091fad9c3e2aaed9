# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: kube-backups-there-and-back
title: Return to the last good state, even if etcd has since moved
why: >
  A backup records which hosts the members were on. One was saved with etcd in the control plane, one after it had
  moved out. `backup restore` goes back to either of them, as often as you like. The API servers keep running and
  follow the members.
tags: [kubernetes, backup, switch]
cluster: {members: 3, spares: 3, kubernetes: {control-planes: 3}}
steps:
  - do: api-put
    name: color
    value: blue
  - do: backup-save
    label: inside
  - do: switch
    to: [m4, m5, m6]
    within: 5m
  - do: api-put
    name: color
    value: green
  - do: backup-save
    label: outside
  - do: backup-restore
    backup: inside
    within: 3m
  - check: process
    member: m1, m2, m3
    running: true
  - check: api-value
    name: color
    is: blue
    within: 15s
  - do: backup-restore
    backup: outside
    within: 3m
  - check: process
    member: m1, m2, m3
    running: false
  - check: api-value
    name: color
    is: green
    within: 15s
  - do: backup-restore
    backup: inside
    within: 3m
  - check: api-value
    name: color
    is: blue
    list: true
    within: 15s
  - check: process
    member: m1, m2, m3
    process: kube-apiserver
    starts: 1
end: {voters: 3}
