# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: skip-hash-check
title: When is --skip-hash-check safe?
why: >
  Only for a copy of a database file, which never had a checksum. In etcdrill use `db-copy` for such a file. It
  refuses a snapshot that has a checksum and any damaged file.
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
  - do: restore
    from: m1
    file: saved/one.db
    force: true
    db-copy: true
    refused: "restore it as one"
    within: 30s
    why: this file has a checksum, and it is valid
  - break: snapshot
    snapshot: saved/one.db
    member: m1
    what: truncate
    as: damage
  - do: etcdutl
    member: m1
    args: [snapshot, restore, saved/one.db, --skip-hash-check, --data-dir, target]
    refused: "goroutine"
    why: etcdutl crashes
  - do: restore
    from: m1
    file: saved/one.db
    force: true
    refused: "it is truncated"
    within: 30s
  - do: restore
    from: m1
    file: saved/one.db
    force: true
    db-copy: true
    refused: "it is truncated"
    within: 30s
    why: the file is damaged, whatever it is called
  - check: value
    key: color
    is: blue
    why: nothing was changed
  - heal: damage
  - do: restore
    from: m1
    file: saved/one.db
    force: true
    within: 3m
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
