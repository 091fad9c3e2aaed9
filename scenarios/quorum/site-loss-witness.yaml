# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: site-loss-witness
title: Lose one of two sites, with a witness in a third
why: >
  Two members in each site and one in a third place: whichever site is lost, three of five are left. They elect a leader
  without anybody's help, and lose no write. The price is that every write waits for another site. The witness is an
  ordinary member, with all the data.
tags: [quorum, network]
cluster:
  members: 5
  sites: {east: [m1, m2], west: [m3, m4], witness: [m5]}
  round-trips: {east-west: 40ms, witness: 60ms}
load: {clients: 8, rate: 40/s}
prepare:
  - {do: move-leader, to: m1}
steps:
  - {break: cut, member: east, clients: true, as: site-down}
  - {check: writes, accepted: true, through: west, within: 15s}
  - {heal: site-down}
  - {check: members, healthy: 5, equal: hash, within: 20s}
expect:
  - outage.site-down < 10s
  - latency.p50 > 40ms
  - lost == 0
