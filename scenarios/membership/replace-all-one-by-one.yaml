# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: replace-all-one-by-one
title: Replace all three members, one at a time
why: >
  The whole cluster gets new hosts or new disks. For each member: move the leader, remove the member, re-add it with
  an empty directory, promote it. It stays the same cluster, and clients notice only the handovers.
tags: [membership]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, heartbeat: 50ms, election: 500ms, flags: {strict-reconfig-check: "false"}}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - do: seed
    count: 500
    size: 1KiB
  - do: move-leader
    to: m2
  - break: crash
    member: m1
    as: off
    why: the first host is powered off before its member is removed
  - do: member-remove
    member: m1
  - do: member-add
    member: m1
    why: a new member with a new ID. Its old directory is moved aside
  - do: member-promote
    member: m1
  - do: move-leader
    to: m3
  - do: member-remove
    member: m2
  - check: process
    member: m2
    running: false
    within: 10s
  - do: member-add
    member: m2
  - do: member-promote
    member: m2
  - do: move-leader
    to: m1
  - do: member-remove
    member: m3
  - check: process
    member: m3
    running: false
    within: 10s
  - do: member-add
    member: m3
  - do: member-promote
    member: m3
  - check: members
    voters: 3
    learners: 0
    listed: 3
    healthy: 3
    equal: hash
    cluster: same
    within: 10s
    why: all members are new, but the cluster ID is the same
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
expect:
  - outage < 2s
