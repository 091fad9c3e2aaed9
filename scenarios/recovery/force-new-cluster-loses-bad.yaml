# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: force-new-cluster-loses-bad
title: Writes are missing after --force-new-cluster
why: >
  All members crashed, and one was started with `--force-new-cluster`. The flag drops writes that this
  member does not yet know to be committed, even if they were acknowledged and are on all disks. This drill
  must fail: force-new-cluster-loses shows the right way.
tags: [damage, recovery]
# The database is committed once a minute, so that the last writes are only in the WAL.
cluster: {members: 3, heartbeat: 50ms, election: 500ms, flags: {backend-batch-interval: "60000000000", backend-batch-limit: "1000000"}}
steps:
  - do: seed
    count: 3000
    size: 64
  - do: put
    key: color
    value: blue
    why: acknowledged, so it is on at least two disks
  - break: crash
    member: all
    as: power
  - do: force-new-cluster
    member: m1
    within: 60s
  - check: writes
    accepted: true
    within: 10s
    why: m1 is serving, with no errors
  - check: value
    key: color
    is: blue
    through: m1
    within: 5s
    why: "the damage: an acknowledged write is missing"
end: {skip: "the drill ends with the damage"}
