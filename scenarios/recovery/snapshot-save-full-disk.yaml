# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: snapshot-save-full-disk
title: The disk fills up while saving a snapshot
why: >
  The save fails with an error, and no partial file is left that could be mistaken for a snapshot. Free some space and
  save it again. The member itself keeps running as long as it has nothing to write.
tags: [recovery, disk, self-test]
cluster: {members: 3, disk: 512MiB, heartbeat: 50ms, election: 500ms}
steps:
  - do: seed
    count: 2000
    size: 4KiB
  - break: fill-disk
    member: m2
    as: full
  - do: snapshot
    member: m2
    file: data/one.db
    refused: "no space left on device"
    within: 60s
  - check: file
    member: m2
    path: data/one.db
    there: false
  - check: file
    member: m2
    path: data/one.db.part
    there: false
  - heal: full
  - check: members
    healthy: 3
    equal: hash
    within: 20s
  - do: snapshot
    member: m2
    file: data/one.db
    within: 60s
  - check: file
    member: m2
    path: data/one.db
