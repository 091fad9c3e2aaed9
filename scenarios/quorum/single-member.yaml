# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: single-member
title: What does a single-member cluster survive?
why: >
  A single member is its own majority, so the cluster is down while the member is down. Acknowledged writes
  are on its disk. They survive a restart and a crash.
tags: [quorum, teaching]
# Default timing. With an election timeout of 100 ms, etcd 3.7.3 can panic at a restart on a busy machine
# ("error scanning unapplied entries"): it compacts its raft log after the first entry that it applies again,
# and if raft starts an election just then, raft does not know yet that this entry was applied.
cluster: {members: 1}
# No watches: a member that gets SIGTERM waits 5 seconds and more for open ones.
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32, watch: false}
steps:
  - do: put
    key: color
    value: blue
  - do: get
    key: color
  - do: restart
    member: leader
    ready: true
  - check: value
    key: color
    is: blue
    within: 10s
  - break: crash
    member: leader
    as: only
    why: a single-member cluster tolerates no failures
  - check: writes
    refused: true
  - heal: only
  - check: writes
    accepted: true
    within: 10s
  - check: value
    key: color
    is: blue
    within: 10s
expect:
  - lost == 0
  - linearizable
