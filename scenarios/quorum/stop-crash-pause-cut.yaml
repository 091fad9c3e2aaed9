# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: stop-crash-pause-cut
title: "Stop, crash, pause or cut: which outage is longest?"
why: >
  A leader that gets SIGTERM hands over first, so clients hardly notice it. If the leader is killed, frozen
  or cut off, the others wait for an election timeout, which is 1 second by default. The report compares the
  four outages.
tags: [quorum, teaching]
cluster: {members: 3}
# No watches: a member that gets SIGTERM waits 5 seconds and more for open ones.
load: {clients: 4, rate: 200/s, min-rate: 10/s, keys: 64, watch: false, warmup: 1s}
steps:
  - break: stop
    member: leader
    as: stopped
    why: "SIGTERM: the leader hands over first"
  - check: leader
    changed: true
    within: 10s
  - check: writes
    accepted: true
    within: 10s
  - heal: stopped
  - check: members
    healthy: 3
    within: 10s
  - break: crash
    member: leader
    as: crashed
    why: "SIGKILL: it cannot"
  - check: leader
    changed: true
    within: 10s
  - check: writes
    accepted: true
    within: 10s
  - heal: crashed
  - check: members
    healthy: 3
    within: 10s
  - break: pause
    member: leader
    as: paused
    why: "SIGSTOP: its ports still accept connections, so clients wait instead of using another member"
  - check: leader
    changed: true
    within: 10s
  - heal: paused
  - check: members
    healthy: 3
    within: 10s
  - break: cut
    member: leader
    clients: true
    as: cut-off
    why: the process is running, but no member or client can reach it
  - check: leader
    changed: true
    within: 10s
  - check: writes
    accepted: true
    within: 10s
  - heal: cut-off
  - check: members
    healthy: 3
    equal: hash
    within: 10s
expect:
  - outage.stopped < 700ms
  - outage.crashed > 700ms
  - outage.crashed < 5s
  - outage.paused > 700ms
  - outage.paused < 5s
  - outage.cut-off > 700ms
  - outage.cut-off < 5s
  - lost == 0
  - linearizable
