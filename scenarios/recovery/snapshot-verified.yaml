# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: snapshot-verified
title: How do I know that a snapshot is good?
why: >
  Before saving, etcdrill checks that the cluster is healthy and that the member is up to date. Then it verifies the
  checksum and the revision, and boots a temporary member from the file, which must have the same keys and the same
  hash. The results are stored next to the snapshot.
tags: [recovery, teaching]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: seed
    count: 500
    size: 1KiB
  - do: put
    key: color
    value: blue
  - do: snapshot-save
    label: first
    why: saved from a follower while clients are writing
  - check: snapshot
    snapshot: first
    stored: 1
    live: false
    why: valid and tested, but already behind the cluster
  - do: snapshot-save
    label: second
    member: leader
  - check: snapshot
    snapshot: latest
    stored: 2
    why: the first snapshot is not overwritten
  - do: snapshot-verify
    snapshot: first
    boot: true
    why: verifies the stored file again
expect:
  - linearizable
