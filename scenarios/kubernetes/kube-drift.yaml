# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: kube-drift
title: After an etcd restore, a worker is missing from Kubernetes but its kubelet is running
why: >
  The worker joined after the snapshot, so the restored cluster doesn't know about it. Its kubelet only registers at
  startup, so it would never notice. `restore` lists such differences when it finishes, and with `repair: true` it
  restarts that kubelet. Pods that were created after the snapshot are terminated automatically.
tags: [kubernetes, recovery]
cluster: {members: 1, kubernetes: {control-planes: 1, workers: 2}}
steps:
  - do: api-deploy
    name: before
    replicas: 2
  - check: api-pods
    labels: app=before
    running: 2
    within: 60s
  - do: api-delete
    kind: node
    name: w2
    why: now it looks as if w2 had not joined yet
  - do: snapshot-save
    label: good
  - do: restart
    member: w2
    process: kubelet
  - check: api-nodes
    within: 60s
    why: w2 has joined
  - do: api-deploy
    name: later
    replicas: 4
  - check: api-pods
    labels: app=later
    running: 4
    within: 60s
  - do: restore
    file: good
    force: true
    repair: true
    within: 5m
  - check: api-nodes
    within: 60s
  - check: api-drift
    within: 90s
  - check: api-pods
    labels: app=later
    running: 0
    ask: hosts
    within: 90s
  - check: api-pods
    labels: app=before
    running: 2
    within: 60s
end: {voters: 1}
