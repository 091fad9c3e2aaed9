# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: member-suspended-under-api
title: "A control plane node needs a disk repair: can its API server stay up?"
why: >
  Yes. `suspend` stops the etcd member and keeps its data, and a gateway forwards that host's API server to the other
  members. Two of three members are the bare minimum for a quorum, so a second one can't be suspended. `unsuspend`
  starts the member again, and waits until it has caught up on everything written in the meantime.
tags: [kubernetes, membership]
cluster: {members: 3, kubernetes: {control-planes: 3}}
load: {api: true, clients: 2, rate: 20/s, probe: 50ms}
steps:
  - do: suspend
    member: leader
    within: 1m
  - check: members
    voters: 3
    healthy: 2
    within: 10s
  - check: api
    accepted: true
    through: m1, m2, m3
    within: 10s
  - do: suspend
    member: follower
    refused: would lose quorum
  - do: unsuspend
    within: 1m
  - check: members
    voters: 3
    healthy: 3
    equal: hash
    within: 10s
  - check: process
    member: m1, m2, m3
    process: kube-apiserver
    starts: 1
expect:
  - lost == 0
  - outage < 5s
