# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: host-dies-midway
title: The new host fails during a member replacement
why: >
  etcdrill is killed once the new member has joined as a learner, and then the new host fails too. `resume` waits for
  it until the timeout, reports the failed step and rolls back. The three old members keep serving, and the operation
  succeeds once the host is back.
tags: [recovery, membership, network, self-test]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, spares: 1, flags: {strict-reconfig-check: "false"}}
steps:
  - do: put
    key: color
    value: blue
  - do: replace
    member: m3
    with: m4
    catch-up: 10s
    cut: 7
    within: 3m
    why: killed while m4 is running as a learner
  - check: listing
    member: m4
    learner: "true"
    started: "true"
  - break: cut
    member: m4
    clients: true
    as: dead
    why: no other member or client can reach m4
  - do: seed
    count: 30000
    size: 16
    within: 2m
    why: m4 misses these writes, so it cannot be promoted
  - do: resume
    within: 3m
    refused: "m4 is not promoted"
    why: reports the failed step and rolls back
  - check: listing
    member: m4
    absent: true
    within: 10s
    why: m4 is not a member any more
  - check: file
    member: m4
    path: etcd.yaml
    there: "false"
  - check: members
    voters: 3
    learners: 0
    listed: 3
    healthy: 3
    equal: hash
    within: 15s
  - heal: dead
  - do: replace
    member: m3
    with: m4
    within: 3m
    why: the host is back
  - check: listing
    member: m3
    absent: true
    within: 10s
  - check: members
    voters: 3
    learners: 0
    listed: 3
    healthy: 3
    equal: hash
    within: 20s
  - check: value
    key: color
    is: blue
    through: voters
    within: 10s
