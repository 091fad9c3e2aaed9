# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: peer-auto-tls
title: Is auto-tls safe between members?
why: >
  No: connections are encrypted, but no member checks who signed a certificate. Any host that can reach the peer port
  gets the member list and can read all writes from the leader's stream. Use certificates from your own CA.
tags: [security, teaching]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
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
  - check: wiretap
    member: leader
    with: none
    refused: true
  - do: reconfigure
    member: all
    set:
      peer-transport-security/auto-tls: true
      peer-transport-security/cert-file: ""
      peer-transport-security/key-file: ""
      peer-transport-security/trusted-ca-file: ""
      peer-transport-security/client-cert-auth: ""
    why: all members at once, because members with and without auto-tls don't accept each other
  - check: members
    healthy: 3
    equal: hash
    within: 20s
    why: the cluster works
  - check: handshake
    member: all
    port: peer
    with: plain
    refused: true
    why: connections must be encrypted
  - check: handshake
    member: all
    port: peer
    with: none
    accepted: true
    says: peerURLs
    why: a client without a certificate gets the member list
  - check: handshake
    member: all
    port: peer
    with: foreign
    accepted: true
    says: peerURLs
    why: a self-signed certificate is accepted too
  - check: wiretap
    member: leader
    with: none
    heard: true
    within: 20s
    why: a client without a certificate reads the leader's stream by posing as a follower
  - check: members
    healthy: 3
    equal: hash
    within: 10s
    why: no check reports a problem
  - check: handshake
    member: all
    with: none
    refused: true
    why: client ports still require a certificate
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
