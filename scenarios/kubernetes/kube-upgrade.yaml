# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: kube-upgrade
title: "Upgrade Kubernetes with kubeadm: does the API stay up, and can I roll back?"
why: >
  Control plane nodes are upgraded one at a time, and the balancer uses the ones that are serving. Pods keep running.
  The first attempt is interrupted after one node and rolled back: that node gets its old binaries and manifests back.
  Specify the binaries for both versions: --kube-dir OLD --set KUBE_NEW=NEW.
tags: [kubernetes, upgrade]
cluster: {members: 3, kubernetes: {control-planes: 3, workers: 1, balancer: haproxy}}
load: {api: true, clients: 2, rate: 20/s, probe: 50ms}
steps:
  - do: api-deploy
    name: web
    replicas: 2
  - check: api-pods
    labels: app=web
    running: 2
    within: 30s
  - do: upgrade-kubernetes
    to-dir: ${var:KUBE_NEW}
    cut: 5
    within: 15m
    why: killed once one control plane node runs the new version
  - check: api
    accepted: true
    through: m1, m2, m3
    within: 30s
  - do: rollback
    within: 15m
  - check: api-nodes
    within: 30s
  - do: upgrade-kubernetes
    to-dir: ${var:KUBE_NEW}
    within: 30m
  - check: api-nodes
    within: 30s
  - check: api-pods
    labels: app=web
    running: 2
    within: 30s
  - do: upgrade-kubernetes
    to-dir: ${var:KUBE_NEW}
    within: 1m
    why: "run again: there is nothing left to do"
expect:
  - lost == 0
  - outage < 5s
