# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: corrupt-alarm-without-damage-bad
title: A false CORRUPT alarm during compaction stops all writes
why: >
  All keys are deleted, and the compaction that follows takes a few seconds. With corrupt-check-time set, etcd
  compares the members in the meantime. The comparison includes what some members have already removed and others
  haven't, so etcd raises a CORRUPT alarm and refuses all writes, although the members have the same data. All
  versions have this bug. This drill must fail. `etcdctl alarm disarm` clears the alarm.
tags: [known-bug, damage, bugs]
cluster: {members: 3, heartbeat: 50ms, election: 500ms, flags: {corrupt-check-time: 1s, compaction-batch-limit: "10"}}
steps:
  - do: seed
    count: 10000
    size: 16
  - do: delete
    key: seed/
    prefix: true
  - do: compact
  - do: wait
    for: 5s
    why: a write would hide the bug, because the store would have a key again
  - check: writes
    accepted: true
    otherwise: the members have the same data, and an alarm stops all writes
