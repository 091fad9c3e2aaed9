# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: pause-is-not-cut
title: A member accepts connections, but requests hang
why: >
  The kernel still accepts connections for a paused process, so clients wait until their deadline and don't know
  whether their writes were applied. Check a member's health with a request, not a port check. Compare
  cut-is-not-pause.
tags: [network, teaching]
cluster: {members: 3}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32, timeout: 1s}
steps:
  - do: move-leader
    to: m1
  - break: pause
    member: m3
    as: paused
  - check: reads
    refused: true
    through: m3
    why: no answer before the client's deadline
  - check: writes
    accepted: true
    through: m1, m2
    within: 5s
    for: 2s
  - heal: paused
  - check: members
    healthy: 3
    equal: hash
    within: 10s
expect:
  - outage.paused < 2s
  - unknown >= 50
