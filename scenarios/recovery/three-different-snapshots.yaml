# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: three-different-snapshots
title: Restore the same snapshot on every member
why: >
  etcdrill copies one snapshot to all hosts and verifies its checksum on each of them. It compares the
  restored databases before it replaces the old ones. If the snapshot changes after the restore was planned,
  etcdrill refuses it.
tags: [recovery]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: snapshot
    member: m1
    file: saved/own.db
  - do: restore
    from: m1
    file: saved/own.db
    force: true
    cut: 1
    why: killed after the plan is made and before anything is changed
  - do: put
    key: color
    value: green
  - do: snapshot
    member: m1
    file: saved/own.db
    replace: true
    why: another snapshot with the same name replaces the first one
  - do: resume
    within: 60s
    refused: as in the plan
    why: refused, because the snapshot has changed. The restore is undone
  - check: members
    healthy: 3
    equal: hash
    within: 15s
  - check: value
    key: color
    is: green
    through: all
    within: 10s
    why: the old cluster serves with all its data
  - do: put
    key: color
    value: red
    why: the restore takes this back on every member
  - do: restore
    from: m1
    file: saved/own.db
    force: true
    within: 60s
  - check: value
    key: color
    is: green
    through: all
    within: 10s
  - check: members
    healthy: 3
    equal: hash
    within: 15s
