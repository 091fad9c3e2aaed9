# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: snapshot-foreign
title: The snapshot is valid, but from another cluster
why: >
  Two backup stores were mixed up. A restore would produce a healthy cluster with the wrong data. etcdrill stores the
  cluster ID with each snapshot and refuses this one.
tags: [recovery, self-test]
cluster: {members: 1, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: snapshot-save
    label: ours
  - do: snapshot-verify
    snapshot: ours
  - break: snapshot
    snapshot: ours
    what: foreign
    as: damage
  - do: snapshot-verify
    snapshot: ours
    refused: "belongs to another cluster"
  - check: snapshot
    stored: 1
    why: refused, but not deleted
  - heal: damage
  - check: snapshot
    snapshot: ours
    live: true
    why: the right snapshot again, and it matches the cluster
