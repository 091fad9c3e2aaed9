# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: member-out
title: Take a healthy member out for hardware repair
why: >
  Move the leader, remove the member, and only then power off its host. In this order, clients notice nothing. If the
  host starts again with its old disk, the member sees that it was removed and stops.
tags: [membership, teaching]
cluster: {members: 3}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: move-leader
    to: m1
    why: a known leader
  - do: put
    key: color
    value: blue
  - do: move-leader
    to: m2
    why: a planned move costs milliseconds, while an election costs a second
  - do: member-remove
    member: m1
    why: etcd allows it after all three members have been connected for 5 seconds
  - check: process
    member: m1
    running: false
    within: 10s
    why: a removed member stops on its own
  - check: listing
    member: m1
    absent: true
    within: 10s
  - check: members
    voters: 2
    listed: 2
    healthy: 2
    equal: hash
    within: 10s
  - check: writes
    accepted: true
    through: m2, m3
    within: 5s
  - do: start
    member: m1
    why: the host is powered on again, with its old disk
  - check: process
    member: m1
    running: false
    log: removed
    within: 15s
  - check: leader
    is: m2
    within: 5s
    for: 500ms
  - check: value
    key: color
    is: blue
    through: m2, m3
    within: 10s
end: {voters: 2}
expect:
  - outage < 1s
