# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: dns-both-families
title: "\"cluster ID mismatch\" after bootstrapping from DNS"
why: >
  Each member has two SRV records, one with and one without -ssl, so every member counts the other members twice and
  itself once. Each then computes a different cluster ID, and none has a quorum. Publish only one kind of record.
tags: [security]
cluster: {members: 3, discovery: dns, heartbeat: 50ms, election: 500ms}
steps:
  - break: wipe
    member: m1, m2, m3
    as: first
  - break: dns
    record: server-srv
    change: both-families
    as: both
  - do: start
    member: m1, m2, m3
    state: new
    empty: true
  - check: process
    member: m1, m2, m3
    running: true
    log: cluster ID mismatch
    within: 20s
  - check: health
    member: m1
    path: readyz
    status: 503
    within: 10s
    for: 2s
  - heal: both
  - break: wipe
    member: m1, m2, m3
    as: second
  - do: start
    member: m1, m2, m3
    state: new
    empty: true
  - check: members
    healthy: 3
    voters: 3
    listed: 3
    equal: hash
    within: 20s
