# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: restore-old-peer-refused
title: '"cluster ID mismatch" after a restore'
why: >
  Two members were restored with a new token, and the third, which was only down, starts with its old data. Its
  cluster ID doesn't match, so it is refused and does no harm. With the old token it would have joined: see
  restore-same-token-stale-dir-bad.
tags: [recovery]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: seed
    count: 5
    size: 64
  - do: snapshot
    member: m1
    file: saved/first.db
  - do: put
    key: color
    value: green
  - break: crash
    member: all
    as: down
  - do: restore-alone
    member: m1, m2
    from: m1
    file: saved/first.db
    token: a-new-one
    bump: 1000000000
    start: true
  - check: writes
    accepted: true
    through: m1, m2
    within: 15s
  - do: start
    member: m3
    why: with its old data
  - check: process
    member: m3
    log: "cluster ID mismatch"
    within: 15s
  - check: writes
    refused: true
    through: m3
    for: 2s
  - check: value
    key: color
    absent: true
    through: m1, m2
    within: 5s
  - check: writes
    accepted: true
    through: m1, m2
    within: 5s
    why: the restored cluster is not affected
end: {skip: "m3 cannot join the restored cluster"}
