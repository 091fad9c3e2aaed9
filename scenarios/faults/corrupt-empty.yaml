# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: corrupt-empty
title: "A member panics: its database file is empty"
why: >
  etcd opens an empty file as a new database, and the member's log doesn't go back far enough to rebuild it, so etcd
  panics. Remove the member and re-add it. With a complete log it would recover on its own: see db-gone.
tags: [disk]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, heartbeat: 50ms, election: 500ms, snapshot-count: 50, catch-up-entries: 10, flags: {strict-reconfig-check: "false"}}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - do: move-leader
    to: m1
  - do: seed
    count: 20000
    size: 64
    why: about 160 log entries, so that all members have taken snapshots and truncated their logs
  - break: corrupt
    member: m3
    what: db-empty
    as: rot
  - do: start
    member: m3
  - check: process
    member: m3
    running: false
    log: panic
    within: 10s
  - do: member-remove
    member: m3
  - do: member-add
    member: m3
  - do: member-promote
    member: m3
  - heal: rot
  - check: members
    voters: 3
    healthy: 3
    equal: hash
    within: 10s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
expect:
  - outage.rot < 2s
