# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: restore-with-learner
title: Does a learner get a vote after a restore?
why: >
  With `etcdutl` it does: every listed member becomes a voting member. etcdrill leaves learners out of a restore,
  because the snapshot shows which members they are. Re-add them afterwards.
tags: [recovery]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, spares: 1, heartbeat: 50ms, election: 500ms, flags: {strict-reconfig-check: "false"}}
steps:
  - do: put
    key: color
    value: blue
  - do: member-add
    member: m4
    within: 60s
  - check: members
    voters: 3
    learners: 1
    within: 15s
  - do: snapshot
    member: m1
    file: saved/first.db
  - break: crash
    member: m1, m2, m3, m4
    as: down
  - do: restore
    from: m1
    file: saved/first.db
    force: true
    within: 90s
  - check: members
    healthy: 3
    voters: 3
    learners: 0
    listed: 3
    cluster: other
    equal: hash
    within: 15s
    why: three members, not four
  - do: member-add
    member: m4
    within: 60s
  - check: members
    voters: 3
    learners: 1
    healthy: 4
    equal: hash
    within: 30s
  - check: listing
    member: m4
    learner: "true"
    within: 10s
  - do: snapshot-save
    why: a learner does not report its hash, but that is no reason to refuse a snapshot
end: {voters: 3, learners: 1}
