# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: restore-without-bump
title: Keep watches working after a restore
why: >
  etcdrill bumps the revisions above any that the old cluster used, and marks the older ones as compacted. A watch
  that resumes from an old revision gets an error, so its client re-reads all the data. Compare
  restore-without-bump-bad.
tags: [recovery, watch]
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
  - do: restore
    from: m1
    file: saved/first.db
    force: true
    within: 60s
  - do: watch
    name: old
    key: color
    from-revision: 18
  - check: watch
    name: old
    ends: compacted
    within: 10s
  - check: revision
    at-least: 1000000000
