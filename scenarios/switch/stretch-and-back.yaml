# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: stretch-and-back
title: Move a running cluster to other hosts and back
why: >
  One new member joins and one old member leaves, three times over, so there are always at least three voting members.
  It stays the same cluster: revisions and watches continue. Moving back works the same way, with empty directories on
  the original hosts.
tags: [switch, teaching]
cluster: {members: 3, spares: 3, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - do: seed
    count: 2000
    size: 1KiB
  - do: switch
    to: [m4, m5, m6]
    within: 3m
    why: takes some time, because etcd requires every new voter to be connected for 5 seconds
  - check: members
    voters: 3
    learners: 0
    listed: 3
    healthy: 3
    equal: hash
    within: 10s
  - check: listing
    member: m1, m2, m3
    absent: true
    within: 10s
  - check: process
    member: m1, m2, m3
    running: false
    within: 5s
  - check: value
    key: color
    is: blue
    through: m4, m5, m6
    within: 10s
  - do: switch
    to: [m1, m2, m3]
    within: 3m
  - check: members
    voters: 3
    learners: 0
    listed: 3
    healthy: 3
    equal: hash
    within: 10s
  - check: value
    key: color
    is: blue
    through: m1, m2, m3
    within: 10s
  - do: switch
    to: [m1, m2, m3]
    why: "run again: there is nothing left to do"
expect:
  - outage < 2s
