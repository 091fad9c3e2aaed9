# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: half-rotated-pair
title: New connections fail with "internal error"
why: >
  A certificate renewal was interrupted: the key is new, but the certificate is old. The member keeps running, but it
  would fail to restart. Check the files before you restart anything, and finish the renewal first.
tags: [security]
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
    how: half-rotated
    as: half
  - check: health
    member: m3
    path: readyz
    for: 1s
    why: m3 keeps running
  - check: handshake
    member: m3
    refused: true
    says: internal error
  - do: etcdctl
    args: [get, color]
    through: m3
    timeout: 2s
    refused: deadline exceeded
  - check: certificate
    member: m3
    pair: server
    finds: private key does not match public key
    why: "the check before a restart. It says: don't restart, finish the renewal"
  - check: certificate
    member: m1, m2
  - do: renew
    member: m3
    pair: server
  - check: certificate
    member: m3
  - do: restart
    member: m3
    rolling: true
    why: the restart is safe now
  - heal: half
  - check: writes
    accepted: true
    through: all
    within: 5s
  - check: members
    healthy: 3
    equal: hash
    within: 10s
expect:
  - outage.half < 3s
