# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: renumber-all-bad
title: New addresses in the config alone don't bring a cluster back
why: >
  The members restart, but they read each other's addresses from their data, not from their configuration. This drill
  must fail: renumber-all shows the right way.
tags: [damage, recovery, addresses]
cluster: {members: 3, leased-addresses: true}
steps:
  - break: renumber
    member: all
    as: moved
  - do: reconfigure
    member: all
    set: {listen-peer-urls: "https://0.0.0.0:2380"}
    why: the members listen on their new addresses
  - check: process
    member: all
    running: "true"
    for: 2s
  - check: writes
    accepted: true
    within: 10s
    why: "the damage: all members are running, but none can find the others"
end: {skip: "the drill ends with the damage"}
