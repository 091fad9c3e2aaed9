# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: boot-check-different-bumps
title: The corruption check misses a revision mismatch
why: >
  All members were restored from the same snapshot, but one with a different `--bump-revision`. The initial corruption
  check compares hashes at a common revision, and there is none, so all members start. Compare their revisions, and
  restore all members with the same bump.
tags: [recovery]
cluster: {members: 3, heartbeat: 50ms, election: 500ms, flags: {feature-gates: "InitialCorruptCheck=true"}}
steps:
  - do: put
    key: color
    value: blue
  - do: snapshot
    member: m1
    file: saved/first.db
  - break: crash
    member: all
    as: down
  - parallel:
      - do: restore-alone
        member: m1, m3
        from: m1
        file: saved/first.db
        token: a-new-one
        bump: 1000
        start: true
      - do: restore-alone
        member: m2
        from: m1
        file: saved/first.db
        token: a-new-one
        bump: 1010
        start: true
  - check: members
    healthy: 3
    within: 3m
    why: the initial corruption check found nothing
  - check: process
    member: all
    log: starting initial corruption check
    why: the check did run
  - check: writes
    accepted: true
    through: all
    within: 1m
  - check: alarms
    none: true
  - do: seed
    count: 2600
    size: 16
    why: 20 transactions, so that all members have a common revision
  - do: compact
    revision: 1015
    why: hashes can be compared only after a compaction at the same revision
  - do: put
    key: order/1
    value: green
  - check: members
    differ: hash
    within: 1m
    why: only comparing the hashes reveals it
  - do: restore
    from: m1
    file: saved/first.db
    force: true
    foreign: true
    within: 3m
  - check: members
    healthy: 3
    equal: hash
    within: 15s
  - check: revision
    equal: true
    within: 10s
    why: one bump for all members
