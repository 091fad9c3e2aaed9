# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: renumber-all-bad
title: New addresses in the settings alone bring no cluster back
why: >
  The members start again, but they take the addresses of the others from their data, not from their settings. This
  drill must fail: renumber-all shows the right way.
tags: [damage, recovery, addresses]
cluster: {members: 3, leased-addresses: true}
steps:
  - break: renumber
    member: all
    as: moved
  - do: reconfigure
    member: all
    set: {listen-peer-urls: "https://0.0.0.0:2380"}
    why: the members listen at their new addresses
  - check: process
    member: all
    running: "true"
    for: 2s
  - check: writes
    accepted: true
    within: 10s
    why: "the damage: all members run, and none finds another one"
end: {skip: "the drill ends with the damage"}
