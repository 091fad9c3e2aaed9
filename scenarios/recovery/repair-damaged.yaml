# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: repair-damaged
title: Repair a member that does not start
why: >
  A member that is down has no hash to compare, and it may not be damaged at all. So etcdrill repairs it only if you
  name it. Here the initial corruption check keeps it down, because one of its values is wrong.
tags: [disk, recovery]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, heartbeat: 50ms, election: 500ms, flags: {strict-reconfig-check: "false", feature-gates: "InitialCorruptCheck=true"}}
steps:
  - do: put
    key: color
    value: blue
  - do: move-leader
    to: m1
  - break: corrupt
    member: m3
    what: db-value
    key: color
    as: rot
  - do: start
    member: m3
    why: m3 compares its data with the others before it serves
  - check: process
    member: m3
    running: false
    log: inconsistency
    within: 10s
  - do: repair
    refused: name it with `member` if it is damaged
  - do: repair
    member: m3
    within: 2m
  - check: members
    voters: 3
    learners: 0
    listed: 3
    healthy: 3
    equal: hash
    within: 10s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
  - heal: rot
