# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: snapshot-empty
title: The backup file exists, but it is empty
why: >
  A backup script that only checks whether the file exists won't notice, and the restore fails. Verify every snapshot
  right after saving it.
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
    what: empty
    as: damage
  - do: snapshot-verify
    snapshot: saved/one.db
    member: m1
    refused: "an empty file"
  - do: etcdutl
    member: m1
    args: [snapshot, restore, saved/one.db, --data-dir, target]
    refused: "invalid argument"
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
