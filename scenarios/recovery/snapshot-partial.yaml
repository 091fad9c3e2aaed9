# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: snapshot-partial
title: There is only a .part file instead of a snapshot
why: >
  `etcdctl` writes to NAME.part and renames the file when it is complete. A file that still has this name is from a
  failed backup. `etcdutl snapshot status` may accept it, but don't use it.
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
    what: partial
    as: damage
  - do: snapshot-verify
    snapshot: saved/one.db.part
    member: m1
    refused: "was never saved completely"
  - do: snapshot-verify
    snapshot: saved/one.db
    member: m1
    refused: "does not exist"
  - do: etcdutl
    member: m1
    args: [snapshot, status, saved/one.db.part]
    why: exits with 0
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
