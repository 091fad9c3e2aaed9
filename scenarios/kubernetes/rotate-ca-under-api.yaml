# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: rotate-ca-under-api
title: Replace the etcd CA while Kubernetes is in use
why: >
  API servers are etcd clients with their own certificates. They have to trust the new CA before a member presents a
  certificate from it, and they only read their CAs at startup. So `rotate` restarts them one at a time, between the
  members' first and second round. Without that, all of them lose access to etcd at the end.
tags: [kubernetes, security]
cluster: {members: 3, kubernetes: {control-planes: 3, balancer: haproxy}}
load: {api: true, clients: 2, rate: 20/s, probe: 50ms}
steps:
  - do: rotate
    within: 2m
    why: new certificates from the same CA, which need no restart
  - check: process
    member: m1, m2, m3
    process: kube-apiserver
    starts: 1
  - do: rotate
    ca: true
    within: 5m
  - check: process
    member: m1, m2, m3
    process: kube-apiserver
    starts: 2
  - do: rolling-restart
    within: 3m
    why: every API server has to reconnect
  - check: api
    accepted: true
    through: m1, m2, m3
    within: 10s
expect:
  - outage < 10s
