# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: db-gone
title: A member lost its database file but still has its WAL
why: >
  If the WAL goes back to the first entry, etcd rebuilds the database from it. The member starts, replays the log and
  ends up with the same hash as the others. If the WAL begins later, it cannot: see corrupt-empty.
tags: [disk]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 100/s, min-rate: 20/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - do: move-leader
    to: m1
  - break: corrupt
    member: m3
    what: db-gone
    as: gone
  - check: file
    member: m3
    path: data/member/snap/db
    there: false
  - do: start
    member: m3
    ready: true
  - check: members
    healthy: 3
    equal: hash
    within: 10s
  - check: value
    key: color
    is: blue
    within: 10s
    through: all
  - heal: gone
  - check: members
    healthy: 3
    equal: hash
    within: 10s
expect:
  - outage.gone < 2s
