# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: kill-replace
title: etcdrill is killed while it replaces a member
why: >
  A replacement that stops halfway leaves a learner that never started, or the cluster one voter short. Every step is
  in the journal, so it can be resumed or rolled back. A dead member is removed first, a healthy one last.
tags: [membership, recovery, self-test]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, spares: 1, heartbeat: 50ms, election: 500ms, flags: {strict-reconfig-check: "false"}}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - break: wipe
    member: m1
    permanent: true
    as: loss
    why: the process and its disk are gone
  - check: leader
    exists: true
    within: 10s
  - do: replace
    member: m1
    with: m4
    cut: 4
    within: 1m
    why: killed before it removes the dead member
  - do: resume
    cut: 10
    within: 1m
    why: killed again before it starts the new member
  - do: resume
    within: 1m
  - check: listing
    member: m1
    absent: true
    within: 10s
  - check: members
    voters: 3
    learners: 0
    listed: 3
    healthy: 3
    equal: hash
    within: 10s
  - do: move-leader
    to: m2
  - do: replace
    member: m4
    with: m1
    cut: 12
    within: 1m
    why: back to the repaired host while m4 is healthy. Killed when m4 is removed but not fenced
  - check: writes
    accepted: true
    within: 5s
    for: 300ms
  - do: rollback
    within: 1m
    why: m4 joins again and m1 leaves
  - check: listing
    member: m1
    absent: true
    within: 10s
  - check: listing
    member: m4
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
    through: m2, m3, m4
    within: 10s
expect:
  - outage.loss < 2s
