# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: kube-data-loss-restore
title: "All etcd data is gone under a running control plane: restore it"
why: >
  Leave the API servers and controllers running. `restore` bumps the revisions and marks the old ones as compacted, so
  their caches and watches notice and resync. Without that, a list would show deleted objects indefinitely, and
  controllers would not replace missing Pods.
tags: [kubernetes, recovery]
cluster: {members: 3, kubernetes: {control-planes: 3, controllers: true}}
steps:
  - do: api-put
    name: color
    value: blue
  - do: snapshot-save
    label: good
  - do: api-put
    name: color
    value: red
    why: after the snapshot, so this write is lost
  - do: api-deploy
    name: later
    replicas: 1
  - break: wipe
    member: all
    permanent: true
    as: lost
  - check: api
    refused: true
  - do: restore
    file: good
    within: 3m
  - check: api
    accepted: true
    through: m1, m2, m3
    within: 30s
  - check: api-value
    name: color
    is: blue
    through: m1, m2, m3
    within: 10s
  - check: process
    member: m1, m2, m3
    process: kube-apiserver
    starts: 1
  - check: api-lease
    within: 60s
    why: a controller manager is working again
end: {voters: 3}
