# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: known-bug-20221
title: A watch on a future revision gets earlier events
why: >
  This bug is fixed in etcd 3.4.38, 3.5.22 and 3.6.2 (etcd#20221). A watch waits for a revision that its member has
  not reached. When the member gets a snapshot from the leader, the watch forgets where it should start.
tags: [known-bug, versions, watch, network]
cluster: {members: 3, heartbeat: 50ms, election: 500ms, snapshot-count: 500, catch-up-entries: 100}
steps:
  - do: watch
    name: future
    key: color
    from-revision: 100000
    through: m3
  - do: watch
    name: present
    key: color
    through: m3
  - do: move-leader
    to: m1
  - break: cut
    member: m3
    as: away
  - do: seed
    count: 6000
    size: 16
    single: true
    through: m1
    within: 60s
    why: older versions keep 5,000 entries for an absent member
  - heal: away
  - check: process
    member: m3
    log: applied snapshot
    within: 30s
  - do: wait
    for: 500ms
    why: the member goes through its watches every 100 ms
  - do: put
    key: color
    value: red
    through: m1
  - check: watch
    name: present
    events: 1
    within: 60s
  - check: watch
    name: future
    silent: true
    otherwise: a watch got an event from before its first revision
