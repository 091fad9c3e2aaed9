# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: overload
title: Many clients send as many requests as they can
why: >
  500 clients each send a new write as soon as the last one is answered. Latency grows, but there should be no errors.
  The cluster must keep its leader and recover once the clients are gone. Try other workloads with --set: KIND=hot-key
  makes all clients update one key, so most of them have to retry. With KIND=watchers, etcd sends every write to every
  client. SIZE=512KiB fills the log, the disk and the network.
tags: [overload]
cluster: {members: 3}
load: {clients: 4, rate: 50/s, min-rate: 10/s, keys: 32, timeout: 5s}
steps:
  - break: overload
    kind: ${var:KIND:-puts}
    clients: ${var:CLIENTS:-500}
    size: ${var:SIZE:-256}
    as: crowd
    within: 30s
  - check: writes
    accepted: true
    within: 10s
    for: 2s
  - check: leader
    same: true
  - heal: crowd
    within: 60s
  - check: writes
    accepted: true
    through: all
    within: 5s
  - check: members
    healthy: 3
    equal: hash
    within: 15s
expect:
  - outage.crowd < 5s
