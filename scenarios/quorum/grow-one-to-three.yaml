# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: grow-one-to-three
title: Grow a cluster from one member to three
why: >
  A single member gets a peer URL that others can reach, and two members join. Each new member joins as a learner, so
  the quorum is never at risk. The individual steps are drills too: single-member, make-clusterable, unsafe-pair and
  one-of-three-dies.
tags: [quorum, teaching]
cluster: {members: 1, spares: 3, peers: loopback, heartbeat: 50ms, election: 500ms}
# No watches: a member that gets SIGTERM waits 5 seconds and more for open ones.
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32, watch: false}
steps:
  - do: put
    key: color
    value: blue
  - do: member-update
    member: m1
    url: lab
  - do: restart
    member: m1
    ready: true
  - check: value
    key: color
    is: blue
    within: 10s
  - do: member-add
    member: m2
    why: as a learner, because a second voter that is not running yet would break the quorum
  - check: members
    voters: 1
    learners: 1
    within: 10s
  - check: writes
    accepted: true
  - do: member-promote
    member: m2
  - check: members
    healthy: 2
    voters: 2
    learners: 0
    within: 10s
  - break: crash
    member: m2
    as: pair
    why: with two members, the quorum is two
  - check: writes
    refused: true
  - heal: pair
  - check: writes
    accepted: true
    within: 10s
  - do: member-add
    member: m3
    within: 20s
    why: with two or more voters, etcd requires them to be connected for 5 seconds before it adds another
  - do: member-promote
    member: m3
  - check: members
    healthy: 3
    voters: 3
    learners: 0
    equal: hash
    within: 10s
  - break: wipe
    member: m2
    permanent: true
    as: fire
    why: with three members, the quorum is two, so one can be lost for good
  - check: writes
    accepted: true
    within: 10s
  - do: member-remove
    member: m2
    why: remove the dead member before you add a new one
  - do: member-add
    member: m4
    within: 20s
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
