# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: restore-elsewhere
title: Restore a cluster on other hosts at a different size
why: >
  The old site is lost, and the new hosts have different names and addresses. Names, addresses and the number of
  members come from the restore plan, not from the snapshot. Old members that come back have no data to start from.
tags: [recovery]
cluster: {members: 3, spares: 5, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: snapshot
    member: m1
    file: saved/first.db
  - do: put
    key: order/1
    value: green
  - break: crash
    member: all
    as: site
  - do: restore
    from: m1
    file: saved/first.db
    force: true
    hosts: [m4, m5, m6, m7, m8]
    within: 90s
  - check: members
    healthy: 5
    voters: 5
    listed: 5
    cluster: other
    equal: hash
    within: 15s
  - check: value
    key: color
    is: blue
    through: m4, m5, m6, m7, m8
    within: 10s
  - check: value
    key: order/1
    absent: true
  - do: start
    member: m1, m2, m3
    why: the old site is switched on again
  - check: process
    member: m1, m2, m3
    running: "false"
    within: 10s
  - check: listing
    member: m1, m2, m3
    absent: true
    within: 10s
  - do: put
    key: order/2
    value: green
  - do: snapshot
    member: m5
    file: saved/second.db
  - do: restore
    from: m5
    file: saved/second.db
    force: true
    hosts: [m2]
    within: 90s
    why: from five members to one, for example for a test environment
  - check: members
    healthy: 1
    voters: 1
    listed: 1
    cluster: other
    within: 15s
  - check: value
    key: order/2
    is: green
    through: m2
    within: 10s
  - check: writes
    accepted: true
    through: m2
    within: 10s
end: {voters: 1}
