# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: lesson-14
title: Why etcd waits for the disk
why: >
  A write to a file only reaches the kernel's memory, and a power cut takes that away. So etcd syncs its write-ahead
  log (WAL) to the disk before it answers. Takeaway: the disk's sync time is the price of every write. Buy a faster
  disk, and never switch syncs off: the drill power-off-bad shows what that costs.
tags: [lesson, operator]
minutes: 6
cluster: {members: 3, flags: {backend-batch-interval: 1h}}
steps:
  - {do: put, key: color, value: blue, why: this lab writes its databases only once an hour}
  - ask: etcd has just acknowledged the write, and no database file has it yet. All three hosts lose power. Is the write lost?
    choices: ["yes", only on the followers, "no"]
    answer: "no"
    because: etcd answered only after a majority had synced the entry to their WALs. At the next start, each member replays its WAL.
  - {break: power-off, member: all, as: blackout}
  - {heal: blackout, within: 3m}
  - {check: value, key: color, is: blue, through: all, within: 30s, proves: the write has survived on every member}
  - {check: term, grew: true, within: 30s, why: the members have restarted and voted again}
  - {do: put, key: color, value: green}
  - ask: To test that etcd really syncs, you kill all members with kill -9. Would an etcd that never syncs lose the write?
    choices: ["yes", "no"]
    answer: "no"
    because: The kernel keeps what a killed process has written. Only a power cut tells a synced write from one that is not.
  - {break: crash, member: all, for: 100ms}
  - {check: value, key: color, is: green, within: 30s, proves: "the write is there, as it would be without any sync"}
