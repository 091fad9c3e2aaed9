# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: known-bug-17529
title: A busy client's watches lose events
why: >
  This bug affects etcd up to 3.5.12 and 3.4.30, and is fixed in 3.5.13 and 3.4.31 (etcd#17529). A client has many
  watches on one stream, as an API server does, and reads slowly. Meanwhile, events it hasn't received yet are
  compacted. etcd should cancel the watches with an error, but it continues some of them without those events.
tags: [known-bug, versions, watch, network]
cluster: {members: 1, heartbeat: 50ms, election: 500ms}
steps:
  - do: watch
    name: many
    key: color
    copies: 1500
  - break: cut
    member: m1
    shape: clients
    as: slow
    why: the client gets nothing for a while, but stays connected
  - repeat: 5
    steps:
      - do: put
        key: color
        value: blue
  - do: compact
  - heal: slow
  - repeat: 2
    why: the last event comes after the missing ones, so they aren't just late
    steps:
      - do: wait
        for: 500ms
      - do: put
        key: color
        value: green
  - check: watch
    name: many
    complete-or-ended: true
    otherwise: a watch lost events, and got no error
