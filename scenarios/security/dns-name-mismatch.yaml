# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: dns-name-mismatch
title: The DNS record and the certificate use different names
why: >
  The SRV record uses a different hostname than the certificate does. The other members refuse to connect to this
  member, but it connects to them, so the cluster is healthy and only the logs show the problem. A wrong
  `discovery-srv-name` is worse: the member finds no cluster and stops.
tags: [security]
cluster: {members: 3, discovery: dns, heartbeat: 50ms, election: 500ms}
steps:
  - break: wipe
    member: m1, m2, m3
    as: first
  - break: dns
    record: server-srv
    change: other-name
    member: m3
    as: alias
  - do: start
    member: m1, m2, m3
    state: new
    empty: true
  - check: process
    member: m1
    log: certificate is valid for .*, not other-m3\.lab\.test
    within: 20s
  - check: process
    member: m3
    log: rejected connection on peer endpoint.*bad certificate
    within: 20s
  - check: members
    healthy: 3
    voters: 3
    listed: 3
    within: 20s
    why: m3 is a member despite the errors
  - heal: alias
  - break: wipe
    member: m1, m2, m3
    as: second
  - do: reconfigure
    member: m3
    set: {discovery-srv-name: c2}
    restart: false
  - do: start
    member: m1, m2, m3
    state: new
    empty: true
  - check: process
    member: m3
    running: false
    exit: exit 1
    log: discovery failed.*_etcd-server-ssl-c2._tcp.*no such host
    within: 20s
  - do: reconfigure
    member: m3
    set: {discovery-srv-name: c1}
    restart: false
  - do: start
    member: m3
    why: m1 and m2 have formed the right cluster and wait for m3
  - check: members
    healthy: 3
    voters: 3
    listed: 3
    equal: hash
    within: 20s
