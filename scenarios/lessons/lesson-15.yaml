# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: lesson-15
title: "A write timed out: did it happen?"
why: >
  A leader stores a write in its log first, and answers once a majority has it. If the client gives up in between, the
  entry stays. It is committed if the next leader has it, and replaced if not. The client sees a timeout both
  times. Takeaway: a timeout means "unknown", not "failed". Make writes safe to repeat, for example with a transaction
  that compares the key's revision.
tags: [lesson, beginner, raft, timeout]
minutes: 5
# A leader without a majority steps down after one or two election timeouts. Each write must reach m1 before that.
cluster: {members: 3, election: 5s}
steps:
  - {do: move-leader, to: m1}
  - {do: put, key: color, value: blue}
  - ask: color is blue. Both followers crash, and you write green through the leader. What does your client get?
    choices: ["OK, from the leader alone", no answer until it times out]
    answer: no answer until it times out
    because: m1 stores the entry in its log and waits, because one of three can't commit it.
  - {break: crash, member: m3, as: m3-down}
  - {break: crash, member: m2, as: m2-down}
  - do: etcdctl
    args: [put, color, green]
    through: m1
    timeout: 3s
    refused: "Error:" # The wording depends on whether etcdctl or etcd notices the deadline first.
    proves: the write of green ended with an error
  - {check: value, key: color, is: blue, serializable: true, through: m1, within: 10s, proves: m1 had not applied it then}
  - ask: Your client has given up. Now one follower returns. What is color?
    choices: ["blue, because the write failed", green, it depends on the member that you ask]
    answer: green
    because: The timeout only ended the client's wait. m1 sent the entry to m2, and two of three are a majority, so it was committed.
  - {heal: m2-down, within: 60s}
  - {check: value, key: color, is: green, through: "m1, m2", within: 60s, proves: "with m2 back, color is green, though nobody wrote it again"}
  - {heal: m3-down, within: 60s}
  - {check: members, healthy: 3, equal: hash, within: 60s}
  - {do: move-leader, to: m1}
  - ask: Now the leader, m1, is cut off, and your write of red to it times out. What do m2 and m3 do?
    choices: [they wait for m1, they elect a leader and go on without red]
    answer: they elect a leader and go on without red
    because: They are a majority, and have never heard of red. Now the logs have different entries at the same index.
  - {break: cut, member: m1, mode: reject, as: alone}
  - do: etcdctl
    args: [put, color, red]
    through: m1
    timeout: 3s
    refused: "Error:"
    proves: the write of red ended with an error too
  - {check: leader, changed: true, within: 60s}
  - {check: writes, through: "m2, m3", within: 60s, proves: m2 and m3 went on without m1}
  - ask: The network heals, and m1 still has red in its log. What is color?
    choices: [green, "red, like green before", it depends on the member that you ask]
    answer: green
    because: >
      Only m1 had stored red. The new leader committed another entry at the same index, in a higher term, and m1 had
      to replace its own. So the same timeout can mean either outcome.
  - {heal: alone}
  - {check: process, member: m1, log: found conflict at index, within: 60s, proves: "m1 had stored an entry, and found it in conflict with the new leader's"}
  - {check: value, key: color, is: green, through: all, within: 60s, proves: color is green on all three members}
