# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: rejoin-no-disruption
title: Does a returning member disrupt the leader?
why: >
  A follower that is cut off tries to start elections. Without pre-vote its term would grow, and its return would
  depose a healthy leader. etcd uses pre-vote, so the term and the leader don't change.
tags: [quorum, network, leader-election]
cluster: {members: 3}
load: {clients: 4, rate: 200/s, min-rate: 10/s, keys: 32}
steps:
  - do: move-leader
    to: m1
  - break: cut
    member: m3
    as: alone
    for: 3s
    why: three election timeouts
  - check: leader
    same: true
  - check: term
    same: true
  - check: lag
    member: m3
    max: 20
    within: 10s
  - check: leader
    same: true
    for: 500ms
  - check: term
    same: true
  - check: members
    healthy: 3
    equal: hash
    within: 10s
expect:
  - outage.alone < 3s
  - lost == 0
  - linearizable
