# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: learner-stalls
title: A new member never catches up over a slow network
why: >
  The log grows faster than the network can carry it. The learner is never promoted, and etcdrill gives up after a
  timeout. Remove the learner: the cluster has not been affected, because a learner does not count toward the quorum.
tags: [membership]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, spares: 1, heartbeat: 50ms, election: 500ms, flags: {strict-reconfig-check: "false"}}
load: {clients: 4, rate: 50/s, min-rate: 10/s, keys: 32, probe: 50ms}
steps:
  - do: member-add
    member: m4
  - break: throttle
    member: m4
    rate: 64KiB
    as: thin
    why: enough for heartbeats and client writes, but little else
  - do: seed
    count: 2000
    size: 1KiB
    why: 2 MiB over a 64 KiB/s link
  - parallel:
      - do: member-promote
        member: m4
        lag: 5
        refused: is not promoted
        within: 4s
        why: a short timeout, to keep the drill short
      - check: listing
        member: m4
        learner: true
        within: 10s
        for: 3s
      - check: writes
        accepted: true
        within: 5s
        for: 3s
  - do: member-remove
    member: m4
  - check: listing
    member: m4
    absent: true
    within: 10s
  - heal: thin
  - check: members
    voters: 3
    learners: 0
    listed: 3
    healthy: 3
    equal: hash
    within: 10s
expect:
  - outage.thin < 2s
