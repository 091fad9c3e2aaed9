# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: power-off-bad
title: All hosts lose power, and etcd never syncs
why: >
  unsafe-no-fsync makes a slow disk look fast, and survives kill -9. But a power cut leaves any part of the files behind,
  so the members usually can't even start. Three copies don't help, because all lose power at once.
tags: [power, damage]
cluster: {members: 3, flags: {unsafe-no-fsync: "true"}}
steps:
  - {do: seed, count: 200}
  - {do: put, key: color, value: blue}
  - {break: power-off, member: all, as: blackout}
  - {heal: blackout, within: 3m}
  - {check: value, key: color, is: blue, within: 10s, why: "if they do start, acknowledged writes are missing"}
