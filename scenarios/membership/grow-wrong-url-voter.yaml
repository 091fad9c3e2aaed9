# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: grow-wrong-url-voter
title: Repair a cluster stopped by a wrong peer URL
why: >
  An unreachable voter has cost the cluster its quorum. Force a new cluster from the one member that has the data, and
  remove the flag before clients connect. Add the next member as a learner, which can't break the quorum.
tags: [membership]
cluster: {members: 1, spares: 1, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - do: member-add
    member: m2
    learner: false
    url: wrong
  - check: writes
    refused: true
    within: 5s
    for: 500ms
    why: a voter counts from the moment it is listed
  - do: force-new-cluster
    member: m1
    why: safe here, because no other member has data. etcdrill keeps a copy of the data directory
  - check: writes
    accepted: true
    within: 5s
  - check: members
    voters: 1
    listed: 1
    within: 10s
  - do: member-add
    member: m2
    why: as a learner, and with the right address
  - do: member-promote
    member: m2
  - check: members
    voters: 2
    learners: 0
    healthy: 2
    equal: hash
    within: 10s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
end: {voters: 2}
