# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: two-histories
title: "Each side has writes that the other never had: whose data is right?"
why: >
  Two of three members came back with older disks and have accepted writes since then. The third has earlier writes
  that they are missing. No rule says which data is right, so `recover-quorum` lists both and asks.
tags: [recovery, quorum, teaching, split-brain]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: stop
    member: m2, m3
  - do: copy
    member: m2
    from: data
    to: image
  - do: copy
    member: m3
    from: data
    to: image
  - do: start
    member: m2, m3
    ready: true
  - do: put
    key: order
    value: paid
    why: the images don't have it
  - do: stop
    member: all
  - do: copy
    member: m2
    from: image
    to: data
    replace: true
  - do: copy
    member: m3
    from: image
    to: data
    replace: true
  - do: start
    member: m2, m3
    ready: true
  - do: put
    key: order
    value: open
  - do: stop
    member: m2, m3
  - do: recover-quorum
    refused: the members have different histories
    within: 30s
  - do: recover-quorum
    member: m1
    within: 90s
  - check: value
    key: order
    is: paid
    through: all
    within: 10s
  - check: members
    healthy: 3
    equal: hash
    within: 10s
