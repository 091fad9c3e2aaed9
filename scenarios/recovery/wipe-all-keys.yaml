# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: wipe-all-keys
title: One command deleted all keys
why: >
  Every member has applied the deletion, so all of them are healthy, consistent and empty. Only a backup has the data.
  After the restore the revisions are higher than before, so clients with a watch get an error and re-read all the
  data.
tags: [recovery, teaching]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: seed
    count: 500
    size: 256
    prefix: shop/
  - do: put
    key: color
    value: blue
  - do: lease
    name: worker
    ttl: 60s
    key: alive/worker
    value: blue
  - do: snapshot-save
    label: last-night
  - do: snapshot
    member: m1
    file: saved/last-night.db
    why: the same snapshot, but on a host
  - do: watch
    name: shop
    key: shop/
    prefix: true
    why: a client that has read all keys and waits for changes
  - do: etcdctl
    args: [del, "", --from-key, --write-out=fields]
    says: '"Deleted" : 503'
    why: the mistake
  - check: watch
    name: shop
    events: 500
    within: 10s
    why: the watch reports every deletion
  - check: members
    healthy: 3
    equal: hash
    within: 10s
    why: all members agree on the wrong data
  - check: alarms
    none: true
  - check: value
    key: color
    absent: true
    through: all
  - do: restore
    from: m1
    file: saved/last-night.db
    refused: "the cluster is running"
    within: 30s
    why: a running cluster is protected against an accidental restore
  - do: restore
    from: m1
    file: saved/last-night.db
    force: true
    within: 3m
  - check: members
    healthy: 3
    voters: 3
    equal: hash
    within: 15s
  - check: watch
    name: shop
    ends: compacted
    within: 10s
    why: the watch gets an error and does not miss the restored keys
  - check: snapshot
    snapshot: last-night
    live: true
    why: every key and every value is back
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
  - check: lease
    name: worker
    alive: "true"
    at-least: 30s
