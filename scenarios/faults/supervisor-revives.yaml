# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: supervisor-revives
title: We killed etcd, but it is running again
why: >
  systemd or a kubelet restarts a killed member after a second. A drill that misses this measures nothing, so etcdrill
  waits until it has seen the new process. To keep a member down, its supervisor must stop restarting it.
tags: [quorum]
cluster: {members: 3, revive: true}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - break: crash
    member: leader
    revived: true
    as: killed
  - check: members
    healthy: 3
    within: 15s
    why: the host has restarted the member
  - check: term
    grew: true
    within: 10s
    why: the leader was really gone, so there was an election
  - heal: killed
  - do: move-leader
    to: m1
  - break: crash
    member: m1
    as: told
    why: without `revived` etcdrill keeps the member down
  - check: process
    member: m1
    running: false
    within: 5s
    for: 3s
  - check: writes
    accepted: true
    within: 10s
  - heal: told
  - check: members
    healthy: 3
    equal: hash
    within: 15s
  - do: move-leader
    to: m3
  - break: stop
    member: m2
    as: stopped
    why: a supervisor does not restart a member that was stopped on purpose
  - check: process
    member: m2
    running: false
    within: 5s
    for: 3s
  - heal: stopped
  - check: members
    healthy: 3
    within: 15s
expect:
  - outage.killed < 5s
  - outage.told < 5s
  - lost == 0
  - linearizable
