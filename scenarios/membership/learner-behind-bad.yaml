# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: learner-behind-bad
title: A learner was promoted too early, then one crash was enough
why: >
  etcd promotes a learner that has 90% of the leader's log, even if it is unreachable. From then on it counts toward
  the quorum, so the next failure stops the cluster. This drill must fail: learner-behind shows the right way.
tags: [damage, membership]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, spares: 1, heartbeat: 50ms, election: 500ms, flags: {strict-reconfig-check: "false"}}
load: {clients: 4, rate: 20/s, min-rate: 4/s, keys: 32, probe: 100ms}
steps:
  - do: member-add
    member: m4
  - break: overload
    kind: puts
    clients: 20
    size: 64
    as: history
    for: 3s
    why: a long log, so that 10% of it is many entries
  - break: cut
    member: m4
    as: behind
  - do: wait
    for: 500ms
  - do: member-promote
    member: m4
    now: true
    why: etcd accepts this at once
  - check: listing
    member: m4
    learner: false
    within: 10s
  - break: crash
    member: follower
    as: loss
  - check: writes
    refused: true
    within: 3s
    for: 500ms
  - check: writes
    accepted: true
    why: "the damage: two of four voters are left. Without the promotion it would be two of three"
end: {skip: "the drill ends with the damage"}
