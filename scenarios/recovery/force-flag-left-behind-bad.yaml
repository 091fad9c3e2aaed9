# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: force-flag-left-behind-bad
title: Members disappear whenever one member restarts
why: >
  `--force-new-cluster` was used to recover the cluster and then left in the configuration. On every restart the
  member removes all other members again. This drill must fail: force-flag-left-behind shows the right way.
tags: [damage, recovery]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - break: wipe
    member: m2, m3
    permanent: true
    as: loss
  - do: reconfigure
    member: m1
    set: {force-new-cluster: "true"}
    within: 30s
  - check: members
    voters: 1
    healthy: 1
    within: 15s
    why: m1 is serving on its own
  - do: member-add
    member: m2
    learner: true
    within: 60s
  - do: member-promote
    member: m2
    within: 60s
  - check: members
    voters: 2
    healthy: 2
    within: 10s
    why: the cluster has grown again
  - do: restart
    member: m1
    within: 30s
    why: weeks later
  - check: writes
    accepted: true
    through: m1
    within: 15s
  - check: members
    voters: 2
    within: 5s
    why: "the damage: m2 is no longer a member"
end: {skip: "the drill ends with the damage"}
