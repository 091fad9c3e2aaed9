# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: config-push-rolling
title: Change a setting on all members without an outage
why: >
  Each member is ready again before the next one restarts, so two of three are serving at all times. A leader that is
  stopped gracefully hands over first, so clients only see a pause of milliseconds. Compare the outage with
  config-push-restarts-all.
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
    rolling: true
    within: 60s
  - check: writes
    accepted: true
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
  - outage < 3s
  - lost == 0
  - linearizable
