# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: force-new-cluster-loses
title: "All members crashed: how do I start without data loss?"
why: >
  Start a majority of the members with their original data directories. Together they work out what was committed, so
  no acknowledged write is lost. You need neither a restore nor `--force-new-cluster`: see
  force-new-cluster-loses-bad.
tags: [recovery, quorum]
cluster: {members: 3, heartbeat: 50ms, election: 500ms, flags: {backend-batch-interval: "60000000000", backend-batch-limit: "1000000"}}
load: {clients: 4, rate: 200/s, min-rate: 10/s, keys: 64}
steps:
  - do: seed
    count: 3000
    size: 64
  - do: put
    key: color
    value: blue
  - break: crash
    member: all
    as: power
  - do: recover-quorum
    within: 60s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
  - do: etcdctl
    args: [get, seed/, --prefix, --count-only, --write-out=fields]
    says: '"Count" : 3000'
  - check: members
    healthy: 3
    voters: 3
    cluster: same
    equal: hash
    within: 15s
expect:
  - lost == 0
  - undone == 0
  - linearizable
  - revisions
