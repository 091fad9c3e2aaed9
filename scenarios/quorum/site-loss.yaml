# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: site-loss
title: Lose the larger of two sites
why: >
  With two sites, one has the majority. If that one is lost, the other refuses writes until somebody rebuilds the cluster
  from a survivor. Writes that the larger site had acknowledged, and that were still on their way, are gone. A third site
  avoids both: see site-loss-witness.
tags: [quorum, network, recovery]
cluster:
  members: 5
  sites: {east: [m1, m2, m3], west: [m4, m5]}
  round-trips: 40ms
load: {clients: 8, rate: 40/s}
prepare:
  - {do: move-leader, to: m1}
  - {do: put, key: color, value: blue}
steps:
  - {break: wipe, member: east, permanent: true, as: site-down}
  - {check: writes, refused: true, through: west, why: two of five members are no quorum}
  - {do: recover-quorum, within: 2m}
  - {check: writes, accepted: true, through: west, within: 15s}
  - {check: value, key: color, is: blue, through: west, within: 15s}
expect:
  - outage.site-down < 2m
  - undone < 100
