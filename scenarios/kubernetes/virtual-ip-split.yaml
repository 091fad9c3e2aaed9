# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: virtual-ip-split
title: Two balancers have the same IP address
why: >
  The second balancer hears nothing from the first one and takes the address too. Both work, so users barely notice.
  But each new connection may reach either of them. Look for a firewall that blocks VRRP, which is IP protocol 112 and
  not TCP. When the messages arrive again, the second balancer releases the address.
tags: [kubernetes, balancer, split-brain]
cluster: {members: 3, kubernetes: {control-planes: 2, balancer: haproxy, virtual-ip: "${var:VIRTUAL_IP:-auto}"}}
load: {api: true, clients: 2, rate: 20/s, min-rate: 2/s, warmup: 2s, probe: 100ms}
steps:
  - check: virtual-ip
    holder: lb1
  - break: cut
    shape: one-way
    from: lb1
    to: lb2
    as: firewall
  - check: virtual-ip
    holder: lb1, lb2
    within: 10s
  - check: api
    within: 5s
    why: open connections may be reset when the second balancer announces the address
  - heal: firewall
  - check: virtual-ip
    holder: lb1
    within: 10s
  - check: api
    within: 5s
expect:
  - outage < 5s
  - lost == 0
