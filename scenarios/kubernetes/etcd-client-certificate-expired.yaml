# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: etcd-client-certificate-expired
title: etcd is healthy, but the API server gets no response. Has its certificate expired?
why: >
  The API server presents its own client certificate to etcd, apiserver-etcd-client. When it expires, nothing happens
  at first, because existing connections stay open. The next etcd restart closes them, and the API server only reports
  a timeout. etcd's log shows the cause. Renew the certificate: the API server picks up the new one automatically, and
  no data is touched.
tags: [kubernetes, security]
cluster: {members: 1, kubernetes: {control-planes: 1}}
steps:
  - break: api-certificate
    member: m1
    as: expired
  - check: api
    accepted: true
    why: its connections were opened before the certificate expired
  - do: restart
    member: m1
    ready: true
  - check: writes
    accepted: true
    why: etcd itself is healthy
  - check: health
    member: m1
    process: kube-apiserver
    status: 500
    says: "[-]etcd failed"
    within: 15s
  - check: api
    refused: true
  - check: process
    member: m1
    log: certificate has expired
    why: etcd says why it refuses the API server
  - heal: expired
  - check: api
    accepted: true
    within: 30s
