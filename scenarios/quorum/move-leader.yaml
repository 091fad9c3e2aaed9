# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: move-leader
title: Move the leader before maintenance
why: >
  The old leader tells the new one to start its election immediately. The members do not wait for an election timeout,
  so writes stop for milliseconds instead of a second. Move the leader before you restart its host.
tags: [quorum, teaching, leader-election]
cluster: {members: 3}
load: {clients: 4, rate: 200/s, min-rate: 10/s, keys: 64}
steps:
  - do: move-leader
    to: m1
    why: a known starting point
  - check: leader
    is: m1
  - do: move-leader
    to: m2
  - check: leader
    is: m2
    for: 500ms
  - check: writes
    accepted: true
  - do: move-leader
    to: m3
  - check: leader
    is: m3
    for: 500ms
  - check: writes
    accepted: true
expect:
  - outage < 1s
  - elections >= 2
  - elections <= 3
  - lost == 0
  - linearizable
