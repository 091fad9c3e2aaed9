# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: backup-with-learner
title: Restore a backup that includes a learner
why: >
  etcd restores every member as a voting member. So etcdrill restores only the voters and then re-adds the learner
  with an empty directory. Members that joined after the backup are removed.
tags: [backups, recovery, membership]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, spares: 2, heartbeat: 50ms, election: 500ms, flags: {strict-reconfig-check: "false"}}
steps:
  - do: put
    key: color
    value: blue
  - do: member-add
    member: m4
    within: 60s
  - check: members
    voters: 3
    learners: 1
    healthy: 4
    within: 15s
  - do: backup-save
    label: then
    no-boot: true
  - do: member-remove
    member: m4
    within: 30s
  - do: grow
    to: 4
    with: [m5]
    within: 3m
    why: m5 has joined as a voting member since the backup
  - do: put
    key: color
    value: red
  - check: backup
    backup: then
    live: "false"
  - do: backup-restore
    backup: then
    within: 3m
  - check: members
    voters: 3
    learners: 1
    listed: 4
    healthy: 4
    equal: hash
    within: 30s
  - check: listing
    member: m4
    learner: "true"
    started: "true"
    within: 10s
  - check: listing
    member: m5
    absent: true
  - check: process
    member: m5
    running: "false"
  - check: backup
    backup: then
    live: "true"
    within: 30s
    why: data, configuration and members match the backup
  - check: value
    key: color
    is: blue
    through: voters
    within: 10s
end: {voters: 3, learners: 1}
