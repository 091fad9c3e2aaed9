# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: half-rotated-pair-bad
title: 'Members don''t start again: "private key does not match public key"'
why: >
  A renewal replaced the key but not the certificate, on every host. The running members were fine, then two
  of them were restarted. This drill must fail: half-rotated-pair shows the check before the restart.
tags: [security, damage]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - break: certificate
    member: m1, m2, m3
    pair: server
    how: half-rotated
    as: half
  - check: health
    member: m1, m2, m3
    path: readyz
    for: 1s
  - do: stop
    member: m1, m2
  - do: start
    member: m1, m2
  - check: process
    member: m1, m2
    running: false
    log: private key does not match public key
    within: 10s
    why: etcd notices only once it has a quorum. If all were restarted, the last one might keep waiting for that
  - check: writes
    accepted: true
    why: "the damage: m3 runs alone"
end: {skip: "the drill ends with the damage"}
