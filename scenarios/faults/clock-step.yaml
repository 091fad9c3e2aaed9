# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: clock-step
title: One host's clock jumps by ten minutes
why: >
  A clock can jump when it is set by hand or when time synchronisation resumes. Raft counts ticks, so there is no
  election and no outage. Certificates, tokens and log correlation do depend on the clock.
tags: [clock]
cluster: {members: 3}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: lease
    name: held
    ttl: 60s
  - break: clock-step
    member: leader
    by: 10m
    as: ahead
  - check: leader
    same: true
    within: 5s
    for: 3s
  - check: lease
    name: held
    alive: true
    at-least: 30s
  - heal: ahead
  - break: clock-step
    member: leader
    by: 10m
    back: true
    as: behind
  - check: leader
    same: true
    within: 5s
    for: 3s
  - check: writes
    accepted: true
    through: all
    within: 5s
  - heal: behind
  - check: members
    healthy: 3
    equal: hash
    within: 10s
expect:
  - outage.ahead < 1s
  - outage.behind < 1s
  - elections == 0
  - lost == 0
