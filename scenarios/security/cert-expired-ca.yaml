# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: cert-expired-ca
title: The CA certificate has expired
why: >
  All certificates become invalid at the same moment, but open connections stay open. New clients cannot connect, and
  each member that restarts is isolated. Members only read the CA file at startup: renew the CA certificate, then
  restart all members together.
tags: [security]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
# No watches: a member that gets SIGTERM waits 5 seconds and more for open ones.
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32, watch: false}
steps:
  - do: put
    key: color
    value: blue
  - do: renew
    member: all
    pair: ca
    lasts: 15s
    why: the same key, so that all certificates stay valid, but the CA certificate expires after 15 seconds
  - do: restart
    member: all
    rolling: true
  - do: move-leader
    to: m1
  - check: handshake
    member: m1, m2, m3
    refused: true
    says: expired certificate
    within: 25s
    why: members refuse all clients
  - check: handshake
    member: m1, m2, m3
    port: peer
    refused: true
    says: expired certificate
    why: members refuse each other
  - check: health
    member: m1, m2, m3
    path: readyz
    for: 2s
    why: all members are still ready, because their connections are open
  - do: etcdctl
    args: [get, color]
    through: m1
    timeout: 2s
    refused: deadline exceeded
  - do: restart
    member: m3
  - check: health
    member: m3
    path: readyz
    status: 503
    within: 10s
  - check: health
    member: m1, m2
    path: readyz
    for: 1s
    why: two of three members still have a quorum
  - do: restart
    member: m2
  - check: health
    member: m1
    path: readyz
    status: 503
    within: 20s
    why: no two members can connect
  - do: renew
    member: m1, m2, m3
    pair: ca
    why: valid for a year again
  - check: handshake
    member: m1
    refused: true
    says: expired certificate
    for: 1s
    why: the new file has no effect before a restart
  - do: restart
    member: m1, m2, m3
  - check: members
    healthy: 3
    equal: hash
    within: 20s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
