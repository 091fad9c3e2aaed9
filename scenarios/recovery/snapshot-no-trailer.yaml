# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: snapshot-no-trailer
title: 'Restore refused: "snapshot missing hash"'
why: >
  The file is a copy of a member's database file, or the last 32 bytes of a snapshot are missing. There is no way to
  tell whether it is complete, and `etcdutl snapshot status` reports no error. Use another snapshot if you have one.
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
    what: no-trailer
    as: damage
  - do: snapshot-verify
    snapshot: saved/one.db
    member: m1
    refused: "trailer is truncated"
  - do: etcdutl
    member: m1
    args: [snapshot, status, saved/one.db]
    why: exits with 0, because `status` does not verify the checksum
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
