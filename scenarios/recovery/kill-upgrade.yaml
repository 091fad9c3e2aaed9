# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: kill-upgrade
title: etcdrill is killed during an upgrade
why: >
  Some members run the new version and some the old one, and the cluster keeps serving. The journal shows which member
  is next, so the upgrade can be resumed or rolled back. To choose the older version: --set ETCD_36=3.6.17.
tags: [versions, upgrade, recovery, self-test]
cluster: {members: 3, etcd: "${var:ETCD_36:-3.6.17}", heartbeat: 50ms, election: 500ms}
# No watches: a member that gets SIGTERM waits 5 seconds and more for open ones.
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32, watch: false}
steps:
  - do: put
    key: color
    value: blue
  - do: upgrade
    cut: 6
    within: 3m
    why: killed while the first binary is being replaced
  - check: writes
    accepted: true
    within: 10s
    for: 300ms
  - do: rollback
    cut: 9
    within: 3m
    why: the rollback is killed too
  - do: resume
    within: 3m
    why: continues the rollback
  - check: members
    voters: 3
    healthy: 3
    equal: hash
    within: 20s
  - do: upgrade
    cut: 9
    within: 3m
  - do: upgrade
    refused: has an unfinished operation
    within: 1m
  - do: resume
    cut: 14
    within: 3m
    why: killed again while both versions are running
  - check: writes
    accepted: true
    within: 10s
    for: 300ms
  - do: resume
    within: 5m
  - check: members
    voters: 3
    listed: 3
    healthy: 3
    equal: hash
    within: 20s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
  - do: upgrade
    within: 1m
    why: "run again: there is nothing left to do"
expect:
  - lost == 0
  - outage < 20s
