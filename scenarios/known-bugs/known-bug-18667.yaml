# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: known-bug-18667
title: A transaction was refused, but other members applied it
why: >
  This bug affects all versions of etcd 3.4, 3.5 and 3.6, and is fixed in 3.7.0 (etcd#18667). The transaction writes
  one key and reads one at a compacted revision. The member that received the request refuses the whole transaction,
  but the other members write the key. From then on the members' data differs, and there is no alarm.
tags: [known-bug, versions]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: put
    key: shape
    value: round
  - do: compact
  - do: txn
    key: color
    is: blue
    then: green
    read: shape
    read-revision: 2
    through: m1
    refused: required revision has been compacted
  - check: value
    key: color
    is: blue
    through: all
    otherwise: a transaction was refused to its client, and other members applied it
