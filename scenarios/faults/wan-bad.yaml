# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: wan-bad
title: Members in distant regions cannot elect a leader
why: >
  With timeouts tuned for a LAN, everything looks fine until the leader fails. Votes then take longer than the
  election timeout, so no candidate wins. This drill must fail: wan-right-ticks shows suitable timeouts.
tags: [network, damage, leader-election]
cluster: {members: 3, heartbeat: 10ms, election: 100ms}
load: {clients: 4, rate: 50/s, min-rate: 10/s, keys: 32, timeout: 3s}
steps:
  - do: move-leader
    to: m1
  - break: slow
    member: all
    delay: 150ms
    jitter: 20ms
    as: far
    why: a round trip takes 300 ms, but an election timeout is at most 200 ms
  - break: crash
    member: m1
    as: loss
    why: the leader, unless another member has taken over by now
  - check: writes
    refused: true
    within: 3s
    for: 2s
  - check: writes
    accepted: true
    why: "the damage: two of three members are running but can't elect a leader"
