# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: backup-archive-damaged
title: The backup archive was damaged in transit
why: >
  An archive comes back with a changed byte, truncated, with a part missing, with a path that escapes it, or with a
  link. etcdrill refuses each one before unpacking anything, and no host is changed. The intact archive restores the
  cluster after a total loss.
tags: [backups, recovery, security, self-test]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: backup-save
    label: carried
    no-boot: true
    within: 60s
  - do: backup-export
    backup: carried
    file: carried.tar
  - do: backup-delete
    backup: carried
  - check: backup
    stored: 0
  - break: backup
    file: carried.tar
    what: flip
    as: flip
  - do: backup-import
    file: carried.tar
    refused: archive carried.tar
  - heal: flip
  - break: backup
    file: carried.tar
    what: truncate
    as: truncate
  - do: backup-import
    file: carried.tar
    refused: archive carried.tar
  - heal: truncate
  - break: backup
    file: carried.tar
    what: missing
    as: missing
  - do: backup-import
    file: carried.tar
    refused: its end
  - heal: missing
  - break: backup
    file: carried.tar
    what: outside
    as: outside
  - do: backup-import
    file: carried.tar
    refused: outside
  - heal: outside
  - break: backup
    file: carried.tar
    what: link
    as: link
  - do: backup-import
    file: carried.tar
    refused: /etc/passwd
  - heal: link
  - check: backup
    stored: 0
    why: nothing from a refused archive was stored
  - do: backup-import
    file: carried.tar
  - break: wipe
    member: all
    permanent: true
    as: loss
  - do: backup-restore
    backup: carried
    within: 120s
  - check: members
    healthy: 3
    equal: hash
    within: 15s
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
