# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: virtual-ip-moves
title: "The active balancer dies: how long is the API down?"
why: >
  Two balancers share a virtual IP, which keepalived moves between them. It checks the balancer once a second, and
  detects a dead host when it goes silent. When the first balancer returns, it takes the address back, which drops the
  connections once more.
tags: [kubernetes, balancer]
cluster: {members: 3, kubernetes: {control-planes: 2, balancer: haproxy, virtual-ip: "${var:VIRTUAL_IP:-auto}"}}
load: {api: true, clients: 2, rate: 20/s, min-rate: 2/s, warmup: 2s, probe: 100ms}
steps:
  - check: virtual-ip
    holder: lb1
  - break: crash
    member: lb1
    as: program
  - check: virtual-ip
    holder: lb2
    within: 10s
  - check: api
    within: 5s
  - heal: program
  - check: virtual-ip
    holder: lb1
    within: 10s
  - break: power-off
    member: lb1
    as: host
  - check: virtual-ip
    holder: lb2
    within: 10s
  - check: api
    within: 5s
  - heal: host
  - check: virtual-ip
    holder: lb1
    within: 20s
  - check: api
    within: 5s
expect:
  - outage.program < 5s
  - outage.host < 5s
  - lost == 0
