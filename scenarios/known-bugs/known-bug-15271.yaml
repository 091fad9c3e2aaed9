# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: known-bug-15271
title: A watch goes back in time after a network failure
why: >
  This bug affects etcd up to 3.5.7 and 3.4.24, and is fixed in 3.5.8 and 3.4.25 (etcd#15271). A member is cut off for
  so long that it gets a snapshot from the leader. Its watches stay open, and then replay events they received long
  ago. A cache fed by such a watch reverts to old values.
tags: [known-bug, versions, watch, network]
cluster: {members: 3, heartbeat: 50ms, election: 500ms, snapshot-count: 500, catch-up-entries: 100}
steps:
  - do: watch
    name: follows
    key: color
    through: m3
  - do: put
    key: color
    value: blue
  - do: put
    key: color
    value: green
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
  - do: put
    key: color
    value: red
    through: m1
  - check: value
    key: color
    is: red
    through: m3
    within: 60s
  - check: watch
    name: follows
    complete: true
    otherwise: a watch got old events again after its member had been cut off
