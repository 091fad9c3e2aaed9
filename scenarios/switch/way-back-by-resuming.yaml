# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: way-back-by-resuming
title: Go back to the old hosts after a migration
why: >
  The data on the old hosts is outdated, so `switch` moves it aside and the old hosts cannot start by
  accident. To go back, run `switch` in the other direction, which brings all newer writes along. Compare
  way-back-by-resuming-bad.
tags: [switch]
cluster: {members: 2, spares: 2, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: switch
    to: [m3, m4]
    method: snapshot
    within: 3m
  - do: put
    key: order/1
    value: green
  - do: start
    member: m1, m2
    why: the old hosts are powered on by accident
  - check: process
    member: m1, m2
    running: false
    within: 10s
    for: 1s
  - do: switch
    to: [m1, m2]
    method: snapshot
    within: 3m
  - check: members
    voters: 2
    listed: 2
    healthy: 2
    equal: hash
    within: 20s
  - check: value
    key: order/1
    is: green
    through: m1, m2
    within: 20s
