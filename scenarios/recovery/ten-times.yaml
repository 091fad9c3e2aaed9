# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: ten-times
title: Does a restore still work after ten restores?
why: >
  A restore could leave something behind that breaks the next one: an old directory, a used token or a revision that
  was used before. The drill loses and restores all the data ten times, five times from the same old snapshot. Each
  time, the result is a new cluster with higher revisions than ever before.
tags: [recovery, self-test]
cluster: {members: 3, heartbeat: 50ms, election: 500ms}
steps:
  - do: put
    key: color
    value: blue
  - do: snapshot
    member: m1
    file: saved/oldest.db
  - repeat: 5
    steps:
      - do: snapshot
        member: m2
        file: saved/newest.db
        replace: true
      - break: wipe
        member: all
        permanent: true
        as: loss
      - do: restore
        from: m2
        file: saved/newest.db
        within: 60s
      - heal: loss
      - check: members
        healthy: 3
        voters: 3
        equal: hash
        cluster: other
        within: 15s
      - do: put
        key: order/1
        value: green
      - break: wipe
        member: all
        permanent: true
        as: loss-again
      - do: restore
        from: m1
        file: saved/oldest.db
        within: 60s
        why: the same snapshot every time
      - heal: loss-again
      - check: members
        healthy: 3
        voters: 3
        equal: hash
        cluster: other
        within: 15s
      - check: value
        key: color
        is: blue
        through: all
        within: 10s
      - check: value
        key: order/1
        absent: true
