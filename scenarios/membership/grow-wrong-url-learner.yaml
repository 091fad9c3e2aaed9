# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: grow-wrong-url-learner
title: "A new learner has the wrong peer URL: does it do any harm?"
why: >
  A learner does not count toward the quorum, so one with an unreachable address does no harm. Remove it and re-add it
  with the right address.
tags: [membership, teaching]
cluster: {members: 1, spares: 1, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: member-add
    member: m2
    url: wrong
  - check: listing
    member: m2
    learner: true
    started: false
    within: 10s
  - check: writes
    accepted: true
    within: 5s
    for: 2s
    why: the cluster keeps serving. Compare grow-wrong-url-voter-bad
  - do: member-remove
    member: m2
  - check: listing
    member: m2
    absent: true
    within: 10s
  - check: members
    voters: 1
    learners: 0
    listed: 1
    healthy: 1
    within: 10s
end: {voters: 1}
expect:
  - outage < 1s
