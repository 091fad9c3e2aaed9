# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: dns-wrong
title: "A typo in a DNS record: the cluster starts too small"
why: >
  A record that points to an unknown host is skipped, so the cluster starts without this member. If a name resolves to
  another member's address, both of them refuse to start and log the reason. Clients lose only one of their endpoints.
tags: [security, membership]
cluster: {members: 3, discovery: dns, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - break: dns
    record: client-srv
    change: wrong
    member: m3
    as: door
  - do: etcdctl
    args: [--discovery-srv=lab.test, --discovery-srv-name=c1, get, color]
    says: blue
    why: two endpoints are left
  - break: dns
    record: client-srv
    change: wrong
    member: m1, m2
    as: doors
  - do: etcdctl
    args: [--discovery-srv=lab.test, --discovery-srv-name=c1, get, color]
    refused: typo-m
  - heal: doors
  - heal: door
  - break: wipe
    member: m1, m2, m3
    as: first
  - break: dns
    record: server-srv
    change: wrong
    member: m3
    as: typo
  - do: start
    member: m1, m2, m3
    state: new
    empty: true
  - check: process
    member: m3
    running: false
    exit: exit 1
    log: discovery failed.*cannot find local etcd member
    within: 20s
  - check: members
    healthy: 2
    listed: 2
    within: 20s
    why: a two-member cluster
  - heal: typo
  - break: wipe
    member: m1, m2
    as: second
    why: m3 stopped before it had any data
  - break: dns
    record: address
    change: wrong
    member: m3
    as: swapped
    why: m3's name resolves to m1's address
  - do: start
    member: m1, m2, m3
    state: new
    empty: true
  - check: process
    member: m1, m3
    running: false
    exit: exit 1
    log: discovery failed.*missing from --initial-advertise-peer-urls
    within: 20s
  - check: health
    member: m2
    path: readyz
    status: 503
    within: 10s
    why: one of three is not a majority
  - heal: swapped
  - break: wipe
    member: m2
    as: third
    why: only m2 has data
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
