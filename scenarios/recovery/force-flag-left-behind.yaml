# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: force-flag-left-behind
title: Recover from one member and remove the force flag
why: >
  `--force-new-cluster` takes effect on every start, so it must not stay in the configuration. etcdrill removes the
  flag, restarts the member without it and verifies both. An even safer way is to force only a copy of the data: see
  survivor-quarantine.
tags: [recovery]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - break: wipe
    member: m2, m3
    permanent: true
    as: loss
  - do: force-new-cluster
    member: m1
    within: 60s
  - do: member-add
    member: m2
    learner: true
    within: 60s
  - do: member-promote
    member: m2
    within: 60s
  - do: restart
    member: m1
    ready: true
    within: 30s
  - check: members
    voters: 2
    healthy: 2
    equal: hash
    within: 15s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
end: {voters: 2}
