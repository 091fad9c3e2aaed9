# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: known-bug-19179
title: A watch misses a key deletion after a crash during compaction
why: >
  This bug is fixed in etcd 3.5.18 and 3.4.36 (etcd#19179). A member dies during a compaction, and finishes it after
  the restart. This time it also removes the deletion at the compacted revision. A watch that starts there gets
  neither the deletion nor an error.
tags: [known-bug, versions, watch]
# The database is committed every 20 seconds only, so that the member dies before it has stored the end of the compaction.
cluster: {members: 1, heartbeat: 50ms, election: 500ms, flags: {experimental-compaction-batch-limit: "1", backend-batch-interval: "20000000000", backend-batch-limit: "100000"}}
steps:
  - do: requests
    send:
      - put a value=old
      - del a
      - put b value=later
      - compact rev=3
  - check: process
    member: m1
    log: finished scheduled compaction
    within: 10s
  - break: crash
    member: m1
    as: dead
  - heal: dead
  - do: wait
    for: 1s
    why: the member repeats the compaction
  - do: requests
    send:
      - watch a.. rev=3
