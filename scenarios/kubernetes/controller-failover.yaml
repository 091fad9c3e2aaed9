# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: controller-failover
title: "The active controller manager died: when does the next one take over?"
why: >
  Each control plane node has a controller manager and a scheduler, but only the lease holders are active. If the
  holder dies, its lease has to expire first, which takes 15 seconds. Until then, Deployments don't scale up and lost
  Pods aren't replaced. Running Pods and the API are not affected. A scheduler that is stopped gracefully releases its
  lease, so the next one takes over within seconds. A controller manager doesn't do that.
tags: [kubernetes]
cluster: {members: 2, kubernetes: {control-planes: 2, controllers: true}}
steps:
  - break: stop
    member: m2
    process: kube-controller-manager
    as: away
    why: so that m1 gets the lease
  - break: stop
    member: m2
    process: kube-scheduler
    as: away-too
  - parallel:
      - check: api-lease
        holder: m1
        within: 40s
      - check: api-lease
        name: kube-scheduler
        holder: m1
        within: 40s
  - heal: away
  - heal: away-too
  - break: crash
    member: m1
    process: kube-controller-manager
    as: died
  - check: api-lease
    abandoned: true
    why: the dead one still holds the lease
  - check: api-lease
    holder: m2
    within: 30s
  - break: stop
    member: m1
    process: kube-scheduler
    as: stopped
  - check: api-lease
    name: kube-scheduler
    holder: m2
    within: 10s
    why: less than the 15-second lease
