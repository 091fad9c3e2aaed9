# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: backup-list-prune
title: "Two backups have the same label: which one is restored?"
why: >
  Neither. etcdrill lists both and asks for a full name, rather than guess and restore the wrong one. `backup-prune`
  deletes old backups, but keeps the one that etcdrill saved itself before a restore.
tags: [backups, self-test]
cluster: {members: 1, heartbeat: 50ms, election: 500ms}
steps:
  - do: backup-save
    label: daily
    no-boot: true
    within: 60s
  - do: put
    key: color
    value: blue
  - do: backup-save
    label: daily
    no-boot: true
    within: 60s
  - do: backup-restore
    backup: daily
    refused: "Candidates: "
  - do: backup-delete
    backup: dai
    refused: "Candidates: "
    why: a name prefix is not enough
  - check: backup
    stored: 2
  - do: backup-restore
    backup: latest
    backup-first: true
    within: 120s
  - check: backup
    stored: 3
  - do: backup-save
    label: evening
    no-boot: true
    within: 60s
  - do: backup-prune
    keep: 1
  - check: backup
    stored: 2
    backup: before-backup-restore
    before: backup-restore
  - check: backup
    backup: evening
    live: "true"
  - do: backup-delete
    backup: before-backup-restore
  - check: backup
    stored: 1
