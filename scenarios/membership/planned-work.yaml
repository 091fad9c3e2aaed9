# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: planned-work
title: Grow, restart, defragment and shrink without an outage
why: >
  Change one member at a time, and the leader last, after a handover. Wait until each member has caught up before
  moving on. Before each step, the plan shows how many members can fail.
tags: [membership, teaching]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, spares: 2, heartbeat: 50ms, election: 500ms, flags: {strict-reconfig-check: "false"}}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - do: seed
    count: 3000
    size: 1KiB
  - do: grow
    to: 5
    within: 2m
  - check: members
    voters: 5
    learners: 0
    listed: 5
    healthy: 5
    equal: hash
    within: 10s
  - do: rolling-restart
    within: 2m
  - check: members
    healthy: 5
    within: 10s
  - check: process
    member: all
    log: restarting local member
    within: 10s
  - do: delete
    key: seed/
    prefix: true
  - do: compact
    physical: true
  - do: defrag-all
    within: 2m
  - check: process
    member: all
    log: defragmenting
    within: 10s
  - do: shrink
    to: 3
    within: 2m
  - do: shrink
    to: 3
    why: "run again: there is nothing left to do"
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
    through: voters
    within: 10s
expect:
  - outage < 2s
