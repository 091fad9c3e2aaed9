# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: known-bug-14685
title: A member's data diverges after a defragmentation and a crash
why: >
  This bug affects etcd 3.5.0 to 3.5.5 and is fixed in 3.5.6 (etcd#14685). Defragmentation stores the data, but not
  the index of the last applied log entry. If the member dies soon afterwards, it applies those entries again. Its
  revisions and data then differ from the other members'.
tags: [known-bug, versions]
# The database is committed every 20 seconds only, so that the member dies before that.
cluster: {members: 3, heartbeat: 50ms, election: 500ms, flags: {backend-batch-interval: "20000000000", backend-batch-limit: "100000"}}
steps:
  - do: seed
    count: 30
    size: 16
    single: true
  - do: put
    key: color
    value: blue
  - do: defrag
    member: m3
  - break: crash
    member: m3
    as: dead
  - heal: dead
  - check: value
    key: color
    is: blue
    version: 1
    through: all
    otherwise: a member applied writes a second time after a crash
