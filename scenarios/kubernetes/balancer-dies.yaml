# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: balancer-dies
title: The Kubernetes API is unreachable, but all API servers are healthy
why: >
  A single balancer is a single point of failure. If it dies, nobody can reach the API, and kubelets can't report node
  status. The API servers and etcd are fine: talk to one of them directly until the balancer is back. virtual-ip-moves
  shows a second balancer that takes over.
tags: [kubernetes, balancer]
cluster: {members: 3, kubernetes: {control-planes: 2, balancer: haproxy}}
load: {api: true, clients: 2, rate: 20/s, min-rate: 2/s, warmup: 2s, probe: 50ms}
steps:
  - do: api-put
    name: color
    value: blue
  - break: crash
    member: lb1
    as: balancer
  - check: api
    refused: true
  - check: quorum
  - check: api
    through: m1, m2
    why: everything works if you bypass the balancer
  - heal: balancer
  - check: api
    within: 5s
  - check: api-value
    name: color
    is: blue
expect:
  - lost == 0
