# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: wiped-majority-as-new
title: Two of three disks are lost and the third member is down
why: >
  Only the third member has the data. If the other two were started first, as `new`, they would form a healthy but
  empty cluster. Start the third member first, force a new cluster from it, and add the others as learners.
tags: [membership]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, heartbeat: 50ms, election: 500ms, flags: {strict-reconfig-check: "false"}}
steps:
  - do: put
    key: color
    value: blue
  - do: seed
    count: 300
    size: 256
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
    why: all members have the value, and know from later entries that it is committed
  - break: crash
    member: m3
    as: survivor
  - break: wipe
    member: m1, m2
    permanent: true
    as: lost
  - do: start
    member: m1, m2
    state: new
    refused: begin with nothing
    why: "etcdrill refuses this, but etcd would do it: see wiped-majority-as-new-bad"
  - heal: survivor
    why: first the member that has the data
  - check: quorum
    lost: true
    for: 1s
    why: one of three is not a majority
  - do: force-new-cluster
    member: m3
  - check: value
    key: color
    is: blue
    through: m3
    within: 10s
  - do: member-add
    member: m1
  - do: member-promote
    member: m1
  - do: member-add
    member: m2
  - do: member-promote
    member: m2
  - check: members
    voters: 3
    learners: 0
    healthy: 3
    equal: hash
    within: 10s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
