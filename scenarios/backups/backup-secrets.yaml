# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: backup-secrets
title: Does a backup contain private keys?
why: >
  By default it contains only checksums of certificates and keys, so a stolen backup reveals no keys. With
  `recipients`, the backup includes the keys, encrypted for those recipients. On the hosts, private keys exist only in
  key files.
tags: [backups, security]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: backup-save
    label: sealed
    recipients: [age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p]
    no-boot: true
    within: 60s
    why: the key that decrypts this backup is not on this host
  - do: backup-save
    label: plain
    no-boot: true
    within: 60s
  - check: secrets
    member: all
  - do: backup-restore
    backup: plain
    within: 120s
    why: the keys are still on the hosts, and their checksums match
  - check: members
    healthy: 3
    equal: hash
    within: 15s
  - check: secrets
    member: all
    why: the files that were moved aside are safe too
