# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: switch-foreign-ca
title: "Migration refused: the new host has a different CA"
why: >
  Members of one cluster must accept each other's certificates. etcdrill tests this with real connections before the
  first step. Make all members trust both CAs, and restart them one at a time, because they only read the CA file at
  startup.
tags: [switch, certificates, self-test]
cluster: {members: 3, spares: 1, heartbeat: 50ms, election: 500ms, flags: {strict-reconfig-check: "false"}}
# No watches: a member that gets SIGTERM waits 5 seconds and more for open ones.
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32, watch: false}
steps:
  - do: put
    key: color
    value: blue
  - do: trust
    member: m4
    ca: new
  - do: renew
    member: m4
    by: new
  - do: switch
    to: [m2, m3, m4]
    refused: the clients don't trust
    within: 1m
  - do: trust
    member: m1, m2, m3, m4
    ca: both
    clients: true
    why: all members and clients get both CAs
  - do: switch
    to: [m2, m3, m4]
    refused: does not trust the certificate of
    within: 1m
    why: refused, because no running member has read the new file
  - do: rolling-restart
    within: 3m
  - do: switch
    to: [m2, m3, m4]
    within: 3m
  - check: members
    voters: 3
    learners: 0
    listed: 3
    healthy: 3
    equal: hash
    within: 20s
  - check: value
    key: color
    is: blue
    through: m2, m3, m4
    within: 20s
expect:
  - outage < 20s
