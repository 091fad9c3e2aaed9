# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: free-space
title: Free up space after hitting the quota
why: >
  `free-space` compacts, defragments one member at a time with the leader last, disarms the alarm and verifies that it
  does not return. If the operation is interrupted, `resume` continues it. If too little space can be freed, it fails
  and lists the largest prefixes.
tags: [disk, quota, recovery]
cluster: {members: 3, quota: 16MiB, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: free-space
    why: there is nothing to do without an alarm
  - break: fill
    as: full
  - check: alarms
    is: nospace
    within: 5s
  - check: writes
    refused: true
    for: 500ms
  - do: free-space
    cut: 4
    within: 1m
    why: killed after the compaction and before the defragmentation
  - do: resume
    within: 1m
  - check: alarms
    none: true
    within: 5s
    for: 1s
  - check: writes
    accepted: true
    through: all
    within: 5s
    for: 500ms
  - heal: full
  - check: members
    healthy: 3
    equal: hash
    within: 10s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
