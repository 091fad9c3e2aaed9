# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: restore-leases
title: An old lock is held again after a restore
why: >
  A snapshot contains leases, but not their remaining time. After the restore every lease has its full TTL again.
  Locks and keys that had already expired or been released return, so check them after a restore.
tags: [recovery, leases]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: lease
    name: worker
    ttl: 30s
    key: lock/worker
    value: held
  - do: snapshot
    member: m1
    file: saved/first.db
  - do: revoke
    name: worker
    why: released after the snapshot was saved
  - check: value
    key: lock/worker
    absent: true
    within: 10s
  - do: restore
    from: m1
    file: saved/first.db
    force: true
    within: 60s
  - check: lease
    name: worker
    alive: true
    at-least: 20s
    within: 10s
    why: the full TTL again, although no client uses the lease
  - check: value
    key: lock/worker
    is: held
    within: 10s
