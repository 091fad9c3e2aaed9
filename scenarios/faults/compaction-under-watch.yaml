# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: compaction-under-watch
title: 'Watch ended: "required revision has been compacted"'
why: >
  A watch resumes from its last revision after a disconnect. If that revision has been compacted, etcd cancels the
  watch with an error, so that the client doesn't silently miss events. Read the current data and start a new watch.
tags: [watch, teaching]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32, watch: false}
steps:
  - do: move-leader
    to: m1
  - do: watch
    name: slow
    key: "load/"
    prefix: true
    through: m3
  - check: watch
    name: slow
    events: 10
    within: 5s
  - break: cut
    member: m3
    shape: clients
    mode: reject
    as: away
    why: this watch's client knows no other member
  - check: writes
    accepted: true
    within: 5s
    for: 1s
  - do: compact
    why: removes the history that the watch has missed
  - heal: away
  - check: watch
    name: slow
    ends: compacted
    within: 15s
  - do: watch
    name: fresh
    key: "load/"
    prefix: true
    through: m3
    why: a new watch, from the current revision
  - check: watch
    name: fresh
    events: 10
    complete: true
    within: 10s
