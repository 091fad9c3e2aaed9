# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: power-cut-salvage
title: "A power cut has destroyed the only member's database: salvage it"
why: >
  etcd can't start, and the last snapshot is from last night. But the WAL has every write since then.
  `recover-quorum` replays it, proves that the result is exact, and restores that. Nothing is lost.
  power-cut-salvage-bad restores the snapshot instead.
tags: [recovery, teaching]
cluster: {members: 1, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - {do: put, key: color, value: blue}
  - {do: snapshot-save, label: last-night}
  - {do: put, key: color, value: green, why: no snapshot has this value}
  - {break: corrupt, member: m1, what: db-page, as: power-cut}
  - {do: recover-quorum, within: 2m}
  - {check: value, key: color, is: green, within: 10s}
  - {check: writes, accepted: true, within: 10s}
expect:
  - lost == 0
  - undone == 0
  - linearizable
  - revisions
