# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: marker-workload
title: How do I prove that nothing was lost?
why: >
  Write known data: keys with fixed values, a lease that holds a lock, and a counter. After a crash and after a
  restore the drill compares all of it with a snapshot. Copy these steps into your own drills.
tags: [recovery, teaching]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: seed
    count: 300
    size: 256
    prefix: marker/
  - do: lease
    name: worker
    ttl: 120s
    key: lock/worker
    value: held
  - do: txn
    key: counter
    then: "1"
    why: the counter does not exist yet
  - do: txn
    key: counter
    is: "1"
    then: "2"
  - do: snapshot-save
    label: marked
    within: 60s
  - check: snapshot
    snapshot: marked
    live: true
    within: 10s
  - break: crash
    member: leader
    as: crash
  - check: writes
    accepted: true
    within: 10s
    why: another member is the leader
  - check: snapshot
    snapshot: marked
    live: true
    within: 10s
    why: all values, the lock and the counter are unchanged
  - heal: crash
  - check: members
    healthy: 3
    equal: hash
    within: 15s
  - break: wipe
    member: all
    permanent: true
    as: loss
    why: all processes and all disks
  - do: restore
    file: marked
    within: 60s
  - check: snapshot
    snapshot: marked
    live: true
    within: 10s
    why: the same data in a new cluster
  - check: lease
    name: worker
    alive: true
    at-least: 100s
    within: 10s
    why: the lease has its full TTL again
  - do: txn
    key: counter
    is: "2"
    then: "3"
    why: the counter continues
  - check: snapshot
    snapshot: marked
    live: false
    within: 10s
    why: one key has changed, and the comparison finds it
  - check: value
    key: counter
    is: "3"
    through: all
    within: 10s
