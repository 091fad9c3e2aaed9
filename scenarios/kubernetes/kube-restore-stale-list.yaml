# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: kube-restore-stale-list
title: Restore etcd so that API servers notice
why: >
  `restore` continues above all revisions that the old cluster issued, and marks them as compacted. So the API
  server's watches end with an error, and it relists all objects within seconds. Nothing has to be restarted.
tags: [kubernetes, recovery]
cluster: {members: 1, kubernetes: {control-planes: 1}}
steps:
  - do: snapshot
    member: m1
    file: saved/first.db
  - do: api-put
    name: ghost
    value: "written after the snapshot"
  - do: restore
    from: m1
    file: saved/first.db
    force: true
    within: 2m
  - check: api
    accepted: true
    within: 30s
  - check: api-value
    name: ghost
    absent: true
    within: 10s
  - check: api-value
    name: ghost
    absent: true
    list: true
    within: 20s
  - check: process
    member: m1
    process: kube-apiserver
    starts: 1
