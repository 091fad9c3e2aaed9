# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: learner-behind
title: When is it safe to promote a learner?
why: >
  A learner should vote only after it has caught up. etcdrill waits until it is only a few entries behind and stays
  there. etcd itself accepts 90% of the log: see learner-behind-bad.
tags: [membership, teaching]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, spares: 1, heartbeat: 50ms, election: 500ms, flags: {strict-reconfig-check: "false"}}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: member-add
    member: m4
  - break: cut
    member: m4
    as: behind
  - do: wait
    for: 500ms
    why: the log grows while m4 is cut off
  - do: member-promote
    member: m4
    lag: 20
    within: 2s
    refused: is not promoted
    why: etcdrill refuses this. etcd would accept it
  - check: listing
    member: m4
    learner: true
    within: 10s
  - heal: behind
  - do: member-promote
    member: m4
    lag: 20
    why: waits until m4 has caught up
  - check: listing
    member: m4
    learner: false
    within: 10s
  - check: members
    voters: 4
    healthy: 4
    equal: hash
    within: 10s
  - break: crash
    member: follower
    as: loss
  - check: writes
    accepted: true
    within: 5s
    why: three of four voters are a majority
  - heal: loss
  - check: members
    healthy: 4
    equal: hash
    within: 10s
end: {voters: 4}
expect:
  - outage.behind < 2s
  - outage.loss < 2s
