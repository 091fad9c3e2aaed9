# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: cut-is-not-pause
title: "A member refuses connections: do clients notice?"
why: >
  A refused connection tells the client immediately that its write was not sent. The client switches to another
  member, and hardly any write has an unknown outcome. A paused member is worse: see pause-is-not-cut.
tags: [network, teaching]
cluster: {members: 3}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32, timeout: 1s}
steps:
  - do: move-leader
    to: m1
  - break: cut
    member: m3
    mode: reject
    clients: true
    as: cut
  - check: reads
    refused: true
    through: m3
  - check: writes
    accepted: true
    through: m1, m2
    within: 5s
    for: 2s
  - heal: cut
  - check: members
    healthy: 3
    equal: hash
    within: 10s
expect:
  - outage.cut < 2s
  - unknown < 50
