# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: removed-member-returns
title: "A removed member restarts: does it do any harm?"
why: >
  The member was down when it was removed, so its disk still has the old member list. The other members tell
  it about the removal, and it stops. The leader and the term do not change.
tags: [membership]
cluster: {members: 3}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: move-leader
    to: m1
  - break: crash
    member: m3
    as: away
  - do: member-remove
    member: m3
    why: a dead member can be removed at once
  - check: members
    voters: 2
    listed: 2
    healthy: 2
    within: 10s
  - do: start
    member: m3
    why: its disk still has a list of three members
  - check: process
    member: m3
    running: false
    log: permanently removed from the cluster
    within: 15s
  - check: listing
    member: m3
    absent: true
    within: 10s
  - check: leader
    same: true
    for: 1s
  - check: term
    same: true
    why: its election attempts have no effect
  - check: writes
    accepted: true
    through: m1, m2
    within: 5s
end: {voters: 2}
expect:
  - outage.away < 1s
