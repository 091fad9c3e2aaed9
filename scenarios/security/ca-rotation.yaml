# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: ca-rotation
title: Replace the CA without an outage
why: >
  First make all members and clients trust both CAs, then renew all certificates, and only then remove the old CA.
  Members only read the trusted CAs at startup, so every change to that file needs a rolling restart. New certificates
  need no restart.
tags: [security, teaching]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
# No watches: a member that gets SIGTERM waits 5 seconds and more for open ones.
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32, watch: false}
steps:
  - do: put
    key: color
    value: blue
  - do: trust
    member: all
    ca: both
    clients: true
    why: "round 1: members and clients trust the old and the new CA"
  - check: handshake
    member: all
    with: new
    refused: true
    says: unknown certificate authority
    for: 1s
    why: the file has changed, but it has no effect before the restart
  - do: restart
    member: all
    rolling: true
    within: 60s
  - check: handshake
    member: all
    with: new
    accepted: true
  - check: handshake
    member: all
    port: peer
    with: new
    accepted: true
  - do: renew
    member: all
    by: new
    clients: true
    why: "round 2: new certificates, without a restart"
  - check: handshake
    member: all
    shows: new
    accepted: true
    why: new connections get the new certificate
  - check: handshake
    member: all
    port: peer
    shows: new
    accepted: true
  - do: trust
    member: all
    ca: new
    clients: true
    why: "round 3: remove the old CA"
  - check: handshake
    member: all
    with: old
    accepted: true
    why: the file has changed, but it has no effect before the restart
  - do: restart
    member: all
    rolling: true
    within: 60s
  - check: handshake
    member: all
    with: old
    refused: true
    says: unknown certificate authority
  - check: handshake
    member: all
    port: peer
    with: old
    refused: true
    says: unknown certificate authority
  - check: certificate
    member: all
    left: 720h
  - check: writes
    accepted: true
    through: all
    within: 10s
  - check: members
    healthy: 3
    equal: hash
    within: 10s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
expect:
  - outage < 3s
