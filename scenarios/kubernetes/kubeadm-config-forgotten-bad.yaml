# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: kubeadm-config-forgotten-bad
title: "I moved etcd by hand and it all works: what did I forget?"
why: >
  This drill must fail. kubeadm-config still says that etcd is a static Pod on each control plane. Nothing seems wrong
  until the next `kubeadm upgrade`, which points the API server at a new, empty etcd. See kubeadm-config-forgotten for
  the right way.
tags: [kubernetes, damage, switch]
cluster: {members: 1, spares: 1, kubernetes: {control-planes: 1, kubeadm: true}}
steps:
  - do: switch
    to: [m2]
    direct: true
  - break: kubeadm-config
    why: as if it had not been changed
  - check: api
    accepted: true
    why: nothing seems wrong
  - check: kubeadm-etcd
