# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: leader-of-two-removed-bad
title: Reads went back in time after the leader was removed
why: >
  The leader of a two-member cluster is removed, and for a few milliseconds the other member answers linearizable
  reads before it has committed anything in its new term. This is a bug in etcd 3.6 and 3.7 (MsgReadIndex in raft).
  Clients see older data than before, but no write is lost. This drill must fail: leader-of-two-removed shows the
  right way.
tags: [membership, damage, bugs]
cluster: {members: 2, heartbeat: 50ms, election: 500ms}
load: {clients: 32, rate: 400/s, min-rate: 10/s, keys: 64}
steps:
  - repeat: 5
    steps:
      - do: move-leader
        to: m2
      - break: slow
        from: m2
        to: m1
        delay: 30ms
        as: far
        why: m1 learns later that the removal is committed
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
