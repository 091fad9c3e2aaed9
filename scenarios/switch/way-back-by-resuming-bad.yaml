# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: way-back-by-resuming-bad
title: After the rollback all new writes are gone
why: >
  After a migration the old hosts are healthy as soon as you start them, but their data is from the day of
  the migration. All later writes are missing. This drill must fail: way-back-by-resuming shows the right
  way.
tags: [damage, switch]
cluster: {members: 3, spares: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: snapshot
    member: m1
    file: saved/move.db
    why: no client is writing, so this is a good moment for a snapshot
  - do: start
    member: m4, m5, m6
    state: new
    empty: true
    why: the new hosts get a configuration
  - check: process
    member: m4, m5, m6
    running: true
    log: ready to serve client requests
    within: 30s
  - do: stop
    member: m1, m2, m3, m4, m5, m6
  - do: restore-alone
    member: m4, m5, m6
    from: m1
    file: saved/move.db
    token: external
    start: true
  - check: value
    key: color
    is: blue
    through: m4, m5, m6
    within: 30s
    why: the migration succeeded
  - do: put
    key: order/1
    value: green
    through: m4
  - do: stop
    member: m4, m5, m6
  - do: start
    member: m1, m2, m3
    why: "the mistake: starting the old hosts again"
  - check: members
    healthy: 3
    equal: hash
    within: 30s
    why: the cluster looks healthy
  - check: alarms
    none: true
    within: 5s
  - check: value
    key: color
    is: blue
    through: m1, m2, m3
    within: 10s
  - check: value
    key: order/1
    is: green
    through: m1, m2, m3
    why: "the damage: an acknowledged write is missing"
end: {skip: "the drill ends with the damage"}
