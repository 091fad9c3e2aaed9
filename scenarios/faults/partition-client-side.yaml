# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: partition-client-side
title: Clients cannot reach the leader, but the members can
why: >
  The members see no fault, so there is no election. Every follower forwards writes to the leader. Give
  clients the addresses of all members.
tags: [network, teaching]
cluster: {members: 3}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: move-leader
    to: m1
  - break: cut
    member: m1
    shape: clients
    as: unseen
  - check: writes
    accepted: true
    through: m2, m3
    within: 5s
    for: 1s
  - check: writes
    refused: true
    through: m1
  - check: quorum
    why: measured on the hosts themselves, including m1's
  - check: leader
    same: true
    for: 1s
  - check: term
    same: true
  - heal: unseen
  - check: writes
    accepted: true
    through: m1, m2, m3
    within: 10s
expect:
  - outage.unseen < 2s
