# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: corrupt-alarm-bad
title: The CORRUPT alarm returns after every disarm
why: >
  The alarm stops writes, but clients still read the wrong value. Disarming it only allows writes until the next
  check, because the data is still wrong. This drill must fail: corrupt-alarm shows the repair.
tags: [damage, disk]
# corrupt-check-time is in nanoseconds.
cluster: {members: 3, heartbeat: 50ms, election: 500ms, flags: {corrupt-check-time: "1000000000"}}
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
  - check: alarms
    is: corrupt
    within: 20s
  - do: disarm
    why: only hides the problem
  - check: alarms
    is: corrupt
    within: 10s
    why: the alarm is active again
  - check: value
    key: color
    is: blue
    through: m1, m2
    within: 10s
  - check: value
    key: color
    is: blue
    through: m3
    why: "the damage: a linearizable read returns a wrong value despite the alarm"
end: {skip: "the drill ends with the damage"}
