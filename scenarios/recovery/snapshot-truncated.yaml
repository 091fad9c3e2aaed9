# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: snapshot-truncated
title: The snapshot is incomplete
why: >
  The disk was full or the copy was interrupted. The first page of the file records the database size, so etcdrill
  reports that the end is missing. Use another snapshot, or copy the file again.
tags: [recovery]
cluster: {members: 1, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: seed
    count: 2000
    size: 1KiB
  - do: snapshot
    member: m1
    file: saved/one.db
  - do: snapshot-verify
    snapshot: saved/one.db
    member: m1
  - break: snapshot
    snapshot: saved/one.db
    member: m1
    what: truncate
    as: damage
  - do: snapshot-verify
    snapshot: saved/one.db
    member: m1
    refused: "it is truncated"
  - do: etcdutl
    member: m1
    args: [snapshot, restore, saved/one.db, --data-dir, target]
    refused: "missing hash"
  - heal: damage
  - do: snapshot-verify
    snapshot: saved/one.db
    member: m1
    boot: true
    why: the snapshot is valid again
  - check: value
    key: color
    is: blue
    within: 5s
