# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: nospace
title: 'Writes fail: "mvcc: database space exceeded"'
why: >
  The database has reached its quota, so etcd raises the NOSPACE alarm and refuses every write that needs space. Reads
  and deletions still work. Compact, defragment one member at a time and disarm the alarm, which comes back unless you
  have freed space.
tags: [disk, quota, teaching]
cluster: {members: 3, quota: 16MiB, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: put
    key: to-delete
    value: blue
  - do: lease
    name: held
    ttl: 60s
  - break: fill
    as: full
  - check: alarms
    is: nospace
    within: 5s
  - check: writes
    refused: true
    for: 500ms
  - do: put
    key: color
    value: green
    refused: database space exceeded
  - do: lease
    name: more
    ttl: 60s
    refused: database space exceeded
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
  - do: delete
    key: to-delete
    why: deletions still work
  - do: keepalive
    name: held
  - check: health
    member: all
    path: health
    status: 503
    within: 10s
  - check: health
    member: all
    path: readyz
    status: 200
    within: 10s
    why: /readyz reports 200, so a load balancer that uses it does not notice the alarm
  - do: disarm
    why: without freeing space
  - check: alarms
    none: true
    within: 5s
  - break: fill
    as: again
    why: the next write that needs space raises the alarm again
  - check: alarms
    is: nospace
    within: 5s
  - do: compact
    physical: true
  - do: defrag
    why: one member at a time, leader last, because a member doesn't respond while it defragments
  - do: disarm
  - check: alarms
    none: true
    within: 5s
    for: 1s
  - check: writes
    accepted: true
    through: all
    within: 5s
    for: 500ms
  - check: health
    member: all
    path: health
    status: 200
    within: 5s
  - heal: again
  - heal: full
  - check: members
    healthy: 3
    equal: hash
    within: 10s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
  - check: lease
    name: held
    alive: true
