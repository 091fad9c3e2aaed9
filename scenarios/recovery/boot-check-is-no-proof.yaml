# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: boot-check-is-no-proof
title: The corruption check passed, but the data differs
why: >
  A member that starts with the initial corruption check, as in kubeadm, compares its data with the others. If all
  members start at the same time, there is nothing to compare with, so three different snapshots start without an
  error. Compare all members' hashes after a restore.
tags: [recovery]
cluster: {members: 3, heartbeat: 50ms, election: 500ms, flags: {feature-gates: "InitialCorruptCheck=true"}}
steps:
  - do: put
    key: color
    value: blue
  - do: snapshot
    member: m1
    file: saved/own.db
  - do: put
    key: color
    value: green
  - do: snapshot
    member: m2
    file: saved/own.db
  - do: put
    key: color
    value: red
  - do: snapshot
    member: m3
    file: saved/own.db
  - break: crash
    member: all
    as: down
  - parallel:
      - do: restore-alone
        member: m1
        from: m1
        file: saved/own.db
        token: three-snapshots
        start: true
      - do: restore-alone
        member: m2
        from: m2
        file: saved/own.db
        token: three-snapshots
        start: true
      - do: restore-alone
        member: m3
        from: m3
        file: saved/own.db
        token: three-snapshots
        start: true
  - check: members
    healthy: 3
    within: 20s
    why: the initial corruption check found nothing
  - check: process
    member: all
    log: starting initial corruption check
    why: the check did run
  - check: writes
    accepted: true
    through: all
    within: 10s
  - check: alarms
    none: true
  - check: members
    differ: hash
    within: 15s
    why: the hashes at a common revision show it
  - do: restore
    from: m3
    file: saved/own.db
    force: true
    within: 90s
    foreign: true
    why: the same snapshot for all members
  - check: members
    healthy: 3
    equal: hash
    within: 15s
  - check: value
    key: color
    is: red
    through: all
    within: 10s
