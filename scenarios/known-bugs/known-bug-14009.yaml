# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: known-bug-14009
title: Members that join after --force-new-cluster miss the last write
why: >
  This bug affects etcd up to 3.5.21 and 3.6.0, and is fixed in 3.5.22 and 3.6.1 (etcd#14009). All members died, and
  one was started with `--force-new-cluster`. It has the last write in its database, but drops it from its log.
  Members that join afterwards are missing the write, and there is no alarm.
tags: [known-bug, versions, recovery]
# Each write is committed to the database at once, so that m1 has the last one there.
cluster: {members: 3, heartbeat: 50ms, election: 500ms, flags: {backend-batch-limit: "1", strict-reconfig-check: "false"}}
steps:
  - do: put
    key: color
    value: blue
  - do: put
    key: color
    value: green
    through: m1
  - break: crash
    member: all
    as: power
  - do: force-new-cluster
    member: m1
    within: 60s
  - do: member-add
    member: m2
    within: 60s
  - do: member-promote
    member: m2
    within: 60s
  - check: value
    key: color
    is: green
    through: m1, m2
    otherwise: a member joined after --force-new-cluster, and lacks the last write
end: {voters: 2}
