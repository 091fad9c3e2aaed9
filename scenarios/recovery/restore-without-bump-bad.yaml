# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: restore-without-bump-bad
title: A watch gets no events after a restore
why: >
  The restore rewound the revisions, so a client that resumes its watch from a newer revision gets neither an event
  nor an error. Every Kubernetes controller is such a client. This drill must fail: restore-without-bump shows the
  right way.
tags: [damage, recovery, watch]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: snapshot
    member: m1
    file: saved/first.db
  - do: seed
    count: 2000
    size: 32
    prefix: later/
  - break: crash
    member: all
    as: down
  - do: restore-alone
    member: m1, m2, m3
    from: m1
    file: saved/first.db
    token: a-new-one
    start: true
    why: without a revision bump and without marking old revisions as compacted
  - check: writes
    accepted: true
    within: 10s
  - do: watch
    name: old
    key: color
    from-revision: 18
    why: the revision that the client had reached before
  - do: put
    key: color
    value: green
  - check: watch
    name: old
    events: 1
    within: 5s
    why: "the damage: the write was acknowledged, but the watch gets neither an event nor an error"
end: {skip: "the drill ends with the damage"}
