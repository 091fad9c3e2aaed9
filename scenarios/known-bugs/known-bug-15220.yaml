# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: known-bug-15220
title: etcd reports a watch as up to date, then sends older events
why: >
  This bug affects etcd up to 3.5.7 and 3.4.24, and is fixed in 3.5.8 and 3.4.25 (etcd#15220). A client asks for its
  watch's progress. etcd answers with its latest revision, although it hasn't sent all earlier events yet. A cache
  that relies on this answer serves stale data.
tags: [known-bug, versions, watch]
cluster: {members: 1, heartbeat: 50ms, election: 500ms}
steps:
  - do: seed
    count: 1000
    size: 16
  - repeat: 5
    steps:
      - do: watch
        name: old
        key: seed/
        prefix: true
        from-revision: 2
        progress: true
      - check: watch
        name: old
        complete: true
        otherwise: etcd said that a watch had all events, and sent some of them later
