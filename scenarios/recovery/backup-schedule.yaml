# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: backup-schedule
title: Which snapshots does a cleanup keep?
why: >
  `snapshot-prune` deletes old snapshots, but never the newest valid one. A damaged snapshot does not count, nor does
  one that can no longer be decrypted. Verify stored snapshots regularly, not just when you need them.
tags: [recovery]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: clock
    value: "12:00"
  - repeat: 4
    steps:
      - do: snapshot-save
        within: 60s
  - check: snapshot
    snapshot: latest
    stored: 4
    live: true
  - do: snapshot-prune
    keep: 2
  - check: snapshot
    snapshot: latest
    stored: 2
    live: true
    why: the newest snapshots are kept
  - do: put
    key: clock
    value: "12:01"
  - do: snapshot-save
    label: after-one-went
    within: 60s
  - check: snapshot
    snapshot: after-one-went
    stored: 3
    live: true
    why: a new name, although older snapshots were deleted
  - break: snapshot
    snapshot: latest
    what: flip
    key: clock
    as: rot
  - do: snapshot-verify
    snapshot: latest
    refused: "the file is damaged"
    why: a stored snapshot can be verified at any time
  - do: snapshot-prune
    keep: 1
  - check: snapshot
    stored: 2
    why: the newest one, and the newest valid one
  - heal: rot
  - do: snapshot-save
    label: for-a-lost-key
    recipients: [age198ywjc55qd0mt2hq6fhsppfdacmg8l83jhv9m8ycf65ekx6lk46sywrd68]
    within: 60s
    why: the private key for this recipient is lost
  - do: snapshot-verify
    snapshot: for-a-lost-key
    refused: "is encrypted"
  - do: snapshot-prune
    keep: 1
  - check: snapshot
    snapshot: after-one-went
    stored: 2
    why: a snapshot that cannot be decrypted does not count
