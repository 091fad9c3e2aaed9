# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: snapshot-flipped-byte
title: The snapshot looks valid, but the restore refuses it
why: >
  One bit in the file has flipped. `etcdutl snapshot status` does not verify the checksum at the end of the file, so
  it reports no error. `etcdutl snapshot restore` refuses the file and leaves a partial directory, so use a new
  directory for the next attempt.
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
    what: flip
    key: color
    as: damage
  - do: snapshot-verify
    snapshot: saved/one.db
    member: m1
    refused: "the file is damaged"
  - do: etcdutl
    member: m1
    args: [snapshot, status, saved/one.db]
    why: exits with 0, because `status` does not verify the checksum
  - do: etcdutl
    member: m1
    args: [snapshot, restore, saved/one.db, --data-dir, target]
    refused: "sha256"
  - check: file
    member: m1
    path: target
    why: the refused restore leaves a partial directory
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
