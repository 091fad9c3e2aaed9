# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: different-bumps
title: Restore all members with the same revision bump
why: >
  etcdrill chooses the bump once and writes it to the journal before the first step, so it is the same on all hosts,
  even if the restore is interrupted and resumed. The restored databases are compared before they replace the old
  ones.
tags: [recovery]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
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
  - do: restore
    from: m1
    file: saved/first.db
    force: true
    cut: 6
    within: 60s
    why: killed while the databases are being restored
  - do: resume
    within: 60s
  - check: revision
    equal: true
    at-least: 1000000000
    within: 10s
  - check: members
    healthy: 3
    equal: hash
    within: 15s
