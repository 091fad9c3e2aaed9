# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: restart-without-quorum
title: "Quorum lost: save a snapshot before you restart anything"
why: >
  The last of three members refuses writes, but it still serves snapshots. A restart would end that until
  there is a quorum again: see restart-without-quorum-bad. Save a snapshot first, then start the other
  members.
tags: [quorum, teaching]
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
  - check: quorum
    lost: true
    within: 10s
  - do: snapshot
    member: m3
    file: saved/first.db
    why: this data is safe, whatever happens next
  - check: value
    key: color
    is: blue
    serializable: true
    through: m3
    within: 10s
    why: m3 is not ready, but it still has all the data
  - heal: second
    why: starting a second member restores the quorum; restarting m3 doesn't
  - check: writes
    accepted: true
    within: 10s
  - check: value
    key: color
    is: blue
    within: 10s
  - do: snapshot-verify
    snapshot: saved/first.db
    member: m3
    why: the snapshot from the outage is valid
expect:
  - lost == 0
  - linearizable
