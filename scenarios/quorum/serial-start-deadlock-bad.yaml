# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: serial-start-deadlock-bad
title: The first member never gets ready after a full shutdown
why: >
  A script starts one member and waits until it is ready before it starts the next. A member is ready only
  with a quorum, so the script waits forever. This drill must fail: serial-start-deadlock shows the right
  way.
tags: [quorum, damage, teaching]
cluster: {members: 3, heartbeat: 10ms, election: 100ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32, warmup: 1s}
steps:
  - break: crash
    member: all
    as: blackout
  - do: start
    member: m1
  - check: health
    member: m1
    path: livez
    status: 200
    within: 10s
    why: m1 is alive
  - check: health
    member: m1
    path: readyz
    status: 200
    why: m1 is never ready, and a script without a timeout would wait forever
  - do: start
    member: m2
  - do: start
    member: m3
end:
  skip: "the drill ends with the damage"
