# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: live-snapshot-switch-bad
title: Writes are missing after a snapshot migration
why: >
  The snapshot was taken while clients were writing. They kept writing to the old hosts until they were
  moved to the new ones, and these writes are lost. This drill must fail with lost writes:
  live-snapshot-switch shows the right way.
tags: [damage, switch]
cluster: {members: 3, spares: 3, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - do: snapshot
    member: m1
    file: saved/move.db
    why: clients keep writing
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
    member: m4, m5, m6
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
    why: the old and the new hosts serve at the same time
  - do: put
    key: color
    value: green
    through: m1
  - check: value
    key: color
    is: blue
    through: m4
    why: clients on the two sides see different data
  - do: stop
    member: m1, m2, m3
    why: now all clients use the new hosts
  - check: writes
    accepted: true
    through: m4, m5, m6
    within: 30s
    for: 1s
expect:
  - lost == 0
end: {skip: "the drill ends with the damage"}
