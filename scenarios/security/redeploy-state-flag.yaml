# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: redeploy-state-flag
title: "A redeploy sets initial-cluster-state to new: is it safe?"
why: >
  Members with a WAL ignore all `initial-*` settings, so nothing happens until a member loses its data
  directory. Then it reads them and starts its own cluster. Set `existing` after the first start: see also
  wipe-and-restart and wiped-majority-as-new-bad.
tags: [security, teaching]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
# No watches: a member that gets SIGTERM waits 5 seconds and more for open ones.
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32, watch: false}
steps:
  - do: put
    key: color
    value: blue
  - do: reconfigure
    member: all
    set: {initial-cluster-state: existing}
    restart: false
    why: the right value after the first start
  - do: move-leader
    to: m1
  - break: crash
    member: m3
    as: first
  - do: reconfigure
    member: m3
    set: {initial-cluster-state: new, initial-cluster-token: redeployed}
  - heal: first
  - check: listing
    member: m3
    same: true
    started: true
    within: 10s
    why: the same member ID
  - check: members
    cluster: same
    healthy: 3
    equal: hash
    within: 10s
  - do: reconfigure
    member: m1, m2
    set: {initial-cluster-state: new, initial-cluster-token: redeployed}
    rolling: true
    within: 60s
  - check: members
    cluster: same
    voters: 3
    healthy: 3
    equal: hash
    within: 10s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
  - do: move-leader
    to: m1
  - break: wipe
    member: m3
    as: wiped
  - do: start
    member: m3
    why: m3 has no WAL now, so it uses the redeployed settings
  - check: process
    member: m3
    running: true
    log: cluster ID mismatch
    within: 15s
    why: m3 is running, but in a cluster of its own
  - check: health
    member: m3
    path: readyz
    status: 503
    within: 20s
  - check: writes
    accepted: true
    through: m1, m2
    within: 5s
  - heal: wiped
  - check: members
    cluster: same
    healthy: 3
    equal: hash
    within: 10s
