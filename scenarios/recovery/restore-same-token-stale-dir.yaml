# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: restore-same-token-stale-dir
title: Why does a restore need a new cluster token?
why: >
  With the old token a member that still has old data could join the restored cluster. etcdrill refuses a token that
  was used before. With a new token the cluster has another ID, so old members cannot join: re-add them with empty
  directories.
tags: [recovery]
cluster: {members: 3, heartbeat: 50ms, election: 500ms, flags: {initial-cluster-token: used-before}}
steps:
  - do: seed
    count: 5
    size: 64
  - do: snapshot
    member: m1
    file: saved/first.db
  - break: crash
    member: all
    as: down
  - do: restore
    from: m1
    file: saved/first.db
    force: true
    token: used-before
    refused: was used before
    within: 30s
  - do: restore
    from: m1
    file: saved/first.db
    force: true
    hosts: [m1, m2]
    within: 60s
    why: m3 is fenced, and its old data is kept aside
  - check: members
    healthy: 2
    voters: 2
    equal: hash
    cluster: other
    within: 15s
  - check: process
    member: m3
    running: "false"
  - do: member-add
    member: m3
    learner: true
    within: 30s
    why: m3 returns as a new member without its old data
  - do: member-promote
    member: m3
    within: 30s
  - check: members
    healthy: 3
    voters: 3
    equal: hash
    within: 15s
