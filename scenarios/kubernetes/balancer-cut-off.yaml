# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: balancer-cut-off
title: "haproxy is up and its port is open: why does no API call get through?"
why: >
  The balancer can't reach the API servers. A process or port check sees nothing wrong. Here keepalived checks whether
  the balancer can reach an API server, and moves the address to the other balancer, which can.
tags: [kubernetes, balancer]
cluster: {members: 3, kubernetes: {control-planes: 2, balancer: haproxy, virtual-ip: "${var:VIRTUAL_IP:-auto}"}}
load: {api: true, clients: 2, rate: 20/s, min-rate: 2/s, warmup: 2s, probe: 100ms}
steps:
  - check: virtual-ip
    holder: lb1
  - break: cut
    shape: one-way
    from: lb1
    to: m1, m2
    as: no-servers
  - check: process
    member: lb1
    process: haproxy
    running: true
  - check: api
    refused: true
    through: lb1
    within: 10s
  - check: virtual-ip
    holder: lb2
    within: 10s
  - check: api
    within: 5s
    for: 1s
  - heal: no-servers
  - check: virtual-ip
    holder: lb1
    within: 20s
expect:
  - outage < 12s
  - lost == 0
