# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: lesson-11
title: Move to other hosts
why: >
  A cluster can move while it keeps serving: a new member joins and an old one leaves, three times over. There are
  always enough members for a quorum, and it remains the same cluster with the same data. Takeaway: a migration is
  just replacing members one at a time. Give clients the new addresses before the last old host goes away.
tags: [lesson, advanced]
minutes: 5
cluster: {members: 3, spares: 3}
load: {clients: 2, rate: 50/s, min-rate: 5/s, keys: 16, warmup: 2s}
steps:
  - do: put
    key: color
    value: blue
  - ask: The cluster moves from m1, m2 and m3 to m4, m5 and m6. How long are writes unavailable?
    choices: [less than a second, about 10 seconds, as long as the move takes]
    measure: outage
    because: New members join before old ones leave, and the leader hands over before it is removed.
  - do: switch
    to: [m4, m5, m6]
    within: 3m
  - check: listing
    member: m1, m2, m3
    absent: true
    within: 10s
  - ask: One of the old hosts is started by mistake, with its old data. What happens?
    choices: [it rejoins the cluster, it serves stale data to clients, "nothing, it was removed and its data set aside"]
    because: >
      `etcdrill switch` moves the old members' data aside. etcd itself would also tell a removed member that it no
      longer belongs to the cluster, but only if that member reaches one that knows about the removal.
  - check: process
    member: m1, m2, m3
    running: false
  - check: value
    key: color
    is: blue
    serializable: true
    through: m4, m5, m6
    within: 10s
  - check: members
    voters: 3
    learners: 0
    healthy: 3
    equal: hash
    within: 60s
expect:
  - lost == 0
