# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: ca-rotation-bad
title: All members got new certificates, then the restart failed
why: >
  The new certificates are from a CA that no member trusts yet. Open connections stay open, but after the restarts the
  members reject each other. This drill must fail: ca-rotation shows the right order.
tags: [security, damage]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: move-leader
    to: m1
  - do: renew
    member: all
    by: new
    why: ca.crt still contains only the old CA
  - check: health
    member: all
    path: readyz
    for: 2s
    why: no member reports a problem
  - check: certificate
    member: all
    finds: certificate signed by unknown authority
    why: checking the files catches it
  - do: restart
    member: m3
  - check: health
    member: m3
    path: readyz
    status: 503
    within: 10s
    for: 1s
    why: a health check after each restart would stop the rollout here
  - do: restart
    member: m2
  - check: health
    member: m1
    path: readyz
    status: 503
    within: 20s
  - check: writes
    accepted: true
    why: "the damage: all the data is there, but no two members can connect"
end: {skip: "the drill ends with the damage"}
