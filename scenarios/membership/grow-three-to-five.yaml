# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: grow-three-to-five
title: Grow from three members to five under load
why: >
  Add a learner, promote it when it has caught up, then add the next one, because etcd allows only one learner at a
  time. Four members tolerate one failure, just like three. Only the fifth member adds fault tolerance.
tags: [membership]
cluster: {members: 3, spares: 2, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - do: member-add
    member: m4
  - do: member-promote
    member: m4
  - check: members
    voters: 4
    healthy: 4
    within: 10s
  - do: member-add
    member: m5
  - do: member-promote
    member: m5
  - check: members
    voters: 5
    learners: 0
    healthy: 5
    equal: hash
    within: 10s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
  - break: crash
    member: minority
    as: two
    why: five members tolerate two failures, even if one of them is the leader
  - check: writes
    accepted: true
    within: 5s
  - heal: two
  - check: members
    healthy: 5
    equal: hash
    within: 10s
end: {voters: 5}
expect:
  - outage.two < 3s
