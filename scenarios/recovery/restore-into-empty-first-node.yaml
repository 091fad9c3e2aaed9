# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: restore-into-empty-first-node
title: Why does etcdrill refuse to start an empty member?
why: >
  A member without data that starts with cluster state `new` creates an empty cluster: see
  restore-into-empty-first-node-bad. Restore a snapshot instead. etcdrill checks the cluster ID, the revision and the
  hash on every host before it starts the members.
tags: [recovery, self-test]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: snapshot
    member: m1
    file: saved/first.db
  - break: wipe
    member: all
    permanent: true
    as: loss
  - do: start
    member: m1
    state: new
    refused: it would begin with nothing
  - do: restore
    from: m1
    file: saved/first.db
    within: 60s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
  - check: members
    healthy: 3
    voters: 3
    equal: hash
    within: 15s
