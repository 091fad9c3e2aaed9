# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: idempotent-membership
title: Is it safe to repeat a membership command?
why: >
  The response to a command can get lost, so retrying has to be possible. etcd returns an error for the retry, even
  though the change was made. Trust the member list, not the error.
tags: [membership, self-test]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, spares: 1, heartbeat: 50ms, election: 500ms, flags: {strict-reconfig-check: "false"}}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: member-add
    member: m4
    start: false
  - do: member-add
    member: m4
    start: false
    why: m4 is in the list, so there is nothing to add
  - do: member-add
    member: m4
    learner: false
    start: false
    refused: already exist
    why: etcd's own response to a repeated command
  - check: members
    learners: 1
    listed: 4
    within: 10s
  - do: member-add
    member: m4
    why: a join that stopped after `member add` is simply run again
  - do: member-add
    member: m4
  - do: member-promote
    member: m4
  - do: member-promote
    member: m4
    why: the list shows that m4 is already a voter
  - do: member-promote
    member: m4
    now: true
    refused: can only promote a learner member
    why: etcd's own response to a repeated command
  - check: members
    voters: 4
    learners: 0
    healthy: 4
    within: 10s
  - break: pause
    member: m4
    as: silent
    why: m4 doesn't respond, as if it were partitioned
  - do: member-remove
    member: m4
    within: 20s
  - do: member-remove
    member: m4
    why: there is nothing left to remove
  - heal: silent
  - check: listing
    member: m4
    absent: true
    within: 10s
  - check: members
    voters: 3
    listed: 3
    healthy: 3
    equal: hash
    within: 10s
expect:
  - outage < 2s
