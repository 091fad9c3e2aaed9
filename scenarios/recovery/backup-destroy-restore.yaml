# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: backup-destroy-restore
title: "The only member is lost: restore it on another host"
why: >
  A single-member cluster loses its host. The snapshot is restored on a new host, as a new cluster that the old host
  cannot join. All writes before the snapshot are back, and all later ones are lost.
tags: [recovery, teaching]
cluster: {members: 1, spares: 1, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: clock
    value: "12:00"
  - do: snapshot
    member: m1
    file: saved/noon.db
  - do: put
    key: clock
    value: "12:01"
    why: after the snapshot
  - break: wipe
    member: m1
    permanent: true
    as: loss
  - do: restore
    from: m1
    file: saved/noon.db
    hosts: [m2]
    within: 60s
  - check: members
    healthy: 1
    voters: 1
    listed: 1
    cluster: other
    within: 10s
  - check: listing
    member: m1
    absent: true
  - check: process
    member: m1
    running: "false"
  - check: value
    key: clock
    is: "12:00"
    through: m2
    within: 10s
    why: one minute of writes is lost
  - check: writes
    accepted: true
    through: m2
    within: 10s
