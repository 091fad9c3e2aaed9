# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: learner-rules
title: What can and can't a learner do?
why: >
  A learner only serves what it can answer on its own: serializable reads, its status and a snapshot. It cannot become
  leader, and it cannot be promoted before it has the data. Its /readyz returns 503, so a load balancer that checks
  readiness sends it no clients.
tags: [membership, teaching]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, spares: 2, heartbeat: 50ms, election: 500ms, flags: {strict-reconfig-check: "false"}}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - do: member-add
    member: m4
    start: false
  - check: listing
    member: m4
    learner: true
    started: false
    within: 10s
  - do: member-promote
    member: m4
    now: true
    refused: can only promote a learner member which is in sync with leader
  - do: member-add
    member: m5
    start: false
    refused: too many learner members
  - do: member-add
    member: m4
    why: now m4 starts
  - check: lag
    member: m4
    max: 50
    within: 10s
  - check: reads
    serializable: true
    accepted: true
    through: m4
    within: 5s
  - check: value
    key: color
    is: blue
    serializable: true
    through: m4
    within: 5s
  - check: reads
    refused: true
    through: m4
  - check: writes
    refused: true
    through: m4
  - check: health
    member: m4
    path: readyz
    status: 503
    says: "[-]non_learner"
    within: 10s
  - check: health
    member: m4
    path: livez
    status: 200
    within: 10s
  - do: snapshot
    member: m4
    file: learner.db
    why: etcd saves a snapshot from a learner too, but the learner may be behind
  - do: move-leader
    to: m4
    refused: bad leader transferee
  - do: member-remove
    member: m4
    why: a learner can always be removed
  - check: members
    voters: 3
    learners: 0
    listed: 3
    healthy: 3
    equal: hash
    within: 10s
expect:
  - outage < 2s
