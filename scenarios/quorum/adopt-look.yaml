# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: adopt-look
title: Is my cluster healthy enough for a drill?
why: >
  A drill needs a healthy cluster: one leader, a quorum, no alarms, and identical data on all members. This drill only
  reads, so it is safe on a production cluster. By default it inspects the members that run as the etcd unit on the
  inventory's hosts.
tags: [adopt]
cluster:
  adopt:
    name: ${var:cluster:-etcd}
    unit: ${var:unit:-etcd}
steps:
  - check: quorum
    within: 5s
  - check: leader
    exists: true
    for: 2s
    why: a stable leader, not one between two elections
  - check: alarms
    none: true
  - check: process
    member: all
    running: true
  - check: revision
    equal: true
    within: 10s
    why: no member is lagging
  - check: members
    learners: 0
    equal: hash
    within: 10s
    why: equal revisions with different data would be silent corruption
