# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: cut-until-snapshot
title: The network fails while a member receives a snapshot
why: >
  A follower that was away for too long gets the whole database. If the connection breaks during the transfer, the
  leader must start over, and the follower must not use the partial file.
tags: [network]
cluster: {members: 3, heartbeat: 50ms, election: 500ms, snapshot-count: 50, catch-up-entries: 10}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - do: move-leader
    to: m1
  - do: seed
    count: 2000
    size: 1KiB
  - break: throttle
    member: m3
    rate: 128KiB
    as: thin
    why: slow, so that the snapshot takes some time
  - break: cut
    member: m3
    mode: reject
    as: away
    why: resets connections. Otherwise data already in flight would still arrive
  - check: writes
    accepted: true
    within: 5s
    for: 3s
    why: long enough for the leader to drop the log entries that m3 is missing
  - heal: away
  - check: process
    member: leader
    log: sending database snapshot|start to send database snapshot
    within: 10s
  - break: cut
    member: m3
    mode: reject
    as: again
    why: during the snapshot transfer
  - check: process
    member: leader
    log: failed to send database snapshot
    within: 20s
  - heal: thin
  - do: wait
    for: 500ms
  - heal: again
  - check: process
    member: m3
    log: applied snapshot
    within: 20s
  - check: members
    healthy: 3
    equal: hash
    within: 20s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
expect:
  - outage.away < 2s
  - outage.again < 2s
