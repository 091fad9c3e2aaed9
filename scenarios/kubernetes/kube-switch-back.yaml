# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: kube-switch-back
title: "The API servers use an external etcd: move it into the control plane"
why: >
  API servers that list the members directly have to be restarted with the new addresses. etcdrill restarts them one
  at a time while both the old and the new members are serving, so clients of the load balancer barely notice.
tags: [kubernetes, switch, balancer]
cluster: {members: 3, spares: 3, kubernetes: {control-planes: 3, balancer: haproxy}}
load: {api: true, clients: 2, rate: 20/s, probe: 50ms}
steps:
  - do: switch
    to: [m4, m5, m6]
    direct: true
    within: 5m
    why: the API servers point to m4, m5 and m6
  - check: process
    member: m1, m2, m3
    process: kube-apiserver
    starts: 2
  - do: api-put
    name: color
    value: blue
  - do: switch
    to: [m1, m2, m3]
    within: 5m
  - check: process
    member: m1, m2, m3
    process: kube-apiserver
    starts: 3
  - check: api-value
    name: color
    is: blue
    through: m1, m2, m3
expect:
  - outage < 10s
