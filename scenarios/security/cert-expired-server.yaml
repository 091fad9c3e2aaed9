# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: cert-expired-server
title: A member is ready, but new clients can't connect
why: >
  Its server certificate has expired. Connected clients keep working, new ones get "context deadline exceeded", and
  /readyz still returns 200 because the health port uses plain HTTP. Monitor the member with a real TLS connection and
  renew the certificate.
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
    pair: server
    how: expired
    as: expired
  - check: health
    member: m3
    path: readyz
    for: 1s
  - check: handshake
    member: m3
    refused: true
    says: certificate has expired
    why: the client refuses the certificate
  - do: etcdctl
    args: [get, color]
    through: m3
    timeout: 2s
    refused: deadline exceeded
    why: the message does not mention the certificate
  - do: restart
    member: m3
  - check: health
    member: m3
    path: readyz
    within: 10s
    for: 1s
    why: the health port still reports that m3 is ready
  - check: writes
    refused: true
    through: m3
  - check: writes
    accepted: true
    through: m1, m2
    within: 5s
  - do: renew
    member: m3
    pair: server
  - check: writes
    accepted: true
    through: m3
    within: 10s
    why: no second restart is needed
  - heal: expired
  - check: members
    healthy: 3
    equal: hash
    within: 10s
expect:
  - outage.expired < 3s
