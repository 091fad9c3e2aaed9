# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: kube-removed-kind
title: Which objects in an old snapshot can a newer Kubernetes not read?
why: >
  A Kubernetes release can remove a kind. Its objects stay in etcd, but the API no longer shows them, and there is no
  error. To test this with your data before an upgrade, copy your cluster with the new release: `etcdrill up next
  --like prod --kube-dir DIRECTORY`, then `etcdrill check api-readable`.
tags: [kubernetes, recovery, upgrade]
cluster: {members: 1, kubernetes: {control-planes: 1}}
steps:
  - check: api-readable
    why: a new cluster has only what its API shows
  - do: put
    key: /registry/podsecuritypolicy/restricted
    value: '{"apiVersion": "policy/v1beta1", "kind": "PodSecurityPolicy", "metadata": {"name": "restricted"}, "spec": {}}'
    why: as a version before 1.25 stored it
  - do: api-put
    name: color
    value: blue
  - do: snapshot-save
    label: old
  - do: restore
    file: old
    force: true
    within: 2m
  - check: api-value
    name: color
    is: blue
    within: 20s
  - check: api-readable
    except: [PodSecurityPolicy]
    within: 20s
