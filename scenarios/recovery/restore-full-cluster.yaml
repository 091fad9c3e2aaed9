# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: restore-full-cluster
title: Restore a snapshot of a cluster that ran out of space
why: >
  A snapshot includes its cluster's alarms. With a NOSPACE alarm, a restored cluster would refuse all writes,
  regardless of its quota. `restore` leaves out the alarm and the history that filled the database, and verifies that
  each member accepts a write.
tags: [recovery, quota]
cluster: {members: 3, quota: 16MiB, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - break: fill
    as: full
  - check: alarms
    is: nospace
    within: 10s
  - do: snapshot-save
    label: full
    within: 60s
  - break: wipe
    member: all
    permanent: true
    as: loss
  - do: restore
    file: full
    within: 60s
  - check: value
    key: color
    is: blue
    through: all
  - do: put
    key: color
    value: green
