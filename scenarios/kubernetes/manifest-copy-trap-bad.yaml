# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: manifest-copy-trap-bad
title: I changed an API server flag, but it still runs with the old one
why: >
  This drill must fail. A copy of the old manifest was kept in /etc/kubernetes/manifests. The kubelet runs every file
  in there, whatever its extension, but only one API server at a time: the one from the copy keeps running, and the
  changed one never starts. See manifest-copy-trap for the right way.
tags: [kubernetes, damage]
cluster: {members: 1, kubernetes: {control-planes: 1, kubeadm: true}}
steps:
  - do: reconfigure
    member: m1
    process: kube-apiserver
    set: {profiling: "false"}
    copy: true
  - check: process
    member: m1
    process: kube-apiserver
    args: --profiling=false
    within: 2m
