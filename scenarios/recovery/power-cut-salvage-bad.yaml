# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: power-cut-salvage-bad
title: The database is damaged, and a day of writes is given up for nothing
why: >
  etcd can't start, so last night's snapshot is restored. This drill must fail: the writes since then are gone,
  although the WAL had all of them. power-cut-salvage shows the right way.
tags: [damage, recovery, teaching]
cluster: {members: 1, heartbeat: 50ms, election: 500ms}
steps:
  - {do: put, key: color, value: blue}
  - {do: snapshot-save, label: last-night}
  - {do: put, key: color, value: green, why: no snapshot has this value}
  - {break: corrupt, member: m1, what: db-page, as: power-cut}
  - {do: start, member: m1}
  - {check: process, member: m1, running: false, log: panic, within: 10s}
  - {do: restore, file: last-night, force: true, within: 2m, why: overrides etcdrill's refusal}
  - {check: writes, accepted: true, within: 10s, why: it looks like a success}
  - {check: value, key: color, is: green}
