# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: wal-elsewhere
title: "Restore refused: the WAL is on a separate disk"
why: >
  A restore would replace the data directory, but not the WAL outside it. etcd would start with a new database and
  another cluster's log. etcdrill refuses restores and membership changes until the WAL is inside the data directory.
tags: [recovery, disk]
cluster: {members: 3, heartbeat: 50ms, election: 500ms, flags: {wal-dir: log}}
steps:
  - do: put
    key: color
    value: blue
  - check: file
    member: all
    path: log/0000000000000000-0000000000000000.wal
  - check: file
    member: all
    path: data/member/wal/0000000000000000-0000000000000000.wal
    there: "false"
  - do: snapshot
    member: m1
    file: saved/first.db
  - do: restore
    from: m1
    file: saved/first.db
    force: true
    refused: "move the WAL to"
    within: 30s
  - do: shrink
    to: 1
    refused: "move the WAL to"
    within: 30s
  - break: crash
    member: all
    as: down
  - do: recover-quorum
    refused: "move the WAL to"
    within: 30s
  - check: process
    member: all
    running: "false"
    why: nothing was changed
  - parallel:
      - do: copy
        member: m1
        from: log
        to: data/member/wal
        replace: true
      - do: copy
        member: m2
        from: log
        to: data/member/wal
        replace: true
      - do: copy
        member: m3
        from: log
        to: data/member/wal
        replace: true
    why: safe, because the members are stopped
  - do: reconfigure
    member: m1, m2, m3
    set: {wal-dir: ""}
    restart: false
  - heal: down
  - check: value
    key: color
    is: blue
    through: all
    within: 15s
    why: the same log in a new place
  - do: restore
    from: m1
    file: saved/first.db
    force: true
    within: 3m
  - check: members
    healthy: 3
    voters: 3
    equal: hash
    cluster: other
    within: 15s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
