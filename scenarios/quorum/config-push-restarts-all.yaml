# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: config-push-restarts-all
title: Why did one config change stop the whole cluster?
why: >
  A tool writes a new setting to all members and restarts them at the same time, so the quorum is lost. Graceful
  shutdowns make it worse: each leader hands over to a member that is stopping too, and the last one waits over 5
  seconds for a successor. Restart one member at a time instead: see config-push-rolling.
tags: [quorum, teaching]
cluster: {members: 3, heartbeat: 10ms, election: 100ms}
# No watches: a member that gets SIGTERM waits 5 seconds and more for open ones.
load: {clients: 4, rate: 200/s, min-rate: 10/s, keys: 64, watch: false}
steps:
  - do: put
    key: color
    value: blue
  - do: reconfigure
    member: all
    set: {snapshot-count: 20000}
    why: a harmless setting, but all members are down at the same time
  - check: writes
    accepted: true
    within: 10s
  - check: members
    healthy: 3
    equal: hash
    within: 10s
  - check: process
    member: all
    log: '"snapshot-count":20000'
    within: 10s
    why: each member has started with the new setting
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
expect:
  - outage > 200ms
  - outage < 15s
  - lost == 0
  - linearizable
