# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: known-bug-21845-bad
title: A user can still write after the permission was lowered to read
why: >
  This bug affects all versions of etcd 3.5, 3.6 and 3.7 (etcd#21845). A role has two ranges that begin with the same
  key. Granting the second range again adds a permission instead of replacing the old one, so write access stays. This
  drill must fail.
tags: [known-bug, damage, bugs]
cluster: {members: 1, heartbeat: 50ms, election: 500ms}
steps:
  - do: requests
    send:
      - user-add user=ann
      - role-add role=app
      - assign user=ann role=app
      - permit a role=app may=read
      - permit a..c role=app may=both
      - permit a..c role=app may=read
      - auth-on
      - put b value=mine as=ann
