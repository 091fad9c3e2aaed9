# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: wiped-majority-as-new-bad
title: The cluster is healthy, but all the data is gone
why: >
  Two of three members lost their disks and were started as a new cluster, which has the old IDs but no data. The
  third member joins them with different data, and there is no alarm. This drill must fail: wiped-majority-as-new
  shows the right way.
tags: [damage, membership]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: put
    key: order/1
    value: green
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
  - break: crash
    member: m3
    as: survivor
    why: the only member that still has the data is down
  - break: wipe
    member: m1, m2
    as: wiped
  - do: start
    member: m1, m2
    state: new
    empty: true
    why: etcdrill refuses this without `empty`
  - check: writes
    accepted: true
    within: 10s
    for: 1s
    why: the cluster looks healthy
  - check: value
    key: color
    absent: true
    within: 10s
  - do: start
    member: m3
    why: m3 returns and joins them
  - check: members
    healthy: 3
    differ: hash
    within: 15s
  - check: alarms
    none: true
    within: 5s
    for: 1s
    why: no alarm
  - check: value
    key: color
    is: blue
    through: all
    why: "the damage: the value is missing or present, depending on the member"
end: {skip: "the drill ends with the damage"}
