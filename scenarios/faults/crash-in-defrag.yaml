# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: crash-in-defrag
title: Does a member survive a crash during defragmentation?
why: >
  Yes. etcd copies the database into a new file, and renames it once it is complete. A member that dies before then
  still has the old file and starts from it. The unfinished copy is removed. etcd 3.5.0 to 3.5.5 could apply entries
  twice if the member died right after the defragmentation (etcd-io/etcd#14685).
tags: [disk]
cluster: {members: 3}
load: {clients: 2, rate: 50/s, min-rate: 5/s}
steps:
  - do: seed
    count: 500
    size: 32KiB
    why: makes the defragmentation take long enough
  - break: crash
    member: m3
    as: dead
    when: {logs: defragmenting}
  - do: defrag
    member: m3
    refused: Failed to defragment
  - heal: dead
  - check: members
    healthy: 3
    equal: hash
    within: 30s
expect:
  - outage.dead < 5s
