# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: kube-quorum-loss
title: "Two of three control planes lost their disks: is the cluster gone?"
why: >
  No. The last member refuses writes, because it can't know whether the others are only cut off. `recover-quorum`
  builds a new cluster on all nodes from its data. The API servers keep running and follow along. Anything that only
  the lost members had is counted as lost.
tags: [kubernetes, quorum, recovery]
cluster: {members: 3, kubernetes: {control-planes: 3}}
steps:
  - do: api-put
    name: color
    value: blue
  - break: wipe
    member: m1, m2
    permanent: true
    as: disks
  - check: api
    refused: true
  - do: recover-quorum
    within: 3m
  - check: api
    accepted: true
    through: m1, m2, m3
    within: 30s
  - check: api-value
    name: color
    is: blue
    list: true
    within: 10s
  - check: process
    member: m1, m2, m3
    process: kube-apiserver
    starts: 1
end: {voters: 3}
