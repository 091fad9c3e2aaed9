# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: restore-same-token-stale-dir-bad
title: Members have different data after a restore
why: >
  Two members were restored with the old token, and the third was only down. The token and peer URLs determine the
  IDs, so the third member joins with its newer data, and no alarm reports the difference. This drill must fail:
  restore-same-token-stale-dir shows the right way.
tags: [damage, recovery]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: seed
    count: 5
    size: 64
  - do: snapshot
    member: m1
    file: saved/first.db
  - do: seed
    count: 25
    size: 64
    prefix: later/
    why: acknowledged after the snapshot, and still on m3's disk
  - break: crash
    member: all
    as: down
  - do: restore-alone
    member: m1, m2
    from: m1
    file: saved/first.db
    start: true
    why: with the old token
  - check: writes
    accepted: true
    within: 10s
    for: 1s
    why: the cluster looks healthy
  - do: start
    member: m3
    why: m3 was only down
  - check: members
    healthy: 3
    within: 15s
    why: m3 can join, because its IDs match
  - check: alarms
    none: true
    for: 1s
  - check: members
    equal: hash
    within: 10s
    why: "the damage: the members' data differs"
end: {skip: "the drill ends with the damage"}
