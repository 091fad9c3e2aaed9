# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: old-disks-return
title: Two of three disks are replaced with older images
why: >
  The older disks are a majority, but are missing an acknowledged write. If started together with the third member,
  they could delete it there too. `recover-quorum` detects this from the logs and uses the data from the member that
  has everything.
tags: [recovery, quorum, teaching]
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
  - do: recover-quorum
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
  - check: revision
    at-least: 1000000000
    within: 10s
    why: the members were restored from the data of m1, with a revision bump, and not just started
