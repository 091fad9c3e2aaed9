# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: member-back-in
title: Bring a repaired host back into the cluster
why: >
  To etcd, a repaired host is a new member with a new name and an empty directory. Add it as a learner, so that it
  can't break the quorum while it copies the data. Promote it when it has caught up.
tags: [membership, teaching]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, spares: 1, heartbeat: 50ms, election: 500ms, flags: {strict-reconfig-check: "false"}}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: move-leader
    to: m1
  - do: put
    key: color
    value: blue
  - do: member-remove
    member: m3
    why: the host goes out for repair
  - check: process
    member: m3
    running: false
    within: 10s
  - check: members
    voters: 2
    listed: 2
    within: 5s
  - do: seed
    count: 500
    size: 1KiB
    why: clients keep writing in the meantime
  - do: member-add
    member: m4
    why: the host returns as m4, and its old disk is not used again
  - check: listing
    member: m4
    learner: true
    started: true
    within: 10s
  - do: member-promote
    member: m4
  - check: members
    voters: 3
    learners: 0
    listed: 3
    healthy: 3
    equal: hash
    within: 10s
  - check: listing
    member: m3
    absent: true
    within: 10s
  - check: value
    key: color
    is: blue
    through: m1, m2, m4
    within: 10s
expect:
  - outage < 2s
