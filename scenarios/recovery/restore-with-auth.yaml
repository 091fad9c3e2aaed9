# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: restore-with-auth
title: Restore a cluster with authentication enabled
why: >
  A snapshot contains users, roles and passwords, and only root can save one. After a restore the old passwords are
  valid again. If all of them are lost, use a client certificate issued to root: it needs no password.
tags: [recovery, security]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: etcdctl
    args: [user, add, root, --interactive=false]
    password: of-that-day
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
    name: stranger
    key: color
    may: nothing
    says: permission denied
    within: 15s
  - check: user
    name: reader
    key: color
    may: read
  - do: etcdctl
    args: [snapshot, save, refused.db, "--user=root:guessed"]
    through: m1
    refused: "authentication failed"
    why: refused, because a snapshot contains everything, even password hashes
  - check: file
    member: m1
    path: refused.db
    there: "false"
  - do: snapshot
    member: m1
    file: saved/with-users.db
    why: with root's certificate
  - do: etcdctl
    args: [user, passwd, root, --interactive=false]
    password: of-later
  - check: user
    name: root
    password: of-that-day
    key: color
    may: nothing
    says: authentication failed
    within: 15s
  - break: wipe
    member: all
    permanent: true
    as: loss
  - do: restore
    from: m1
    file: saved/with-users.db
    within: 90s
  - check: members
    healthy: 3
    voters: 3
    cluster: other
    equal: hash
    within: 15s
  - check: user
    name: reader
    key: color
    may: read
    within: 15s
  - check: user
    name: stranger
    key: color
    may: nothing
    says: permission denied
    why: authentication is enabled again
  - check: user
    name: root
    password: of-that-day
    key: color
    may: both
    within: 15s
    why: the passwords are the ones in the snapshot
  - check: user
    name: root
    password: of-later
    key: color
    may: nothing
    says: authentication failed
  - do: etcdctl
    args: [auth, disable]
    says: Authentication Disabled
    why: "the way out if all passwords are lost: root's certificate"
  - check: user
    name: stranger
    key: color
    may: both
    within: 15s
