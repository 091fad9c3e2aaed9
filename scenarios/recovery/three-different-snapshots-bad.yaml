# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: three-different-snapshots-bad
title: After the restore each member has different data
why: >
  Each host was restored from its own backup. All members start and are healthy, and no alarm reports the difference,
  because by default etcd does not compare data. This drill must fail: three-different-snapshots shows the right way.
tags: [damage, recovery]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: snapshot
    member: m1
    file: saved/own.db
  - do: put
    key: color
    value: green
  - do: snapshot
    member: m2
    file: saved/own.db
  - do: put
    key: color
    value: red
  - do: snapshot
    member: m3
    file: saved/own.db
  - break: crash
    member: all
    as: down
  - parallel:
      - do: restore-alone
        member: m1
        from: m1
        file: saved/own.db
        token: a-new-one
        start: true
      - do: restore-alone
        member: m2
        from: m2
        file: saved/own.db
        token: a-new-one
        start: true
      - do: restore-alone
        member: m3
        from: m3
        file: saved/own.db
        token: a-new-one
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
  - check: value
    key: color
    is: red
    through: all
    within: 5s
    why: "the damage: the value depends on the member"
end: {skip: "the drill ends with the damage"}
