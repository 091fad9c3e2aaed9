# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: manifest-copy-trap
title: How do I change an API server flag on a kubeadm cluster?
why: >
  Edit its manifest. The kubelet replaces the API server automatically, which takes up to a minute. Keep copies of the
  old manifest outside /etc/kubernetes/manifests: the kubelet runs every file in there, even one ending in .bak. Then
  verify the new process's command line before you move on to the next control plane node.
tags: [kubernetes]
cluster: {members: 1, kubernetes: {control-planes: 1, kubeadm: true}}
steps:
  - do: reconfigure
    member: m1
    process: kube-apiserver
    set: {profiling: "false"}
  - check: process
    member: m1
    process: kube-apiserver
    args: --profiling=false
    within: 3m
  - check: api
    accepted: true
    within: 60s
