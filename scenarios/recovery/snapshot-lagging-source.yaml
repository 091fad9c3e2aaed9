# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: snapshot-lagging-source
title: The latest writes are missing from the snapshot
why: >
  A snapshot contains only what one member knows. If that member is cut off or is a learner, it may be behind, but
  `etcdctl snapshot save` still exits with 0. etcdrill first asks the cluster for its revision and refuses a member
  that is behind.
tags: [recovery]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, spares: 1, heartbeat: 50ms, election: 500ms, flags: {strict-reconfig-check: "false"}}
steps:
  - do: move-leader
    to: m1
  - do: put
    key: color
    value: blue
  - break: cut
    member: m3
    as: island
  - do: put
    key: color
    value: green
    through: m1
    why: acknowledged by m1 and m2
  - do: snapshot
    member: m3
    file: old.db
    refused: "is behind: it is at revision"
    why: "`etcdctl` has saved it and exited with 0"
  - do: snapshot-save
    member: m3
    refused: "it is behind"
  - check: snapshot
    stored: 0
  - do: snapshot-save
    label: good
    why: without `member` etcdrill chooses a member that is up to date
  - check: snapshot
    snapshot: good
    stored: 1
    live: true
  - heal: island
  - do: member-add
    member: m4
  - do: snapshot-save
    member: m4
    refused: "a learner, which may be far behind"
  - do: member-remove
    member: m4
  - check: members
    voters: 3
    healthy: 3
    equal: hash
    within: 10s
