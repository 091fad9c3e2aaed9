# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: restore-half-fails
title: "Restore failed: one host has no space left"
why: >
  etcdrill checks the free space first and refuses the restore before it changes anything. If a disk fills up during
  the restore, all members are rolled back, so old and new data never run in one cluster.
tags: [recovery, disk, self-test]
cluster: {members: 3, disk: 512MiB, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: seed
    count: 2000
    size: 4KiB
  - do: snapshot-save
    label: good
    within: 60s
  - do: put
    key: order/1
    value: green
  - do: move-leader
    to: m1
  - break: fill-disk
    member: m2
    as: full
  - do: restore
    file: good
    force: true
    refused: "free space on m2"
    within: 60s
    why: refused before anything is changed
  - heal: full
  - check: members
    healthy: 3
    equal: hash
    cluster: same
    within: 20s
  - do: restore
    file: good
    force: true
    cut: 2
    within: 60s
    why: there is enough space now. Killed before anything is copied
  - break: fill-disk
    member: m2
    as: full-midway
  - do: resume
    within: 2m
    refused: "no space left on device"
    why: rolls back all three members
  - heal: full-midway
  - check: members
    healthy: 3
    voters: 3
    equal: hash
    cluster: same
    within: 20s
    why: the old cluster with its old ID
  - check: value
    key: order/1
    is: green
    through: all
    within: 10s
  - do: restore
    file: good
    force: true
    within: 60s
    why: succeeds once all hosts have enough space
  - check: members
    healthy: 3
    voters: 3
    equal: hash
    cluster: other
    within: 20s
  - check: value
    key: order/1
    absent: true
    within: 10s
