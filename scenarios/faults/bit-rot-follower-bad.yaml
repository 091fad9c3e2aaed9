# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: bit-rot-follower-bad
title: One member returns a wrong value and raises no alarm
why: >
  etcd doesn't checksum the values in its database. The member starts, reports ready, and returns a wrong value even
  for linearizable reads. This drill must fail: bit-rot-follower shows how to find the damage.
tags: [damage, disk]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: move-leader
    to: m1
  - break: corrupt
    member: m3
    what: db-value
    key: color
    as: rot
  - do: start
    member: m3
    ready: true
  - check: health
    member: m3
    path: readyz
    status: 200
    within: 10s
  - check: alarms
    none: true
    within: 5s
  - check: writes
    accepted: true
    through: all
    within: 5s
  - check: value
    key: color
    is: blue
    through: m1, m2
    within: 10s
  - check: value
    key: color
    is: blue
    through: m3
    why: the damage, in a linearizable read
end: {skip: "the drill ends with the damage"}
