# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: known-bug-14370
title: A single member loses acknowledged writes in a crash
why: >
  This bug affects etcd up to 3.5.4 and 3.4.20, and is fixed in 3.5.5 and 3.4.21 (etcd#14370). A single-member cluster
  acknowledges a write before it is in the WAL, so a crash can lose it. A slow disk makes the window wide enough.
tags: [known-bug, versions, disk]
cluster:
  members: 1
  etcd: ${var:ETCD_DIR:-}
  heartbeat: 10ms
  election: 100ms
  flags:
    # Commit to the database every 5 seconds only: a write that is in the database survives the loss of its
    # WAL record.
    backend-batch-interval: "5000000000"
load: {clients: 50, keys: 1000, reads: 0, deletes: 0, txns: 0}
steps:
  - repeat: 3
    why: nearly every crash loses a write
    steps:
      - break: slow-disk
        member: leader
        file: wal
        call: write
        delay: 100ms
        as: slow
      - do: wait
        for: 300ms
      - break: crash
        member: m1
        as: crash
      - heal: slow
      - heal: crash
      - check: writes
        accepted: true
        within: 10s
