# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: snapshot-newer-version
title: The snapshot is from a newer etcd version
why: >
  `etcdutl` restores it without an error, but then etcd refuses to start. Since 3.6 the file records the version it
  requires. etcdrill checks it before it changes anything: use the newer etcd for the restore.
tags: [recovery, self-test]
cluster: {members: 1, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: snapshot-save
    label: ours
  - do: snapshot-verify
    snapshot: ours
  - break: snapshot
    snapshot: ours
    what: newer
    as: damage
  - do: snapshot-verify
    snapshot: ours
    refused: "storage version"
  - check: snapshot
    stored: 1
    why: refused, but not deleted
  - heal: damage
  - check: snapshot
    snapshot: ours
    live: true
    why: the right version again, and it matches the cluster
