# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: survivor-late-commit
title: "All members have the last write after a recovery"
why: >
  etcd 3.5.0 to 3.5.12 can finish `--force-new-cluster` before the last write is in the database. Members that join
  afterwards never get it. `recover-quorum` gives all members the same snapshot. Run it with `--etcd 3.5.12`.
tags: [recovery, quorum, self-test]
# The database is written so late that the last write is only in the log.
cluster: {members: 3, heartbeat: 50ms, election: 500ms, flags: {backend-batch-interval: "10000000", backend-batch-limit: "1"}}
steps:
  - do: put
    key: color
    value: blue
  - do: put
    key: last
    value: written
  - break: crash
    member: all
    as: power
  - break: wipe
    member: [m2, m3]
    permanent: true
    as: disks
  - do: recover-quorum
    within: 90s
  - check: members
    healthy: 3
    equal: hash
    within: 20s
  - check: value
    key: last
    is: written
    through: all
    within: 10s
