# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: dns-srv-bootstrap
title: Start a cluster with DNS discovery
why: >
  Each member looks up `_etcd-server-ssl-c1._tcp`, finds itself by its address and gets the other members from the
  same answer. Clients use `_etcd-client-ssl-c1._tcp`. Members only need the records for their first start, but
  clients need them every time.
tags: [security, teaching]
cluster: {members: 3, discovery: dns, heartbeat: 50ms, election: 500ms}
# No watches: a member that gets SIGTERM waits 5 seconds and more for open ones.
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32, watch: false}
steps:
  - check: process
    member: all
    log: get cluster for etcd-server-ssl SRV.*"found-cluster":\[.*lab\.test.*lab\.test.*lab\.test
    why: three members, discovered through DNS
  - check: process
    member: m2
    log: get cluster for etcd-server-ssl SRV.*"found-cluster":\[.*"0=https.*"m2=https://m2\.lab\.test.*"1=https
    why: a member knows its own name, and numbers the others until they connect
  - check: members
    voters: 3
    listed: 3
    healthy: 3
    equal: hash
    within: 10s
  - check: certificate
    member: all
    pair: peer
    why: the certificate has the same hostname as the record
  - do: put
    key: color
    value: blue
  - do: etcdctl
    args: [--discovery-srv=lab.test, --discovery-srv-name=c1, --insecure-discovery=false, endpoint, health, --cluster]
    says: m3.client.lab.test
    why: >-
      the client also checks that the members belong to this domain. Without --cluster, this etcdctl command doesn't
      query DNS
  - do: etcdctl
    args: [--discovery-srv=lab.test, --discovery-srv-name=c1, get, color]
    says: blue
  - do: reconfigure
    member: all
    set: {initial-cluster-state: existing}
    restart: false
    why: the value new is only for the first start
  - do: restart
    member: all
    rolling: true
    within: 90s
  - break: dns
    record: server-srv
    change: missing
    as: records
    why: the records are deleted
  - check: writes
    accepted: true
    within: 5s
    for: 2s
  - do: restart
    member: m2
    ready: true
    why: m2 has a WAL and does not need the records
  - check: process
    member: m2
    log: ready to serve client requests
    within: 10s
  - check: members
    healthy: 3
    listed: 3
    cluster: same
    equal: hash
    within: 10s
  - heal: records
  - break: dns
    record: client-srv
    change: missing
    as: doors
  - do: etcdctl
    args: [--discovery-srv=lab.test, --discovery-srv-name=c1, get, color]
    refused: no such host
    why: a client looks up the records on every start
  - heal: doors
  - do: etcdctl
    args: [--discovery-srv=lab.test, --discovery-srv-name=c1, get, color]
    says: blue
