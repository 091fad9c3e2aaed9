# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: api-server-comes-back
title: I killed the API server and it came back. How do I stop it?
why: >
  kubeadm runs the control plane as static Pods: the kubelet starts every Pod whose manifest is in
  /etc/kubernetes/manifests, even after you kill it. To stop one, move its manifest to another directory and wait
  until the process has exited. Move it back to start the Pod again. No API server is needed for that.
tags: [kubernetes]
cluster: {members: 1, kubernetes: {control-planes: 1, kubeadm: true}}
steps:
  - break: crash
    member: m1
    process: kube-apiserver
    revived: true
    as: killed
    within: 2m
    why: the kubelet starts another one
  - check: api
    accepted: true
    within: 2m
  - heal: killed
  - break: stop
    member: m1
    process: kube-apiserver
    as: stopped
    within: 2m
    why: without its manifest, it stays down
  - check: process
    member: m1
    process: kube-apiserver
    running: false
    for: 15s
  - check: api
    refused: true
  - heal: stopped
    within: 2m
  - check: api
    accepted: true
    within: 2m
