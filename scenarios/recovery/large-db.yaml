# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: large-db
title: How long does a restore take with my amount of data?
why: >
  The time it takes to save, test, restore and first start grows with the database size. A timeout that is too short
  aborts a restore halfway, so etcdrill derives its timeouts from the size. The default is 20,000 keys of 1 KiB: set
  KEYS to the number you have.
tags: [recovery, disk]
cluster: {members: 3, heartbeat: 100ms, election: 1s, quota: 8GiB}
steps:
  - do: seed
    count: ${var:KEYS:-20000}
    size: 1KiB
    within: 10m
  - do: put
    key: color
    value: blue
  - do: snapshot-save
    label: large
    timeout: 10m
    within: 20m
    why: also boots a temporary member from the snapshot and compares its hash
  - do: snapshot-verify
    snapshot: large
    within: 10m
    why: verifies the stored file again
  - break: wipe
    member: all
    permanent: true
    as: loss
  - do: restore
    file: large
    within: 20m
    why: each step's timeout depends on the size
  - check: members
    healthy: 3
    voters: 3
    equal: hash
    cluster: other
    within: 2m
  - check: snapshot
    snapshot: large
    live: true
    within: 5m
    why: compares every key and every value
  - check: value
    key: color
    is: blue
    through: all
    within: 1m
  - check: writes
    accepted: true
    within: 2m
