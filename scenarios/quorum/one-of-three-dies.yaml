# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: one-of-three-dies
title: Replace a member that is lost for good
why: >
  Two of three members keep serving, but the next failure would stop them. Remove the dead member first, then add a
  new one as a learner and promote it. Between the two steps the quorum is two of two.
tags: [quorum, teaching]
cluster: {members: 3, spares: 1, heartbeat: 10ms, election: 100ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - break: wipe
    member: m3
    permanent: true
    as: fire
  - check: writes
    accepted: true
    within: 10s
  - check: members
    healthy: 2
    voters: 3
    within: 10s
  - do: member-remove
    member: m3
    why: name and ID come from the member list, not from the dead host
  - do: member-add
    member: m4
    within: 20s
    why: etcd requires all voters to be connected for 5 seconds before it adds another
  - do: member-promote
    member: m4
  - check: members
    healthy: 3
    voters: 3
    learners: 0
    equal: hash
    within: 10s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
end: {voters: 3}
expect:
  - outage.fire < 5s
  - lost == 0
  - linearizable
