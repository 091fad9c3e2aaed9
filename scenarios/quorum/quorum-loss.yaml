# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: quorum-loss
title: "The quorum is lost: what does the last member serve?"
why: >
  Anything that needs a majority times out: writes, linearizable reads, the member list, leases and alarms. The last
  member still serves its own data: stale values, its status, its hash and a snapshot. Take the snapshot before you do
  anything else.
tags: [quorum, teaching]
cluster: {members: 3, heartbeat: 10ms, election: 100ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32, reads: 0, probe: 0}
steps:
  - do: put
    key: color
    value: blue
  - do: move-leader
    to: m1
    why: "fixes the order: m1 fails first, then m2, and m3 remains"
  - break: crash
    member: m1
    as: first
    why: m1 is the leader
  - check: leader
    exists: true
    within: 10s
  - check: writes
    accepted: true
    within: 10s
  - do: move-leader
    to: m2
  - do: watch
    name: strict
    key: color
    through: m3
    require-leader: true
  - break: crash
    member: m2
    as: second
    why: m2 is the leader now
  - check: leader
    none: true
    within: 10s
    why: m3's status says "no leader"
  - check: watch
    name: strict
    ends: no leader
    within: 10s
    why: with require-leader, etcd cancels the watch
  - parallel:
      - check: health
        member: m3
        path: readyz
        status: 503
        says: "[-]linearizable_read"
        why: "not ready: send it no traffic"
      - do: etcdctl
        args: [put, color, green]
        through: m3
        timeout: 1s
        refused: deadline exceeded
      - do: etcdctl
        args: [get, color]
        through: m3
        timeout: 1s
        refused: deadline exceeded
        why: a linearizable read needs a majority
      - do: etcdctl
        args: [member, list]
        through: m3
        timeout: 1s
        refused: deadline exceeded
      - do: etcdctl
        args: [compact, "1"]
        through: m3
        timeout: 1s
        refused: deadline exceeded
      - do: etcdctl
        args: [lease, grant, "60"]
        through: m3
        timeout: 1s
        refused: deadline exceeded
      - do: etcdctl
        args: [alarm, list]
        through: m3
        timeout: 1s
        refused: deadline exceeded
      - check: writes
        refused: true
      - check: health
        member: m3
        path: health
        status: 503
      - check: health
        member: m3
        path: livez
        status: 200
        why: "alive: don't restart it"
      - do: etcdctl
        args: [get, color, --consistency=s]
        through: m3
        says: blue
        why: a serializable read needs only m3
      - do: etcdctl
        args: [endpoint, status]
        through: m3
        says: no leader
      - do: etcdctl
        args: [endpoint, hashkv]
        through: m3
      - do: etcdctl
        args: [member, list, --consistency=s]
        through: m3
        says: m3
      - do: snapshot
        member: m3
        file: saved/without-quorum.db
        why: the first step of any recovery from quorum loss, while m3 is still running
  - heal: second
  - check: writes
    accepted: true
    within: 10s
