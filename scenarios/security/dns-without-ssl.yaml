# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: dns-without-ssl
title: DNS discovery fails because of missing -ssl records
why: >
  etcd looks up the records with and without -ssl, and uses what it finds. Without TLS only the second kind exists:
  since 3.5 that is just an error in the log, while 3.4 exited (etcd#11321). If only the wrong kind exists, every
  version exits.
tags: [security]
cluster: {members: 3, discovery: dns, tls: "off", heartbeat: 50ms, election: 500ms}
steps:
  - check: process
    member: all
    log: get cluster for etcd-server-ssl SRV.*no such host
  - check: process
    member: all
    log: get cluster for etcd-server SRV.*"found-cluster":\[.*http://.*http://.*http://
  - check: process
    member: all
    log: failed to resolve during SRV discovery
    why: etcd logs the error and continues
  - check: members
    healthy: 3
    listed: 3
    equal: hash
    within: 10s
  - do: put
    key: color
    value: blue
  - do: etcdctl
    args: [--discovery-srv=lab.test, --discovery-srv-name=c1, get, color]
    says: blue
  - do: etcdctl
    args: [--discovery-srv=lab.test, --discovery-srv-name=c1, --insecure-discovery=false, get, color]
    says: ignoring discovered insecure endpoint
    why: a client that insists on TLS ignores these records and uses --endpoints instead, without an error
  - break: wipe
    member: m1, m2, m3
    as: first
  - break: dns
    record: server-srv
    change: other-family
    as: family
  - do: start
    member: m1, m2, m3
    state: new
    empty: true
  - check: process
    member: m1, m2, m3
    running: false
    exit: exit 1
    log: discovery failed
    within: 20s
  - check: process
    member: m1, m2, m3
    log: cannot find local etcd member|scheme mismatch
  - heal: family
  - do: start
    member: m1, m2, m3
    state: new
    empty: true
  - check: members
    healthy: 3
    voters: 3
    listed: 3
    equal: hash
    within: 20s
