# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: stale-leader
title: "The leader is cut off: does it return stale data?"
why: >
  The old leader no longer hears from a majority and steps down. It refuses writes and linearizable reads, so clients
  get an error instead of stale data. A serializable read still returns the old value.
tags: [quorum, network, teaching, split-brain]
cluster: {members: 3}
load: {clients: 6, rate: 200/s, min-rate: 10/s, keys: 32, reads: 0.5}
steps:
  - do: move-leader
    to: m1
    why: a known leader
  - do: put
    key: color
    value: blue
  - break: cut
    member: m1
    as: island
    why: between the members only, so clients still reach both sides
  - check: writes
    accepted: true
    through: m2, m3
    within: 10s
  - check: leader
    changed: true
    within: 10s
  - do: put
    key: color
    value: green
    through: m2
  - check: process
    member: m1
    running: true
    log: stepped down to follower since quorum is not active
    within: 10s
  - parallel:
      - check: writes
        refused: true
        through: m1
        for: 500ms
      - check: reads
        refused: true
        through: m1
        for: 500ms
        why: an error is better than a stale value
  - check: value
    key: color
    is: blue
    serializable: true
    through: m1
    within: 10s
    why: a serializable read returns what m1 knows
  - heal: island
  - check: value
    key: color
    is: green
    through: all
    serializable: true
    within: 10s
  - do: move-leader
    to: m1
    within: 10s
  - {break: pause, member: m1, as: frozen, why: a paused leader doesn't notice that its time is up}
  - {break: cut, member: m1, as: unaware}
  - {check: writes, accepted: true, through: "m2, m3", within: 10s}
  - heal: frozen
  - {check: reads, refused: true, through: m1, for: 500ms, why: it still believes that it leads}
  - heal: unaware
  - check: members
    healthy: 3
    equal: hash
    within: 10s
expect:
  - outage.island < 5s
  - lost == 0
  - linearizable
