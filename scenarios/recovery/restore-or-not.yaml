# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: restore-or-not
title: "Quorum lost: restore the backup or restart the members?"
why: >
  Restart them if a majority of the data directories survived. They contain every acknowledged write, while a snapshot
  has none of the later ones. etcdrill refuses the restore here, and `recover-quorum` starts the members again.
tags: [recovery, quorum, teaching]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 200/s, min-rate: 10/s, keys: 64}
steps:
  - do: snapshot
    member: m1
    file: saved/first.db
  - do: wait
    for: 500ms
    why: these writes aren't in any snapshot
  - break: wipe
    member: m3
    as: gone
    why: one host has lost its disk
  - break: crash
    member: m1, m2
    as: dead
    why: the other two are down, but have their data
  - do: restore
    from: m1
    file: saved/first.db
    refused: starts the cluster without data loss
    within: 30s
  - do: recover-quorum
    within: 60s
  - check: writes
    accepted: true
    within: 10s
  - check: members
    healthy: 2
    voters: 3
    cluster: same
    equal: hash
    within: 15s
    why: the old cluster with one member down
expect:
  - lost == 0
  - undone == 0
  - linearizable
  - revisions
