# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: secrets-stay
title: Are keys or passwords left on the hosts?
why: >
  After renewals, a CA change and new passwords, the drill searches all hosts. Private keys must be in key files that
  only their owner can read, and every host must have its own. Passwords must not be in etcd's data or logs.
tags: [security, self-test]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
# No watches: a member that gets SIGTERM waits 5 seconds and more for open ones.
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32, watch: false}
steps:
  - check: secrets
    member: all
  - do: etcdctl
    args: [user, add, root, --interactive=false]
    password: first
  - do: etcdctl
    args: [user, grant-role, root, root]
  - do: etcdctl
    args: [auth, enable]
    says: Authentication Enabled
  - check: user
    name: root
    password: first
    may: both
    within: 15s
  - do: etcdctl
    args: [user, passwd, root, --interactive=false]
    password: second
  - check: user
    name: root
    password: second
    may: both
    within: 15s
  - do: renew
    member: all
    clients: true
  - do: trust
    member: all
    ca: both
    clients: true
  - break: certificate
    member: m3
    pair: server
    how: foreign
    as: foreign
  - check: secrets
    member: all
    passwords: [first, second]
    why: healing needs a copy of the right key, which must be safe too
  - heal: foreign
  - do: restart
    member: all
    rolling: true
    within: 60s
  - check: secrets
    member: all
    passwords: [first, second]
  - check: certificate
    member: all
  - check: members
    healthy: 3
    equal: hash
    within: 10s
