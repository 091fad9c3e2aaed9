# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: copy-of-running-dir
title: Is a copy of the data directory a backup?
why: >
  No. The copy has no checksum, and a member that starts from it can lose acknowledged writes. Replace a lost member
  with an empty one, and save snapshots for the day when all members are lost.
tags: [recovery]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, heartbeat: 50ms, election: 500ms, flags: {strict-reconfig-check: "false"}}
steps:
  - do: move-leader
    to: m1
  - do: put
    key: color
    value: blue
  - do: copy
    member: m3
    from: data
    to: nightly
    why: copied while etcd is running, as a full host backup would be
  - do: seed
    count: 200
    size: 64
    why: m3 acknowledges these writes after the copy
  - do: stop
    member: m3
    why: its disk is replaced
  - do: snapshot-verify
    snapshot: nightly/member/snap/db
    member: m3
    refused: "a copy of a member's database file"
  - do: snapshot-save
    label: nightly
    within: 60s
  - do: member-remove
    member: m3
  - do: member-add
    member: m3
    within: 60s
  - do: member-promote
    member: m3
    within: 60s
  - check: members
    healthy: 3
    voters: 3
    equal: hash
    within: 20s
  - check: value
    key: color
    is: blue
    through: m3
    within: 10s
  - check: snapshot
    snapshot: nightly
    live: true
