# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: cert-expired-client
title: One client only gets "context deadline exceeded"
why: >
  Its certificate has expired. The client reports a timeout, as if the network were broken, and only the member's log
  names the reason. Renew this client's certificate; other clients are not affected.
tags: [security]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
    through: m2
  - break: certificate
    member: m2
    pair: client
    how: expired
    as: expired
    why: the client certificate that the tools on this host use
  - do: etcdctl
    args: [get, color]
    through: m2
    timeout: 2s
    refused: deadline exceeded
  - check: handshake
    member: m2
    with: host
    refused: true
    says: expired certificate
    why: the member's response in the TLS handshake
  - check: process
    member: m2
    log: rejected connection on client endpoint.*certificate has expired
    within: 5s
    why: the reason is in the member's log
  - check: certificate
    member: m2
    finds: has expired
  - do: etcdctl
    args: [get, color]
    says: blue
    through: m1, m3
    why: other hosts have their own certificates
  - check: writes
    accepted: true
    through: all
    within: 10s
  - do: renew
    member: m2
    pair: client
  - do: etcdctl
    args: [get, color]
    says: blue
    through: m2
  - heal: expired
  - check: certificate
    member: all
    left: 720h
expect:
  - outage.expired < 3s
