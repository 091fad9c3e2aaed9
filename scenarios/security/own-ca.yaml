# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: own-ca
title: Which certificates does etcd accept?
why: >
  etcd refuses clients without TLS, without a certificate, or with one that has expired, is from another CA or is for
  servers only. But with one CA for everything, a client certificate is also accepted on the peer port, where it can
  read all writes regardless of users and roles. Use a separate CA for peers to prevent that.
tags: [security, teaching]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - check: certificate
    member: all
    left: 720h
    why: the key and certificate match and are issued for the host
  - check: handshake
    member: all
    with: lab
    accepted: true
  - check: handshake
    member: all
    with: plain
    refused: true
  - check: handshake
    member: all
    with: none
    refused: true
    says: certificate required
  - check: handshake
    member: all
    with: foreign
    refused: true
    says: unknown certificate authority
  - check: handshake
    member: all
    with: expired
    refused: true
    says: expired certificate
  - check: handshake
    member: all
    with: server
    refused: true
    says: bad certificate
    why: from the right CA, but for another purpose
  - check: handshake
    member: all
    port: peer
    with: plain
    refused: true
  - check: handshake
    member: all
    port: peer
    with: none
    refused: true
    says: certificate required
  - check: handshake
    member: all
    port: peer
    with: foreign
    refused: true
    says: unknown certificate authority
  - check: handshake
    member: all
    port: peer
    with: expired
    refused: true
    says: expired certificate
  - check: handshake
    member: all
    port: peer
    with: lab
    accepted: true
    says: peerURLs
    why: a client certificate is enough to get the member list from the peer port
  - check: wiretap
    member: leader
    with: foreign
    refused: true
  - check: wiretap
    member: leader
    with: lab
    heard: true
    within: 20s
    why: it can even read the leader's stream by posing as a follower
  - check: secrets
    member: all
    why: only the owner can read a key, and every host has its own
expect:
  - outage < 3s
