# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: cert-expired-peer
title: A member lost its peers after a restart
why: >
  Its peer certificate had expired long ago, but TLS checks certificates only for new connections, so the member
  stayed ready until it restarted. Put a new certificate in place: etcd reads it without another restart. Monitor the
  files, not just the health checks.
tags: [security, teaching]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
# No watches: a member that gets SIGTERM waits 5 seconds and more for open ones.
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32, watch: false}
steps:
  - do: put
    key: color
    value: blue
  - do: move-leader
    to: m1
  - break: certificate
    member: m3
    pair: peer
    how: expired
    as: expired
  - check: health
    member: m3
    path: readyz
    for: 2s
    why: open connections stay open
  - check: members
    healthy: 3
  - check: certificate
    member: m3
    finds: has expired
    why: the file shows what the health check does not
  - do: restart
    member: m3
  - check: health
    member: m3
    path: livez
    within: 10s
    why: the process runs
  - check: health
    member: m3
    path: readyz
    status: 503
    within: 10s
    for: 1s
    why: but it can't reach any other member
  - check: process
    member: m3
    log: rejected connection on peer endpoint
    within: 10s
  - check: process
    member: m1
    log: certificate has expired
    within: 10s
    why: the other members' logs show the reason
  - check: writes
    accepted: true
    through: m1, m2
    within: 5s
  - do: renew
    member: m3
    pair: peer
  - check: health
    member: m3
    path: readyz
    within: 20s
    why: no second restart is needed
  - heal: expired
  - check: members
    healthy: 3
    equal: hash
    within: 10s
expect:
  - outage.expired < 3s
