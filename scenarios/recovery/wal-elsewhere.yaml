# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: wal-elsewhere
title: Restore and replace members whose WAL is on a separate disk
why: >
  A restore by hand replaces the data directory, but not the WAL outside it. etcd then starts with a new database and
  another cluster's log. etcdrill sets both aside together, and puts the new WAL where wal-dir says.
tags: [recovery, disk]
cluster: {members: 3, heartbeat: 50ms, election: 500ms, flags: {wal-dir: log}}
steps:
  - do: put
    key: color
    value: blue
  - do: snapshot
    member: m1
    file: saved/first.db
  - do: put
    key: color
    value: red
  - do: restore
    from: m1
    file: saved/first.db
    force: true
    within: 3m
  - do: stop
    member: m2
  - do: replace
    member: m2
    with: m2
    within: 3m
  - check: file
    member: all
    path: log/0000000000000000-0000000000000000.wal
  - check: file
    member: all
    path: data/member/wal/0000000000000000-0000000000000000.wal
    there: "false"
  - check: members
    healthy: 3
    voters: 3
    equal: hash
    within: 15s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
