# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: renumber-one-bad
title: A member with a new address looks fine until it falls behind
why: >
  Only its settings were changed. It connects to the others itself, but the leader sends snapshots to the address in
  the member list. This drill must fail: renumber-one shows the right way.
tags: [damage, recovery, addresses]
cluster: {members: 3, leased-addresses: true, snapshot-count: 50, catch-up-entries: 10}
steps:
  - do: move-leader
    to: m1
  - break: renumber
    member: m3
    as: moved
  - do: reconfigure
    member: m3
    set: {listen-peer-urls: "https://0.0.0.0:2380"}
  - check: writes
    accepted: true
    through: m3
    within: 15s
    why: everything looks fine
  - do: stop
    member: m3
  - do: seed
    count: 20000
    size: 64
    why: the leader drops the log entries that m3 is missing
  - do: start
    member: m3
  - check: reads
    accepted: true
    through: m3
    within: 10s
    why: "the damage: m3 never catches up"
end: {skip: "the drill ends with the damage"}
