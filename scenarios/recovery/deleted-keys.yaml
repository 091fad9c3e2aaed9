# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: deleted-keys
title: "A prefix was deleted, and the snapshot is old: undelete it"
why: >
  The history is compacted, so etcd can't read the old values any more, but its WAL still has every write.
  `undelete` replays the WAL onto last night's snapshot, and writes back the keys as they were just before the
  deletion. The cluster keeps serving, and nobody else loses a write. deleted-keys-bad restores the snapshot instead.
tags: [recovery, teaching]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - {do: seed, count: 300, size: 256, prefix: shop/}
  - {do: put, key: shop/color, value: blue}
  - {do: put, key: bank/rates, value: blue}
  - {do: snapshot-save, label: last-night}
  - {do: put, key: shop/color, value: green, why: no snapshot has this value}
  - {do: delete, key: shop/, prefix: true, why: the mistake}
  - {do: put, key: bank/rates, value: green, why: other clients keep working}
  - {do: compact, physical: true, why: Kubernetes does this every five minutes}
  - {do: undelete, prefix: shop/, within: 2m}
  - {check: value, key: bank/rates, is: green, through: all, within: 10s}
  - {check: value, key: shop/color, is: green, through: all, within: 10s, why: "the last value, not the snapshot's"}
  - do: etcdctl
    args: [get, shop/, --prefix, --count-only, --write-out=fields]
    says: '"Count" : 301'
  - {check: members, healthy: 3, equal: hash, within: 10s}
expect:
  - lost == 0
  - undone == 0
  - linearizable
  - revisions
