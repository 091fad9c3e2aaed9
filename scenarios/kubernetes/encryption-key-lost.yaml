# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: encryption-key-lost
title: "The snapshot is good, but the key for its Secrets is gone"
why: >
  API servers can encrypt Secrets before they store them in etcd. The key is in a file on their hosts, not in etcd.
  Once the hosts have been rebuilt, a snapshot would bring back all the Secrets, but no API server could read them. So
  etcdrill compares the key before it restores, not after. `backup save --recipients` saves the key as well.
tags: [kubernetes, backup, security]
cluster: {members: 1, kubernetes: {control-planes: 1, encrypt: true}}
steps:
  - do: api-apply
    manifest: |
      {apiVersion: v1, kind: Secret, metadata: {name: password}, stringData: {value: secret}}
  - check: api-secrets
  - do: snapshot-save
    label: good
  - break: encryption-key
    as: rebuilt
    member: m1
  - check: api-secrets
    unreadable: true
  - do: restore
    file: good
    force: true
    within: 2m
    refused: another encryption key
  - heal: rebuilt
  - do: restore
    file: good
    force: true
    within: 2m
  - check: api-secrets
    within: 30s
end: {voters: 1}
