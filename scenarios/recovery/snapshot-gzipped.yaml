# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: snapshot-gzipped
title: The snapshot is a gzip file named .db
why: >
  A script compressed the file without changing its name. `etcdutl` reports only "missing hash". etcdrill
  recognises the format: decompress the file before the restore.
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
    what: gzip
    as: damage
  - do: snapshot-verify
    snapshot: saved/one.db
    member: m1
    refused: "a gzip file"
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
