# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: old-members-return-after-force-bad
title: Two clusters with the same ID accept writes
why: >
  One site was written off and the other site's member was forced into a new cluster. Then the first site came back,
  with no connection to that member. Its two members are a majority of the old cluster and start serving again. This
  drill must fail: old-members-return-after-force shows the right way.
tags: [damage, recovery, partition, split-brain]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - break: crash
    member: m2, m3
    as: site
  - break: cut
    member: m1
    as: link
  - do: force-new-cluster
    member: m1
    within: 60s
  - check: members
    voters: 1
    healthy: 1
    within: 15s
    why: m1 is serving on its own
  - do: start
    member: m2, m3
    why: the failed site has power again, and its members are not fenced
  - check: writes
    accepted: true
    through: m1
    within: 15s
  - check: members
    cluster: same
    within: 10s
    why: all members report the same cluster ID
  - check: writes
    accepted: true
    through: m2, m3
    within: 20s
    why: m2 and m3 have elected a leader
  - check: writes
    refused: true
    through: m2, m3
    within: 1s
    why: "the damage: both sides accept writes"
end: {skip: "the drill ends with the damage"}
