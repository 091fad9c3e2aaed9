# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: deleted-keys-bad
title: The deleted keys are back, and everyone else's writes are gone
why: >
  A prefix was deleted, and the whole cluster was restored from last night's snapshot. That takes all other keys
  back to last night too. This drill must fail: a write that had nothing to do with the mistake is lost.
  deleted-keys shows the right way.
tags: [damage, recovery, teaching]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - {do: put, key: shop/color, value: blue}
  - {do: put, key: bank/rates, value: blue}
  - {do: snapshot-save, label: last-night}
  - {do: delete, key: shop/, prefix: true, why: the mistake}
  - {do: put, key: bank/rates, value: green, why: other clients keep working}
  - {do: restore, file: last-night, force: true, within: 60s, why: overrides etcdrill's refusal}
  - {check: value, key: shop/color, is: blue, within: 10s, why: it looks like a success}
  - {check: value, key: bank/rates, is: green}
