# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: rotate-ca
title: A CA rotation is interrupted, rolled back and repeated
why: >
  `rotate --ca` works in three rounds: all members trust both CAs, all get new certificates, and the old CA is
  removed. It restarts one member at a time and tests its connections before it continues. The ca-rotation drill shows
  the same steps by hand.
tags: [security, certificates, self-test]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
# No watches: a member that gets SIGTERM waits 5 seconds and more for open ones.
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32, watch: false}
steps:
  - do: put
    key: color
    value: blue
  - do: rotate
    within: 2m
    why: certificates from the same CA need no restart
  - check: handshake
    member: all
    shows: old
    accepted: true
  - do: rotate
    ca: true
    cut: 39
    within: 4m
    why: interrupted when all certificates are new and one member no longer trusts the old CA
  - check: handshake
    member: all
    shows: new
    accepted: true
  - check: handshake
    member: all
    port: peer
    with: new
    accepted: true
  - do: rollback
    within: 4m
    why: rolls back member by member
  - check: handshake
    member: all
    shows: old
    accepted: true
  - check: handshake
    member: all
    with: new
    refused: true
  - do: rotate
    ca: true
    within: 5m
  - check: handshake
    member: all
    shows: new
    accepted: true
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
  - do: rotate
    ca: true
    refused: the CA was replaced before
    within: 1m
  - check: certificate
    member: all
    left: 720h
  - check: secrets
    member: all
    why: no key or certificate is left over from the rotation
  - check: writes
    accepted: true
    through: all
    within: 10s
  - check: members
    healthy: 3
    equal: hash
    within: 10s
expect:
  - lost == 0
  - outage < 20s
