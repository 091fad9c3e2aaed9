# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: known-bug-18089
title: A watch misses a key deletion
why: >
  This bug affects etcd up to 3.5.15 and 3.4.33, and is fixed in 3.5.16 and 3.4.34 (etcd#18089). A watch is allowed to
  start at the compacted revision. If a key was deleted at that revision, the watch gets neither the deletion nor an
  error. A cache fed by the watch keeps the key.
tags: [known-bug, versions, watch]
cluster: {members: 1, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: delete
    key: color
    why: revision 3
  - do: put
    key: color
    value: green
  - do: compact
    revision: 3
    physical: true
  - do: watch
    name: late
    key: color
    from-revision: 3
  - check: watch
    name: late
    complete: true
    otherwise: a watch missed the deletion of a key, and got no error
