# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: grow-wrong-url-voter-bad
title: One typo in a peer URL stopped the whole cluster
why: >
  The member list accepts any address, and a voter counts from the moment it is listed. If no member can reach it, the
  quorum of two is lost, and correcting the address would need that quorum. This drill must fail: grow-wrong-url-voter
  shows the repair.
tags: [damage, membership]
cluster: {members: 1, spares: 1, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: member-add
    member: m2
    learner: false
    url: wrong
    why: one digit is wrong, and etcd reports success
  - check: writes
    refused: true
    within: 5s
    for: 500ms
  - check: reads
    refused: true
    why: one of two is not a majority
  - do: member-remove
    member: m2
    refused: deadline exceeded
    within: 20s
    why: removing the new member needs a quorum
  - do: member-update
    member: m2
    url: lab
    refused: deadline exceeded
    within: 20s
    why: correcting the address needs a quorum too
  - check: writes
    accepted: true
    why: "the damage: the cluster never accepts a write again"
end: {skip: "the quorum is lost for good"}
