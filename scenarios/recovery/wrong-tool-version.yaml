# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: wrong-tool-version
title: etcd does not start after a successful restore
why: >
  The snapshot is from a newer version: `etcdutl` exits with 0, but etcd refuses the data. By then the old data
  directory may be gone. etcdrill reads the version in the snapshot and refuses before it changes anything.
tags: [recovery]
cluster: {members: 1, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: snapshot
    member: m1
    file: saved/one.db
  - break: snapshot
    snapshot: saved/one.db
    member: m1
    what: newer
    as: upgrade
  - do: restore
    from: m1
    file: saved/one.db
    force: true
    refused: "storage version"
    within: 30s
  - check: value
    key: color
    is: blue
    why: nothing was changed
  - break: wipe
    member: m1
    as: loss
  - do: etcdutl
    member: m1
    args: [snapshot, restore, saved/one.db, --data-dir, data]
    why: exits with 0
  - do: start
    member: m1
  - check: process
    member: m1
    running: "false"
    log: "downgrade|storage version|newer"
    within: 15s
    why: etcd refuses the restored data
  - heal: upgrade
  - do: restore
    from: m1
    file: saved/one.db
    foreign: true
    force: true
    within: 60s
  - check: value
    key: color
    is: blue
    within: 15s
