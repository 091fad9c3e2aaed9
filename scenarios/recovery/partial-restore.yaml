# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: partial-restore
title: "One namespace was deleted: restore only that one"
why: >
  Restoring the whole cluster would roll back all other data too. `restore-prefix` reads the keys under one prefix
  from a snapshot and writes those that differ, while the cluster keeps serving. It saves a snapshot first, so the
  change can be undone.
tags: [recovery, teaching]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: seed
    count: 300
    size: 256
    prefix: /registry/configmaps/shop/
  - do: put
    key: /registry/configmaps/bank/rates
    value: blue
  - do: snapshot-save
    label: last-night
  - do: put
    key: /registry/configmaps/bank/rates
    value: green
  - do: watch
    name: bank
    key: /registry/configmaps/bank/
    prefix: true
    why: a client of another namespace must not notice the restore
  - do: delete
    key: /registry/configmaps/shop/
    prefix: true
    why: the mistake
  - do: put
    key: /registry/configmaps/shop/new
    value: red
  - do: restore-prefix
    snapshot: last-night
    prefix: /registry/configmaps/shop/
    within: 60s
  - do: etcdctl
    args: [get, /registry/configmaps/shop/, --prefix, --count-only, --write-out=fields]
    says: '"Count" : 300'
  - check: value
    key: /registry/configmaps/shop/new
    absent: true
    why: exactly the keys in the snapshot
  - check: value
    key: /registry/configmaps/bank/rates
    is: green
    through: all
    within: 5s
  - check: snapshot
    stored: 2
    why: the second snapshot was saved before the restore
  - check: members
    healthy: 3
    equal: hash
    within: 10s
expect:
  - lost == 0
  - undone == 0
  - linearizable
  - revisions
  - watch
