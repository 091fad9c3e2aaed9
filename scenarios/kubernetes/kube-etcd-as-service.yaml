# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: kube-etcd-as-service
title: Can etcd leave kubeadm's static Pods without new machines?
why: >
  Yes. `run-by systemd` stops one member at a time, and systemd starts it again on the same host, with the same data
  and address. So the API servers need no change. kubeadm learns that etcd is external, and a Kubernetes upgrade
  leaves it alone. `run-by kubelet` reverses the change.
tags: [kubernetes, switch]
cluster: {members: 3, kubernetes: {control-planes: 3, kubeadm: true}}
load: {api: true, clients: 2, rate: 20/s, probe: 50ms}
steps:
  - do: run-by
    by: systemd
  - check: members
    voters: 3
    healthy: 3
    equal: hash
    within: 10s
  - check: kubeadm-etcd
    within: 30s
  - check: process
    member: m1, m2, m3
    process: kube-apiserver
    starts: 1
    why: no API server was restarted
  - do: run-by
    by: kubelet
  - check: members
    voters: 3
    healthy: 3
    equal: hash
    within: 10s
  - check: kubeadm-etcd
    within: 30s
expect:
  - lost == 0
  - outage < 5s
