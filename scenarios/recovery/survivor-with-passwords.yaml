# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: survivor-with-passwords
title: Recover quorum from one member, with auth enabled
why: >
  Two of three disks are lost. The last member has the latest write in its log, but no proof that it was committed,
  because it crashed right afterwards. etcd with `--force-new-cluster` would drop it. `recover-quorum` keeps it, and
  doesn't need a password to do so.
tags: [recovery, quorum, security]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: etcdctl
    args: [user, add, root, --interactive=false]
    password: secret
  - do: etcdctl
    args: [user, grant-role, root, root]
  - do: put
    key: color
    value: blue
  - do: etcdctl
    args: [auth, enable]
    says: Authentication Enabled
    why: the last log entry
  - break: crash
    member: all
    as: dead
  - break: wipe
    member: m1, m2
    permanent: true
    as: lost
  - do: recover-quorum
    within: 90s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
