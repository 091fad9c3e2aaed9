# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: known-bug-14571
title: A new member skips the writes of users
why: >
  This bug affects etcd 3.5.5, 3.4.20 and 3.4.21, and is fixed in 3.5.6 and 3.4.22 (etcd#14571). A member that joins
  through a snapshot doesn't load the permissions in it. It denies the writes that the other members apply, so its
  data differs, and there is no alarm.
tags: [known-bug, versions]
cluster: {members: 1, spares: 1, heartbeat: 50ms, election: 500ms, snapshot-count: 5, catch-up-entries: 1, flags: {strict-reconfig-check: "false"}}
end: {voters: 2}
steps:
  - do: requests
    send:
      - user-add user=ann
      - role-add role=app
      - assign user=ann role=app
      - permit a role=app may=write
      - auth-on
      - put a value=old as=ann
  - do: member-add
    member: m2
  - do: member-promote
    member: m2
  - do: requests
    through: m1
    send:
      - put a value=new as=ann
  - check: value
    key: a
    is: new
    through: all
    otherwise: the new member has skipped a write
