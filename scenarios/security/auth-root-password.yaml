# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: auth-root-password
title: The root password is lost
why: >
  Only root can set a new password, and etcd only stores a hash. If members check client certificates, a certificate
  issued to root works without a password: issue one and set a new password. So protect the CA key more carefully than
  any password.
tags: [security]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - do: etcdctl
    args: [user, add, root, --interactive=false]
    password: forgotten
    why: read from standard input, so that no password ends up in a file, a command or a log
  - do: etcdctl
    args: [user, grant-role, root, root]
  - do: etcdctl
    args: [auth, enable]
    says: Authentication Enabled
  - check: user
    name: root
    password: forgotten
    key: color
    may: both
    within: 15s
  - check: user
    name: root
    password: guessed
    key: color
    may: nothing
    says: authentication failed
    why: the right password is lost
  - check: user
    name: root
    key: color
    may: both
    why: a new certificate issued to root
  - do: etcdctl
    args: [user, passwd, root, --interactive=false]
    password: remembered
    why: set with this certificate
  - check: user
    name: root
    password: remembered
    key: color
    may: both
    within: 15s
  - check: user
    name: root
    password: forgotten
    key: color
    may: nothing
    says: authentication failed
    why: the old password is no longer valid
  - check: secrets
    member: all
    passwords: [forgotten, remembered]
    why: neither password is on any disk, not even in the WAL
  - check: members
    healthy: 3
    equal: hash
    within: 10s
expect:
  - outage < 3s
