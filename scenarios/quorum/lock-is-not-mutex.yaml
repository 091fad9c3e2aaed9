# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: lock-is-not-mutex
title: "Two clients hold the same lock: how is that possible?"
why: >
  An etcd lock lives as long as its holder renews a lease. A client that pauses too long loses the lock without
  noticing, and carries on alongside the next holder. Guard each write with a transaction that checks the lock
  (fencing).
tags: [quorum, teaching]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: lease
    name: anna
    ttl: 5s
    key: lock
    value: anna
    why: client anna takes the lock, then pauses and does not renew its lease
  - do: txn
    key: lock
    then: bert
    why: client bert asks for the lock, but the key exists, so the comparison fails
  - check: value
    key: lock
    is: anna
    within: 10s
  - do: put
    key: account
    value: written by anna
  - check: value
    key: lock
    absent: true
    within: 10s
    why: anna's lease has expired, but anna does not know it
  - do: lease
    name: bert
    ttl: 60s
    key: lock
    value: bert
  - do: put
    key: account
    value: written by bert
  - do: put
    key: account
    value: overwritten by anna
    why: anna continues and writes without the lock
  - check: value
    key: account
    is: overwritten by anna
    within: 10s
    why: bert's write is lost
  - do: txn
    guard: lock
    is: bert
    key: account
    then: written by bert
    why: bert writes with fencing and holds the lock, so the write is applied
  - check: value
    key: account
    is: written by bert
    within: 10s
  - do: txn
    guard: lock
    is: anna
    key: account
    then: overwritten by anna
    why: anna writes with fencing and has lost the lock, so nothing is written
  - check: value
    key: account
    is: written by bert
    within: 10s
  - check: lease
    name: bert
    alive: true
