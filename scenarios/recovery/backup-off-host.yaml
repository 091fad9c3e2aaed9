# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: backup-off-host
title: The host is lost, and so is its backup
why: >
  A snapshot stored next to the data is lost along with the host. `snapshot-save` stores it on another machine and
  verifies it there. The newest one is encrypted and its key is lost, so the drill restores an older one by name.
tags: [recovery]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: clock
    value: "12:00"
  - do: snapshot
    member: m1
    file: data/nightly.db
    why: on the same host as the data
  - do: snapshot-save
    label: noon
    compress: true
    within: 3m
    why: the same, but on another machine
  - do: put
    key: clock
    value: "12:01"
  - do: snapshot-save
    label: for-a-lost-key
    no-boot: true
    recipients: [age198ywjc55qd0mt2hq6fhsppfdacmg8l83jhv9m8ycf65ekx6lk46sywrd68]
    within: 3m
    why: newer, but the key to decrypt it is lost
  - break: wipe
    member: all
    permanent: true
    as: loss
  - check: file
    member: m1
    path: data/nightly.db
    there: "false"
    why: it is lost together with the data
  - do: restore
    file: latest
    refused: "is encrypted"
    within: 30s
  - do: restore
    file: noon
    within: 3m
  - check: members
    healthy: 3
    voters: 3
    equal: hash
    cluster: other
    within: 15s
  - check: snapshot
    snapshot: noon
    live: true
    why: all the data in the snapshot is back
  - check: value
    key: clock
    is: "12:00"
    through: all
    within: 10s
    why: only later writes are lost
