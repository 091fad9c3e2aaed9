# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: dns-missing
title: One of three members is missing after the first start
why: >
  Its SRV record or its address was missing from DNS. The other two members form a healthy cluster without it, which
  can't afford to lose a member. Adding the record isn't enough to fix this, because the third member now looks for a
  different cluster: wipe all members and start over.
tags: [security, membership]
cluster: {members: 3, discovery: dns, heartbeat: 50ms, election: 500ms}
steps:
  - break: wipe
    member: m1, m2, m3
    as: first
    why: an empty cluster, to bootstrap again
  - break: dns
    record: server-srv
    change: missing
    member: m3
    as: service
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
  - check: writes
    accepted: true
    through: m1, m2
    within: 5s
    why: clients notice nothing
  - heal: service
  - do: start
    member: m3
  - check: process
    member: m3
    running: true
    log: cluster ID mismatch
    within: 20s
    why: m3 finds three records and computes a different cluster ID from m1 and m2
  - check: members
    healthy: 2
    listed: 2
    within: 10s
  - break: wipe
    member: m1, m2, m3
    as: second
  - break: dns
    record: address
    change: missing
    member: m3
    as: address
  - do: start
    member: m1, m2, m3
    state: new
    empty: true
  - check: process
    member: m3
    running: false
    exit: exit 1
    log: discovery failed.*lookup m3\.lab\.test.*no such host
    within: 20s
  - check: process
    member: m1
    log: get cluster for etcd-server-ssl SRV.*"found-cluster":\["m1=https://m1\.lab\.test:[0-9]+","0=https://m2\.lab\.test:[0-9]+"\]
    within: 20s
    why: etcd skips the record that has no address
  - check: members
    healthy: 2
    listed: 2
    within: 20s
  - heal: address
  - break: wipe
    member: m1, m2
    as: third
    why: m3 stopped before it had any data
  - do: start
    member: m1, m2, m3
    state: new
    empty: true
    why: a fresh bootstrap with complete records
  - check: members
    healthy: 3
    voters: 3
    listed: 3
    equal: hash
    within: 20s
  - check: writes
    accepted: true
    within: 5s
