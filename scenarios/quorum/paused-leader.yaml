# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: paused-leader
title: Does a frozen leader serve stale reads?
why: >
  When a frozen leader resumes, it still believes it is the leader, and requests are waiting in its sockets. It must
  not answer them with stale data. Some versions did (etcd issue 20418), so the drill checks every read around that
  moment.
tags: [quorum, teaching]
cluster: {members: 3, heartbeat: 10ms, election: 100ms}
load: {clients: 8, rate: 400/s, min-rate: 10/s, keys: 16, reads: 0.6, timeout: 2s, warmup: 1s}
steps:
  - repeat: 2
    steps:
      - break: pause
        member: leader
        as: frozen
      - check: leader
        changed: true
        within: 10s
        why: the other members have elected a new leader
      - heal: frozen
      - check: leader
        changed: true
        for: 500ms
        why: the old leader does not take leadership back
      - check: members
        healthy: 3
        within: 10s
expect:
  - outage.frozen < 5s
  - lost == 0
  - linearizable
