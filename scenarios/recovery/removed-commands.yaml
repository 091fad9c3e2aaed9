# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: removed-commands
title: The restore script exits with 0, but restores nothing
why: >
  `etcdctl snapshot restore` and `etcdctl snapshot status` were removed in etcd 3.6. Now they only print their help
  and exit with 0. Use `etcdutl` instead, and have the script check the result.
tags: [recovery]
cluster: {members: 1, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: snapshot
    member: m1
    file: saved/one.db
  - do: etcdctl
    args: [snapshot, restore, saved/one.db]
    through: m1
    why: exits with 0
  - check: file
    member: m1
    path: default.etcd
    there: false
    why: the directory that the old command would have created
  - do: etcdctl
    args: [snapshot, status, saved/one.db]
    through: m1
    why: exits with 0 again and prints nothing about the file
  - do: etcdctl
    args: [snapshot, restore, saved/one.db, --data-dir, target]
    through: m1
    refused: "unknown flag"
    why: only an unknown flag causes an error
  - do: etcdutl
    member: m1
    args: [snapshot, restore, saved/one.db, --data-dir, target]
    why: the command that works today
  - check: file
    member: m1
    path: target/member/wal
