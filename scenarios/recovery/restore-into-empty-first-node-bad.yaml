# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: restore-into-empty-first-node-bad
title: The restore failed, and now the cluster is empty
why: >
  A member without a data directory that starts with cluster state `new` bootstraps an empty cluster, without any
  error. On Kubernetes every kubelet that sees an empty API stops its pods. This drill must fail:
  restore-into-empty-first-node shows the right way.
tags: [damage, recovery]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - break: wipe
    member: all
    permanent: true
    as: loss
  - do: start
    member: m1, m2, m3
    state: new
    empty: true
    why: etcdrill refuses this without `empty`
  - check: members
    healthy: 3
    equal: hash
    within: 15s
    why: the cluster looks healthy
  - check: alarms
    none: true
  - check: value
    key: color
    is: blue
    within: 3s
    why: "the damage: the value is missing"
end: {skip: "the drill ends with the damage"}
