# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: wipe-and-restart
title: A member lost its disk and panics on every start
why: >
  The other members remember that it has acknowledged entries, so it must not come back empty. With cluster state
  `new` it refuses to start, and with `existing`, the usual advice, it panics. Remove it and re-add it: it gets a new
  ID and copies the data from the others.
tags: [membership, teaching]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, heartbeat: 50ms, election: 500ms, flags: {strict-reconfig-check: "false"}}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - do: move-leader
    to: m1
  - break: wipe
    member: m3
    as: wiped
  - do: start
    member: m3
    state: new
    empty: true
    why: "for the lesson: without `empty` etcdrill refuses this, see wiped-majority-as-new"
  - check: process
    member: m3
    running: false
    log: already been bootstrapped
    within: 10s
  - do: start
    member: m3
    state: existing
  - check: process
    member: m3
    running: false
    log: tocommit\(\d+\) is out of range
    within: 10s
    why: the leader reports committed entries that m3 does not have
  - check: writes
    accepted: true
    within: 5s
    why: the other members are not affected
  - do: member-remove
    member: m3
  - do: member-add
    member: m3
    why: leftovers from the failed starts are moved aside first
  - do: member-promote
    member: m3
  - heal: wiped
  - check: members
    voters: 3
    learners: 0
    healthy: 3
    equal: hash
    within: 10s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
expect:
  - outage.wiped < 2s
