# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: api-behind-balancer
title: "An API server dies: do users notice?"
why: >
  Behind a load balancer, hardly at all. The balancer immediately sends new connections to the other API server. Only
  in-flight requests go unanswered. Each API server also works on its own.
tags: [kubernetes, balancer]
cluster: {members: 3, kubernetes: {control-planes: 2, balancer: haproxy}}
load: {api: true, clients: 2, rate: 20/s, min-rate: 2/s, warmup: 2s, probe: 50ms}
steps:
  - do: api-put
    name: color
    value: blue
  - break: crash
    member: m1
    process: kube-apiserver
    as: first
  - check: api
    within: 5s
    for: 2s
    why: without `through`, the check uses the balancer, as users do
  - check: health
    member: lb1
    process: haproxy
    says: "[-]m1 failed"
    within: 10s
  - do: api-put
    name: color
    value: green
    through: m2
  - heal: first
  - check: api
    through: m1
    within: 20s
  - check: health
    member: lb1
    process: haproxy
    says: "[+]m1 ok"
    within: 10s
  - break: crash
    member: m2
    process: kube-apiserver
    as: second
  - check: api
    within: 5s
    for: 2s
  - check: api-value
    name: color
    is: green
    through: m1
  - heal: second
expect:
  - outage < 5s
  - lost == 0
