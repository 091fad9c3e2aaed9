# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: address-change
title: A member moved to a new address and falls behind
why: >
  The member list still has the old address. The member connects to the others itself, so the mistake stays hidden
  until it needs a snapshot, which the leader sends to the old address. `member update` corrects the list,
  and the member keeps its ID and its data.
tags: [membership]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, heartbeat: 50ms, election: 500ms, snapshot-count: 50, catch-up-entries: 10, flags: {strict-reconfig-check: "false"}}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: move-leader
    to: m1
  - do: member-update
    member: m3
    url: wrong
    why: from now on the member list is wrong
  - check: writes
    accepted: true
    through: m3
    within: 5s
    for: 500ms
    why: m3 connects to the others itself, so everything looks fine
  - break: crash
    member: m3
    as: away
  - do: seed
    count: 20000
    size: 64
    why: about 160 log entries, and the leader has dropped the older ones
  - do: put
    key: color
    value: blue
  - heal: away
  - check: reads
    refused: true
    through: m3
    for: 1500ms
    why: m3 needs a snapshot, but the leader sends it to the wrong address
  - do: member-update
    member: m3
    url: own
    why: the address m3 listens on
  - check: listing
    member: m3
    started: true
    learner: false
    same: true
    within: 10s
    why: a new address, but the same ID
  - check: members
    voters: 3
    listed: 3
    healthy: 3
    equal: hash
    within: 20s
  - check: value
    key: color
    is: blue
    through: m3
    within: 10s
expect:
  - outage.away < 2s
