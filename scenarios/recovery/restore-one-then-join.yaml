# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: restore-one-then-join
title: Restore one member first and let the others join it
why: >
  One restored member starts serving right away, and the others join it one by one over the network. Until the last
  one has joined, the cluster can't tolerate any failure. Compare restore-all, which restores all members at once and
  takes longer to accept its first write.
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
    hosts: [m1]
    within: 60s
  - check: writes
    accepted: true
    through: m1
    within: 10s
    why: one member is serving
  - check: members
    voters: 1
    listed: 1
    cluster: other
    within: 10s
  - do: member-add
    member: m2
    learner: true
    within: 60s
  - do: member-promote
    member: m2
    within: 60s
  - do: member-add
    member: m3
    learner: true
    within: 60s
  - do: member-promote
    member: m3
    within: 60s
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
expect:
  - outage.loss < 30s
  - lost == 0
  - undone <= 2000
  - linearizable
  - revisions
