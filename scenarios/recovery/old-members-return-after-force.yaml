# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: old-members-return-after-force
title: Lost members return after --force-new-cluster
why: >
  If they reach the forced member, it tells them that they were removed, and they stop. Re-add them as new members
  with empty disks. If they might not reach it, fence them first: see old-members-return-after-force-bad.
tags: [recovery, split-brain]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, heartbeat: 50ms, election: 500ms, flags: {strict-reconfig-check: "false"}}
steps:
  - do: put
    key: color
    value: blue
  - break: crash
    member: m2, m3
    as: site
  - do: force-new-cluster
    member: m1
    within: 60s
  - do: start
    member: m2
    why: one at a time, so that the two never have a majority
  - check: process
    member: m2
    running: "false"
    log: removed
    within: 20s
  - do: start
    member: m3
  - check: process
    member: m3
    running: "false"
    log: removed
    within: 20s
  - check: members
    voters: 1
    healthy: 1
    listed: 1
    within: 10s
  - do: member-add
    member: m2
    within: 60s
  - do: member-promote
    member: m2
    within: 60s
  - do: member-add
    member: m3
    within: 60s
  - do: member-promote
    member: m3
    within: 60s
  - check: members
    voters: 3
    healthy: 3
    equal: hash
    within: 20s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
