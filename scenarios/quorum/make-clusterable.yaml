# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: make-clusterable
title: "No member can join: the peer URL is on loopback"
why: >
  Other members cannot reach a peer URL on loopback. The URL is in the configuration as well as the member list, so
  change both and restart the member. It keeps its data and its ID, and a second member can join.
tags: [quorum, teaching]
cluster: {members: 1, spares: 1, peers: loopback, heartbeat: 50ms, election: 500ms}
# No watches: a member that gets SIGTERM waits 5 seconds and more for open ones.
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32, watch: false}
steps:
  - do: put
    key: color
    value: blue
  - do: member-update
    member: m1
    url: lab
    why: first in the member list, then in the configuration
  - do: restart
    member: m1
    ready: true
  - check: value
    key: color
    is: blue
    within: 10s
    why: the data is unchanged
  - check: listing
    member: m1
    started: true
  - check: handshake
    member: m1
    port: peer
    with: lab
    accepted: true
    within: 10s
    why: m1 now answers peers at its address in the lab
  - do: member-add
    member: m2
  - do: member-promote
    member: m2
  - check: members
    healthy: 2
    voters: 2
    learners: 0
    equal: hash
    within: 10s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
end: {voters: 2}
expect:
  - lost == 0
  - linearizable
