# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: kube-objects-deleted
title: "Accidental kubectl delete: restore the objects, not the whole cluster"
why: >
  A full etcd restore would undo everyone's work since the snapshot. `restore-prefix` writes back only the lost
  objects' keys, while Kubernetes keeps running. The objects return with their old UIDs, so what they own still
  belongs to them.
tags: [kubernetes, recovery]
cluster: {members: 3, kubernetes: {control-planes: 2, controllers: true}}
steps:
  - do: api-apply
    manifest: |
      {apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {value: blue}}
      ---
      {apiVersion: v1, kind: Secret, metadata: {name: password}, stringData: {value: secret}}
      ---
      {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}
  - do: api-deploy
    name: web
    replicas: 2
  - do: snapshot-save
    label: good
  - do: api-put
    name: later
    value: "written after the snapshot"
  - do: api-delete
    kind: configmap
    name: settings
  - do: api-delete
    kind: secret
    name: password
  - do: api-delete
    kind: service
    name: web
  - do: api-delete
    kind: deployment
    name: web
  - check: api-value
    name: settings
    absent: true
    list: true
    within: 10s
  - do: restore-prefix
    snapshot: good
    prefix: /registry/configmaps/default/settings
  - do: restore-prefix
    snapshot: good
    prefix: /registry/secrets/default/password
  - do: restore-prefix
    snapshot: good
    prefix: /registry/services/specs/default/web
  - do: restore-prefix
    snapshot: good
    prefix: /registry/deployments/default/web
  - check: api-value
    name: settings
    is: blue
    list: true
    within: 10s
  - check: api-value
    name: later
    is: "written after the snapshot"
    why: what was written since then is still there
  - do: api-scale
    name: web
    replicas: 3
    why: the Deployment is back
