# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: auth-on
title: Enable users and roles on a running cluster
why: >
  etcd uses the name in a client certificate as the user name, so these users need no passwords. After `auth enable` a
  client without a user can't do anything, even with a valid certificate. Users and roles are data: they survive the
  loss of the leader and replicate to new members.
tags: [security]
# Off, so that the drill needn't wait: etcd refuses changes until the members have been connected for 5 seconds.
cluster: {members: 3, spares: 1, heartbeat: 50ms, election: 500ms, flags: {strict-reconfig-check: "false"}}
load: {clients: 4, rate: 100/s, min-rate: 10/s, keys: 32}
steps:
  - do: put
    key: color
    value: blue
  - check: user
    name: stranger
    key: color
    may: both
    why: without authentication, any client can do anything
  - do: etcdctl
    args: [auth, enable]
    refused: root user does not exist
    why: protects against locking yourself out
  - do: etcdctl
    args: [user, add, root, --no-password]
  - do: etcdctl
    args: [user, grant-role, root, root]
  - do: etcdctl
    args: [role, add, guest]
  - do: etcdctl
    args: [role, grant-permission, guest, read, color]
  - do: etcdctl
    args: [user, add, reader, --no-password]
  - do: etcdctl
    args: [user, grant-role, reader, guest]
  - do: etcdctl
    args: [auth, enable]
    says: Authentication Enabled
  - check: user
    name: root
    key: color
    may: both
    within: 5s
  - check: user
    name: reader
    key: color
    may: read
    says: permission denied
  - check: user
    name: reader
    key: order/1
    may: nothing
  - check: user
    name: stranger
    key: color
    may: nothing
    says: permission denied
    why: a valid certificate, but no such user
  - break: crash
    member: leader
    as: loss
  - check: leader
    changed: true
    within: 10s
  - check: user
    name: reader
    key: color
    may: read
    within: 5s
    why: the new leader has the roles too
  - heal: loss
  - check: members
    healthy: 3
    equal: hash
    within: 10s
  - do: member-add
    member: m4
  - do: member-promote
    member: m4
  - do: move-leader
    to: m4
  - do: member-remove
    member: m2
  - check: user
    name: reader
    key: color
    may: read
    within: 5s
    why: the new member is the leader and has the roles too
  - do: snapshot
    member: m4
    file: with-users.db
  - check: members
    voters: 3
    healthy: 3
    equal: hash
    within: 10s
  - do: etcdctl
    args: [auth, disable]
    says: Authentication Disabled
  - check: user
    name: stranger
    key: color
    may: both
    within: 5s
expect:
  - outage.loss < 3s
