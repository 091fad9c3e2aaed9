# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: watch-without-leader
title: A watch is silent after the quorum is lost
why: >
  A watch on a member without a leader gets no events and no error, so the client cannot see the outage. With
  require-leader, etcd cancels the watch, and the client can connect to another member. When the quorum is back, both
  watches get every event.
tags: [quorum, teaching]
cluster: {members: 3, heartbeat: 10ms, election: 100ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: watch
    name: strict
    key: order/
    prefix: true
    through: m3
    require-leader: true
  - do: watch
    name: patient
    key: order/
    prefix: true
    through: m3
  - do: put
    key: order/1
    value: blue
  - check: watch
    name: strict
    events: 1
    within: 10s
  - check: watch
    name: patient
    events: 1
    within: 10s
  - break: crash
    member: m1, m2
    as: two
  - check: watch
    name: strict
    ends: no leader
    within: 10s
  - check: watch
    name: patient
    silent: true
    within: 10s
    why: no event and no error
  - heal: two
  - check: writes
    accepted: true
    within: 10s
  - do: watch
    name: strict
    key: order/
    prefix: true
    through: m3
    require-leader: true
    from-revision: 1
    why: the client reopens the watch and asks for all events since revision 1
  - do: put
    key: order/2
    value: green
  - check: watch
    name: strict
    complete: true
    within: 10s
  - check: watch
    name: patient
    complete: true
    within: 10s
expect:
  - lost == 0
  - linearizable
