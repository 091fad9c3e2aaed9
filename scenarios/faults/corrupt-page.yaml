# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: corrupt-page
title: "A member panics on every start: its database is damaged"
why: >
  The first pages of the database file are unreadable. No data is lost, because the other members have it. Remove the
  member, re-add it with an empty directory, and promote it.
tags: [disk]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, heartbeat: 50ms, election: 500ms, flags: {strict-reconfig-check: "false"}}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - do: move-leader
    to: m1
  - break: corrupt
    member: m3
    what: db-page
    as: rot
  - do: start
    member: m3
  - check: process
    member: m3
    running: false
    log: panic
    within: 10s
  - check: writes
    accepted: true
    through: m1, m2
    within: 5s
  - do: member-remove
    member: m3
  - do: member-add
    member: m3
    why: m3 gets its data from the others
  - do: member-promote
    member: m3
  - heal: rot
  - check: members
    voters: 3
    healthy: 3
    equal: hash
    within: 10s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
expect:
  - outage.rot < 2s
