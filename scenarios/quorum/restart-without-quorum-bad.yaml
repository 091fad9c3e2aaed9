# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: restart-without-quorum-bad
title: "Quorum lost: we restarted the survivor and lost access"
why: >
  Before the restart the last member still serves stale values and snapshots. After the restart its client port
  doesn't respond until there is a quorum, although /livez returns 200. This drill must fail: restart-without-quorum
  shows the right way.
tags: [quorum, damage, teaching]
cluster: {members: 3, heartbeat: 10ms, election: 100ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - break: crash
    member: m1
    as: first
  - break: crash
    member: m2
    as: second
  - check: writes
    refused: true
  - check: value
    key: color
    is: blue
    serializable: true
    through: m3
    why: before the restart m3 still answers
  - do: restart
    member: m3
    why: the mistake
  - check: health
    member: m3
    path: livez
    status: 200
    within: 10s
    why: m3 looks alive
  - parallel:
      - do: etcdctl
        args: [endpoint, status]
        through: m3
        timeout: 1s
        refused: deadline exceeded
      - do: etcdctl
        args: [snapshot, save, too-late.db]
        through: m3
        timeout: 1s
        refused: deadline exceeded
  - check: reads
    serializable: true
    accepted: true
    through: m3
    within: 2s
    why: m3 does not even return stale values
end:
  skip: "the drill ends with the damage"
