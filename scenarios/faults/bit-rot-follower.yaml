# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: bit-rot-follower
title: Find and replace a member with corrupt data
why: >
  Compare all members' hashes at the same revision: the member that differs from the majority is wrong. With the
  initial corruption check, which is off by default in etcd and on in kubeadm, such a member refuses to start. Remove
  it and re-add it.
tags: [disk]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, heartbeat: 50ms, election: 500ms, flags: {strict-reconfig-check: "false"}}
steps:
  - do: put
    key: color
    value: blue
  - do: move-leader
    to: m1
  - check: members
    equal: hash
    within: 10s
  - break: corrupt
    member: m3
    what: db-value
    key: color
    as: rot
  - do: start
    member: m3
    ready: true
  - check: members
    differ: hash
    within: 10s
    why: m1 and m2 agree, m3 differs
  - do: reconfigure
    member: m3
    set: {feature-gates: "InitialCorruptCheck=true"}
    restart: false
  - do: stop
    member: m3
  - do: start
    member: m3
    why: m3 compares its data with the others before it serves
  - check: process
    member: m3
    running: false
    log: inconsistency
    within: 10s
  - do: member-remove
    member: m3
  - do: member-add
    member: m3
  - do: member-promote
    member: m3
  - check: value
    key: color
    is: blue
    through: m3
    within: 10s
    why: the new m3 got the right value from the leader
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
