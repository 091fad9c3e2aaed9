# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: snapshot-save-fails
title: "The backup failed: is a broken file left behind?"
why: >
  The directory does not exist, there are two endpoints, the member does not respond, or the timeout is too short. In
  all these cases etcdrill reports an error and stores no snapshot. So a file that looks like a snapshot really is
  one.
tags: [recovery, self-test]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: seed
    count: 2000
    size: 4KiB
  - do: move-leader
    to: m1
  - do: etcdctl
    args: [snapshot, save, nowhere/one.db]
    through: m1
    refused: "no such file or directory"
  - do: etcdctl
    args: [snapshot, save, one.db, "--endpoints=https://127.0.0.1:1,https://127.0.0.1:2"]
    through: m1
    refused: "one selected node"
    why: refused, because a snapshot comes from exactly one member
  - check: file
    member: m1
    path: one.db
    there: false
  - do: snapshot-save
    timeout: 1ms
    refused: "deadline exceeded"
    why: "`etcdctl` is stopped halfway"
  - break: pause
    member: m3
    as: hung
  - do: snapshot-save
    member: m3
    refused: "it does not answer"
  - heal: hung
  - check: snapshot
    stored: 0
    why: no snapshot was stored
  - do: snapshot-save
    member: m3
    label: good
    within: 60s
  - check: snapshot
    snapshot: good
    stored: 1
    live: true
