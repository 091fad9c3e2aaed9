# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: switch-interrupted
title: etcdrill is killed several times during a migration
why: >
  etcdrill writes every step to a journal before it starts the step, so any interrupted migration can be resumed or
  rolled back. The cluster keeps serving throughout, and in the end all members are on the same set of hosts.
tags: [switch, self-test]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, spares: 3, heartbeat: 50ms, election: 500ms, flags: {strict-reconfig-check: "false"}}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - do: switch
    to: [m4, m5, m6]
    cut: 5
    within: 1m
    why: killed when the new learner is listed but not started
  - do: switch
    to: [m4, m5, m6]
    refused: has an unfinished operation
    why: refused while another operation is unfinished
  - do: resume
    cut: 8
    within: 1m
    why: killed when the learner is running but not yet promoted
  - do: resume
    cut: 11
    within: 1m
    why: killed when m1 is removed but not fenced
  - check: writes
    accepted: true
    within: 5s
    for: 300ms
  - do: resume
    within: 2m
  - check: listing
    member: m1, m2, m3
    absent: true
    within: 10s
  - check: members
    voters: 3
    learners: 0
    listed: 3
    healthy: 3
    equal: hash
    within: 10s
  - do: switch
    to: [m1, m2, m3]
    cut: 27
    within: 2m
    why: the migration back is killed with members on both sides
  - check: writes
    accepted: true
    within: 5s
    for: 300ms
  - do: rollback
    cut: 36
    within: 2m
    why: the rollback is killed too
  - do: resume
    within: 2m
    why: continues the rollback
  - check: listing
    member: m4, m5, m6
    learner: false
    started: true
    within: 10s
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
    through: m4, m5, m6
    within: 10s
expect:
  - outage < 2s
