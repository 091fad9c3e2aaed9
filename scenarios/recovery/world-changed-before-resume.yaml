# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: world-changed-before-resume
title: A restore can't be resumed after a manual change
why: >
  A restore was interrupted, and then someone restored one member's directory by hand. `resume` and `rollback` refuse
  to continue, because that could mix data from two clusters. Undo the manual change, then run them again.
tags: [recovery, self-test]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: snapshot
    member: m1
    file: saved/first.db
  - do: restore
    from: m1
    file: saved/first.db
    force: true
    cut: 4
    within: 60s
    why: killed while the snapshot is being copied. All members are stopped
  - do: restore-alone
    member: m2
    from: m1
    file: saved/first.db
    token: helping-hand
    why: the manual change
  - do: resume
    within: 60s
    refused: "data directory of m2: want member"
    why: "refused: the error names the directory that differs"
  - do: rollback
    within: 60s
    refused: "data directory of m2: want member"
    why: refused for the same reason
  - check: process
    member: all
    running: "false"
    why: no member was started
end: {skip: "the manual change must be undone first"}
