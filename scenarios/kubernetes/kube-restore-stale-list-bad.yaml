# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: kube-restore-stale-list-bad
title: After a restore, kubectl get lists objects that don't exist
why: >
  A plain `etcdutl snapshot restore` rewinds the revisions. The API server kept running and its cache is at a higher
  revision, so it never relists. `kubectl get` is correct for a single object, but lists stay wrong indefinitely, and
  /readyz says ok. This drill must fail: kube-restore-stale-list shows the right way.
tags: [damage, kubernetes, recovery]
cluster: {members: 1, kubernetes: {control-planes: 1}}
steps:
  - do: snapshot
    member: m1
    file: saved/first.db
  - do: api-put
    name: ghost
    value: "written after the snapshot"
  - break: crash
    member: m1
    as: down
  - do: restore-alone
    member: m1
    from: m1
    file: saved/first.db
    token: a-new-one
    start: true
  - check: api
    accepted: true
    within: 30s
  - check: api-value
    name: ghost
    absent: true
    within: 10s
    why: requested by name, it doesn't exist
  - check: api-value
    name: ghost
    absent: true
    list: true
    within: 20s
    why: "the damage: it is still in the list"
end: {skip: "the drill ends with the damage"}
