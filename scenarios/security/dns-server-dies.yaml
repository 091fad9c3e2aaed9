# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: dns-server-dies
title: "The DNS server is down: does etcd keep running?"
why: >
  Connected members stay connected. A member that restarts cannot resolve the others and stays isolated until DNS is
  back. A new cluster cannot start at all.
tags: [security]
cluster: {members: 3, discovery: dns, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: move-leader
    to: m1
  - break: dns
    server: down
    as: dark
  - check: writes
    accepted: true
    within: 5s
    for: 2s
  - check: members
    healthy: 3
    within: 5s
  - do: etcdctl
    args: [--discovery-srv=lab.test, --discovery-srv-name=c1, get, color]
    refused: timeout
  - do: restart
    member: m3
  - check: health
    member: m3
    path: readyz
    status: 503
    within: 10s
    for: 2s
    why: the process is running, but isolated
  - check: writes
    accepted: true
    through: m1, m2
    within: 5s
  - heal: dark
  - check: members
    healthy: 3
    voters: 3
    equal: hash
    within: 20s
    why: the members reconnect on their own
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
  - break: wipe
    member: m1, m2, m3
    as: first
  - break: dns
    server: down
    as: again
  - do: start
    member: m1, m2, m3
    state: new
    empty: true
  - check: process
    member: m1, m2, m3
    running: false
    exit: exit 1
    log: discovery failed.*lookup m[1-3]\.lab\.test.*timeout
    within: 60s
  - heal: again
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
