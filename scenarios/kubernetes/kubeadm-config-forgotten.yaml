# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: kubeadm-config-forgotten
title: "I moved etcd to other hosts: will the next `kubeadm upgrade` find it?"
why: >
  Only if kubeadm-config lists the new members. That is where kubeadm looks up which etcd the API server uses, so
  `switch` updates it too. Before an upgrade, `kubeadm upgrade diff` shows what would change.
tags: [kubernetes, switch]
cluster: {members: 1, spares: 1, kubernetes: {control-planes: 1, kubeadm: true}}
steps:
  - do: switch
    to: [m2]
    direct: true
    why: the API server points to the new member
  - check: kubeadm-etcd
    within: 30s
