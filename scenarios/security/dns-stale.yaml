# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: dns-stale
title: The cluster started with an outdated DNS record
why: >
  An outdated port in an SRV record gives you a three-member cluster with only two members running, which can't afford
  to lose another. An outdated address is harder to spot: all three are healthy, because the member connects to the
  others itself. Compare the listed members with the healthy ones, and read the logs.
tags: [security, membership]
cluster: {members: 3, discovery: dns, heartbeat: 50ms, election: 500ms}
steps:
  - break: wipe
    member: m1, m2, m3
    as: first
  - break: dns
    record: server-srv
    change: stale
    member: m3
    as: port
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
    listed: 3
    voters: 3
    within: 20s
  - check: writes
    accepted: true
    through: m1, m2
    within: 5s
  - heal: port
  - break: wipe
    member: m1, m2
    as: second
    why: m3 stopped before it had any data
  - break: dns
    record: address
    change: stale
    member: m3
    as: address
  - do: start
    member: m1, m2, m3
    state: new
    empty: true
  - check: process
    member: m3
    running: true
    log: found-cluster.*m3=https
    within: 20s
    why: m3 finds itself, although the address is wrong
  - check: members
    healthy: 3
    voters: 3
    listed: 3
    equal: hash
    within: 20s
    why: the usual checks report no problem
  - check: process
    member: m1
    log: prober detected unhealthy status.*lab\.test:[0-9]+.*host unreachable
    within: 40s # etcd logs about a peer that was healthy only every 30 s
  - heal: address
  - break: wipe
    member: m1, m2, m3
    as: third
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
