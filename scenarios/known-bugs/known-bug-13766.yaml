# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: known-bug-13766
title: A crash under load leaves a member missing a write
why: >
  This bug affects etcd 3.5.0 to 3.5.2 and is fixed in 3.5.3 (etcd#13766). A member records a log entry as applied
  before it stores that entry's data. If it dies in between, it never applies the entry. The drill widens this window
  with transactions that compare many keys.
tags: [known-bug, versions]
# The database is committed while a transaction compares, so that the member has stored too much about its log.
cluster:
  members: 3
  flags: {experimental-txn-mode-write-with-shared-buffer: "false", backend-batch-interval: "300000000"}
steps:
  - do: seed
    count: 100000
    size: 16
    within: 60s
  - repeat: 2
    why: nearly every crash triggers it
    steps:
      - parallel:
          - repeat: 12
            steps:
              - do: txn
                key: color
                guard: seed/
                prefix: true
                is: blue
                then: blue
                else: green
                through: m1
          - repeat: 1
            steps:
              - do: wait
                for: 1s
              - break: crash
                member: m3
      - heal: crash
      - check: reads
        through: m3
        within: 30s
      - check: members
        equal: hash
        otherwise: a member lacks a write after a crash
