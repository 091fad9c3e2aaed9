# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: restore-all
title: "Restore all members at once: the slowest one ends the outage"
why: >
  Every host restores the same snapshot, and all members start together. The outage lasts until the last one is ready,
  but from then on the cluster can already tolerate losing one member. Compare restore-one-then-join.
tags: [recovery]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 64}
steps:
  - do: put
    key: color
    value: blue
  - do: snapshot
    member: m1
    file: saved/first.db
  - break: wipe
    member: all
    permanent: true
    as: loss
  - do: restore
    from: m1
    file: saved/first.db
    within: 60s
  - check: members
    healthy: 3
    voters: 3
    equal: hash
    cluster: other
    within: 15s
    why: all three members, right from the start
  - check: writes
    accepted: true
    through: all
    within: 10s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
expect:
  - outage.loss < 30s
  - lost == 0
  - undone <= 2000
  - linearizable
  - revisions
