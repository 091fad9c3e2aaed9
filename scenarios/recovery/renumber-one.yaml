# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: renumber-one
title: Readdress one host while the others serve
why: >
  Its member can no longer listen on the old address. The others keep serving in the meantime. `readdress` changes its
  settings and the member list, and the member keeps its ID and its data. address-change shows what happens if you
  forget the member list.
tags: [recovery, addresses]
cluster: {members: 3, leased-addresses: true}
load: {clients: 4, rate: 100/s, min-rate: 10/s}
steps:
  - do: move-leader
    to: m1
  - break: renumber
    member: m3
    as: moved
  - check: writes
    accepted: true
    through: m1
  - do: readdress
  - check: listing
    member: m3
    same: true
    within: 10s
  - check: members
    healthy: 3
    cluster: same
    equal: hash
    within: 20s
  - heal: moved
expect:
  - outage.moved < 5s
