# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: txn-keeps-deleted-key-bad
title: One transaction crashes etcd
why: >
  This bug affects all versions of etcd 3.5, 3.6 and 3.7. A transaction deletes an open-ended range, and then puts a
  key in it with ignore-value. etcd checks that the key exists before the transaction, and panics when it is gone. The
  transaction is in the WAL, so the member panics again whenever it starts. This drill must fail.
tags: [known-bug, damage, bugs]
cluster: {members: 1, heartbeat: 50ms, election: 500ms}
steps:
  - do: requests
    send:
      - put a value=old
      - txn then(del a..) then(put a keep-value)
