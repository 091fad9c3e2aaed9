# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: renumber-all
title: All hosts have new addresses
why: >
  The members look for each other at the old addresses, and only a quorum could change that. `readdress` makes the old
  addresses work until each member has its new one. It stays the same cluster, and no write is lost.
tags: [recovery, addresses]
cluster: {members: 3, leased-addresses: true}
load: {clients: 4, rate: 100/s, min-rate: 10/s}
steps:
  - break: renumber
    member: all
    as: moved
  - check: writes
    refused: true
  - do: readdress
    cut: 10
    why: etcdrill dies after the first host gets its new address
  - do: rollback
  - check: writes
    refused: true
    why: everything is as it was found
  - do: readdress
    cut: 10
  - do: resume
  - do: restart
    member: all
    ready: true
    why: the members need only their new settings
  - check: members
    healthy: 3
    cluster: same
    equal: hash
    within: 20s
  - heal: moved
