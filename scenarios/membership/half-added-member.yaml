# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: half-added-member
title: 'Join refused: "too many learner members"'
why: >
  An earlier join stopped after `member add`. The learner that it left behind never started, and etcd allows
  only one learner at a time. Find it in the member list, then remove it or start it.
tags: [membership, teaching]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, spares: 2, heartbeat: 50ms, election: 500ms, flags: {strict-reconfig-check: "false"}}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: member-add
    member: m4
    start: false
    why: the first join stops here
  - do: member-add
    member: m5
    start: false
    refused: too many learner members
    why: the leftover learner blocks the next join
  - check: listing
    member: m4
    started: false
    learner: true
    within: 10s
    why: the member list shows the learner that never started
  - do: member-remove
    member: m4
    why: "first option: remove it"
  - do: member-add
    member: m5
    start: false
    why: this join stops at the same place
  - check: listing
    member: m5
    started: false
    learner: true
    within: 10s
  - do: member-add
    member: m5
    why: "second option: start the listed learner"
  - do: member-promote
    member: m5
  - check: members
    voters: 4
    learners: 0
    listed: 4
    healthy: 4
    equal: hash
    within: 10s
end: {voters: 4}
expect:
  - outage < 2s
