# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: remove-leader
title: Why did writes stop when we removed the leader?
why: >
  etcd removes a leader immediately. The other members only notice after an election timeout, and until then no write
  is accepted. Move the leader first: see remove-leader-moved-first.
tags: [membership, teaching]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, flags: {strict-reconfig-check: "false"}}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: move-leader
    to: m1
  - do: member-remove
    member: m1
  - check: leader
    exists: true
    within: 10s
  - check: writes
    accepted: true
    within: 10s
    through: m2, m3
  - check: process
    member: m1
    running: false
    within: 10s
  - check: members
    voters: 2
    listed: 2
    healthy: 2
    equal: hash
    within: 10s
end: {voters: 2}
expect:
  - outage > 500ms
  - outage < 5s
