# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: remove-leader-moved-first
title: Remove the leader without an election timeout
why: >
  Move the leader first, then remove the member. Writes stop for the few milliseconds a handover takes, not for an
  election timeout. Compare the outage with remove-leader.
tags: [membership, teaching]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, flags: {strict-reconfig-check: "false"}}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: move-leader
    to: m1
  - do: move-leader
    to: m2
    why: the extra command
  - do: member-remove
    member: m1
  - check: process
    member: m1
    running: false
    within: 10s
  - check: leader
    is: m2
    within: 5s
  - check: members
    voters: 2
    listed: 2
    healthy: 2
    equal: hash
    within: 10s
end: {voters: 2}
expect:
  - outage < 1s
