# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: snapshot-survivor
title: Can you trust a snapshot of the last member?
why: >
  Two of three members are down, and it is not certain that the last one has all acknowledged writes. So etcdrill asks
  you to confirm with `survivor` that this member stayed up. After a restart the member no longer responds, but its
  files still give a snapshot.
tags: [recovery]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - check: members
    equal: hash
    within: 10s
  - break: crash
    member: m1
    as: first
  - break: crash
    member: m2
    as: second
  - check: quorum
    lost: true
    within: 10s
  - do: snapshot-save
    refused: "the cluster has no leader"
  - do: snapshot-save
    member: m3
    survivor: true
    label: last
  - check: snapshot
    snapshot: last
    stored: 1
    why: a temporary member boots from the snapshot, without a quorum
  - do: restart
    member: m3
    why: without a quorum it won't respond again
  - do: snapshot-save
    member: m3
    survivor: true
    label: silent
  - heal: second
  - heal: first
  - check: snapshot
    snapshot: last
    live: true
    within: 15s
    why: the snapshot has all the data
  - check: snapshot
    snapshot: silent
    live: true
    within: 15s
