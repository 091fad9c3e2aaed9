# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: hashkv-on-original
title: Compute the hash of a snapshot without damaging it
why: >
  `etcdutl hashkv` changes the file that it reads, so run it on a restored copy. Without a revision bump the hash
  matches the members' hash at the same revision. `snapshot-save` does all of this automatically.
tags: [recovery]
cluster: {members: 1, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: snapshot
    member: m1
    file: saved/one.db
  - do: etcdutl
    member: m1
    args: [snapshot, restore, saved/one.db, --data-dir, copy]
  - do: etcdutl
    member: m1
    args: [hashkv, copy/member/snap/db]
  - do: snapshot-verify
    snapshot: saved/one.db
    member: m1
    boot: true
    why: the snapshot is still valid
  - do: snapshot-save
    label: proved
    why: verifies the hash too
  - check: snapshot
    snapshot: proved
    live: true
