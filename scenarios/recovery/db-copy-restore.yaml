# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: db-copy-restore
title: "Only a database file is left: can I restore it?"
why: >
  Yes, but the file member/snap/db has no checksum and is missing the writes that were only in the WAL. etcdrill
  restores it only if you confirm that it is such a copy. The report counts the lost writes.
tags: [recovery]
# The database is committed once a minute, so that the last writes are only in the WAL.
cluster: {members: 3, heartbeat: 50ms, election: 500ms, flags: {backend-batch-interval: "60000000000", backend-batch-limit: "1000000"}}
load: {clients: 4, rate: 200/s, min-rate: 10/s, keys: 64}
steps:
  - do: put
    key: color
    value: blue
  - do: restart
    member: m1
    ready: true
    within: 30s
    why: a member that stops on SIGTERM commits its database
  - do: put
    key: order/1
    value: green
  - do: wait
    for: 500ms
  - break: wipe
    member: m2, m3
    permanent: true
    as: loss
  - break: corrupt
    member: m1
    what: wal-gone
    as: disk
  - do: restore
    from: m1
    file: data/member/snap/db
    refused: "a copy of a member's database file"
    within: 30s
  - do: restore
    from: m1
    file: data/member/snap/db
    db-copy: true
    within: 90s
  - check: members
    healthy: 3
    voters: 3
    cluster: other
    equal: hash
    within: 15s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
  - check: value
    key: order/1
    absent: true
expect:
  - undone >= 1
  - linearizable
  - revisions
