# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: leader-of-two-removed
title: Safely remove a two-member cluster's leader
why: >
  Move the leader first, then remove the member. The other member is already the leader and needs no election, so
  reads don't go back in time as they do in leader-of-two-removed-bad.
tags: [membership]
cluster: {members: 2, heartbeat: 50ms, election: 500ms}
load: {clients: 32, rate: 400/s, min-rate: 10/s, keys: 64}
steps:
  - repeat: 3
    steps:
      - do: move-leader
        to: m2
      - break: slow
        from: m2
        to: m1
        delay: 30ms
        as: far
      - do: move-leader
        to: m1
      - do: member-remove
        member: m2
        within: 30s
      - check: process
        member: m2
        running: false
        within: 10s
      - heal: far
      - check: writes
        accepted: true
        through: m1
        within: 10s
      - do: member-add
        member: m2
      - do: member-promote
        member: m2
end: {voters: 2}
