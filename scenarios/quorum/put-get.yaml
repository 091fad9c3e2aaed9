# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: put-get
title: Write one value and read it through every member
why: >
  A client may use any member. Followers forward writes to the leader and check with it before they answer a read. So
  all members return the same value at the same revision.
tags: [quorum, teaching]
cluster: {members: 3, heartbeat: 10ms, election: 100ms}
steps:
  - do: put
    key: color
    value: blue
    through: all
    why: "one write through each member: three revisions of one key"
  - do: get
    key: color
    through: all
    why: the journal has the value, revision and term of each answer
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
  - check: value
    key: color
    is: blue
    through: all
    serializable: true
    within: 2s
    why: a serializable read does not ask the leader, so it may be a moment behind
  - check: revision
    equal: true
    within: 2s
  - check: leader
    exists: true
    why: a majority follows one leader in one term
  - check: members
    healthy: 3
    voters: 3
    equal: hash
    within: 10s
    why: equal hashes mean equal data
