# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: known-bug-22376-bad
title: A compaction loses a key that a transaction deleted and put
why: >
  This bug affects etcd from 3.4.34 and 3.5.16 on, including the newest versions (etcd#22376). A transaction deletes
  an open-ended range and puts a key in it. A compaction at that revision removes the new value. Reading the key would
  crash the member. After a restart it is healthy, and the key is gone. This drill must fail.
tags: [known-bug, damage, bugs]
cluster: {members: 1, heartbeat: 50ms, election: 500ms}
steps:
  - do: requests
    send:
      - put a value=old
      - txn then(del a..) then(put a value=new)
  - do: etcdctl
    args: [compact, "3", --physical]
    why: the revision of the transaction
  - do: restart
    member: m1
  - check: reads
    accepted: true
    within: 20s
  - check: value
    key: a
    is: new
    otherwise: a compaction has removed the current value of a key
