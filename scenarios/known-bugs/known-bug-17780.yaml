# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: known-bug-17780
title: The revision drops after a crash during compaction
why: >
  This bug affects etcd up to 3.5.13 and 3.4.31, and is fixed in 3.5.14 and 3.4.32 (etcd#17780). The latest revisions
  are deletions, and a compaction removes them. If the member dies before it has recorded the compaction as finished,
  it restarts from a lower revision. Clients see the same revisions twice.
tags: [known-bug, versions]
# The database is committed every 20 seconds only, so that the member dies before that.
cluster: {members: 1, heartbeat: 50ms, election: 500ms, flags: {experimental-compaction-batch-limit: "1", backend-batch-interval: "20000000000", backend-batch-limit: "100000"}}
steps:
  - do: put
    key: color
    value: blue
  - do: put
    key: shape
    value: round
  - do: delete
    key: color
  - do: delete
    key: shape
    why: revision 5
  - do: compact
    revision: 5
  - check: process
    member: m1
    log: finished scheduled compaction
    within: 10s
  - break: crash
    member: m1
    as: dead
  - heal: dead
  - check: revision
    at-least: 5
    otherwise: etcd counts from a lower revision after a crash
