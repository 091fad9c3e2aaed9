# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: port-taken
title: 'A member does not start: "address already in use"'
why: >
  While the member was down, its port was taken by another program, or by an outgoing connection if the port is in the
  kernel's ephemeral range. The member exits with one line in its log. Free the port and restart the member.
tags: [network]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: move-leader
    to: m1
  - break: take-port
    member: m3
    port: client
    as: stranger
  - do: start
    member: m3
  - check: process
    member: m3
    running: false
    log: address already in use
    within: 10s
  - check: writes
    accepted: true
    through: m1, m2
    within: 5s
  - heal: stranger
  - check: members
    healthy: 3
    equal: hash
    within: 10s
  - break: take-port
    member: m3
    port: peer
    as: peer
    why: the same for the peer port
  - do: start
    member: m3
  - check: process
    member: m3
    running: false
    log: address already in use
    within: 10s
  - heal: peer
  - check: members
    healthy: 3
    equal: hash
    within: 10s
expect:
  - outage.stranger < 2s
  - outage.peer < 2s
