# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: repair-only-copy
title: "The member that differs has the only copy of a write"
why: >
  Two of three members came back with older disks. They are a majority, but only the third one has one of the
  acknowledged writes. `repair` and `replace` list the keys that would be lost, and continue only if you confirm.
tags: [recovery, disk, teaching]
cluster: {members: 3, spares: 1, heartbeat: 50ms, election: 500ms}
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
    key: color
    value: red
  - do: repair
    refused: 'm1 has changes of 1 key ("order") that the other members never had'
    within: 30s
  - do: replace
    member: m1
    refused: 'm1 has changes of 1 key ("order") that the other members never had'
    within: 30s
  - do: repair
    member: m1
    within: 90s
    why: m1's old data stays on its host
  - check: value
    key: color
    is: red
    through: all
    within: 10s
  - check: members
    healthy: 3
    equal: hash
    within: 10s
