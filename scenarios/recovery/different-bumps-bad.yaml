# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: different-bumps-bad
title: Clients see older data on one member after a restore
why: >
  The members were restored from the same snapshot, but one with a different `--bump-revision`. All are healthy, but a
  client that switches endpoints goes back in time. This drill must fail: different-bumps shows the right way.
tags: [damage, recovery]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: snapshot
    member: m1
    file: saved/first.db
  - break: crash
    member: all
    as: down
  - parallel:
      - do: restore-alone
        member: m1, m3
        from: m1
        file: saved/first.db
        token: a-new-one
        bump: 1000
        start: true
      - do: restore-alone
        member: m2
        from: m1
        file: saved/first.db
        token: a-new-one
        bump: 2000
        start: true
  - check: writes
    accepted: true
    within: 10s
    for: 1s
  - check: members
    healthy: 3
    within: 10s
    why: the cluster looks healthy
  - check: alarms
    none: true
    for: 1s
  - check: revision
    equal: true
    within: 5s
    why: "the damage: the revisions of two members differ by 1,000"
end: {skip: "the drill ends with the damage"}
