# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: total-loss-restore
title: "All data is lost: restore the cluster from a snapshot"
why: >
  etcdrill restores one snapshot on all members, with a new token, so that no member with old data can join. It bumps
  the revisions, so that old watches get an error instead of missing events. Writes after the snapshot are lost, and
  the report counts them.
tags: [recovery, teaching]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 200/s, min-rate: 10/s, keys: 64}
steps:
  - do: put
    key: color
    value: blue
  - do: snapshot
    member: m1
    file: saved/first.db
    why: all that will be left
  - do: put
    key: order/1
    value: green
  - do: watch
    name: old
    key: "load/"
    prefix: true
    why: a client that remembers the old cluster's revisions
  - do: wait
    for: 500ms
    why: these writes aren't in any snapshot
  - break: wipe
    member: all
    permanent: true
    as: loss
  - check: writes
    refused: true
  - do: restore
    from: m1
    file: saved/first.db
    within: 60s
  - check: writes
    accepted: true
    within: 10s
  - check: members
    healthy: 3
    voters: 3
    equal: hash
    cluster: other
    within: 15s
    why: a new cluster with identical data on all members
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
  - check: value
    key: order/1
    absent: true
  - check: watch
    name: old
    ends: compacted
    within: 10s
    why: the watch gets an error
  - do: snapshot-save
    label: new
    why: a new backup, because the old ones are from the old cluster
expect:
  - outage.loss < 30s
  - lost == 0
  - undone >= 1
  - undone <= 2000
  - linearizable
  - revisions
  - watch
