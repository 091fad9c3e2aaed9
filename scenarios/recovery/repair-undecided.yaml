# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: repair-undecided
title: "Two members have different data: which one is right?"
why: >
  Hashes only settle it if a majority agrees. With two members you have to decide, and specify which one is wrong.
  That member must still be running when it is removed, because two members need both for a quorum.
tags: [disk, recovery]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 2, heartbeat: 50ms, election: 500ms, flags: {corrupt-check-time: "1000000000", strict-reconfig-check: "false"}}
steps:
  - do: put
    key: color
    value: blue
  - do: move-leader
    to: m1
  - break: corrupt
    member: m2
    what: db-value
    key: color
    as: rot
  - do: repair
    refused: the cluster has no quorum
    why: "refused: m2 is down, and m1 alone has no quorum"
  - do: start
    member: m2
  - check: alarms
    is: corrupt
    within: 20s
  - do: repair
    refused: the hashes don't show which data is right
  - check: value
    key: color
    is: blud
    through: m2
    within: 10s
    why: the value shows that m2 is wrong
  - do: repair
    member: m2
    within: 2m
  - check: alarms
    none: true
    within: 5s
    for: 2s
  - check: writes
    accepted: true
    through: all
    within: 5s
    for: 300ms
  - check: members
    voters: 2
    healthy: 2
    equal: hash
    within: 10s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
  - heal: rot
