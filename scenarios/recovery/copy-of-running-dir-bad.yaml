# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: copy-of-running-dir-bad
title: A member panics after its directory was restored from a copy
why: >
  The copy takes the member back in time: it has lost entries that it had acknowledged, so it panics on every start.
  With two such members acknowledged writes would be lost. This drill must fail: copy-of-running-dir shows the right
  way.
tags: [damage, recovery]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, heartbeat: 50ms, election: 500ms, flags: {strict-reconfig-check: "false"}}
steps:
  - do: move-leader
    to: m1
  - do: put
    key: color
    value: blue
  - do: copy
    member: m3
    from: data
    to: nightly
    why: copied while etcd is running, as a full host backup would be
  - do: seed
    count: 200
    size: 64
    why: m3 acknowledges these writes after the copy
  - do: stop
    member: m3
    why: its disk is replaced
  - do: copy
    member: m3
    from: nightly
    to: data
    replace: true
  - do: start
    member: m3
  - check: process
    member: m3
    running: "false"
    log: out of range
    within: 20s
    why: m3 has less than it has acknowledged
  - check: members
    healthy: 3
    within: 5s
    why: "the damage: m3 does not start"
end: {skip: "the drill ends with the damage"}
