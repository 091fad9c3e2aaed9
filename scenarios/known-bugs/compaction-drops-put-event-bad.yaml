# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: compaction-drops-put-event-bad
title: A watch at the compacted revision misses a put
why: >
  This bug affects all versions of etcd 3.5, 3.6 and 3.7. A transaction puts a key and deletes an open-ended range that
  contains it. After a compaction at that revision, a watch that starts there gets only the deletion, and no error.
  This drill must fail.
tags: [known-bug, damage, bugs]
cluster: {members: 1, heartbeat: 50ms, election: 500ms}
steps:
  - do: requests
    send:
      - txn then(put a value=brief) then(del a..)
      - compact rev=now physical
      - watch a rev=now
