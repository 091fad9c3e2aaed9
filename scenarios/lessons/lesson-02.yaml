# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: lesson-02
title: The leader dies
why: >
  All the followers notice is that the heartbeats stop. They wait for an election timeout, then one of them asks for
  votes. This lab waits 5 to 10 seconds so that you can watch; the default is 1 to 2 seconds. Takeaway: a leader crash
  costs a short write outage, but no data. Stopping the leader gracefully costs almost nothing.
tags: [lesson, beginner]
minutes: 4
cluster: {members: 3, election: 5s}
load: {clients: 2, rate: 50/s, min-rate: 5/s, keys: 16, warmup: 2s, watch: false} # a member waits for open watches before it stops
steps:
  - ask: The leader is killed. How long does the cluster refuse writes?
    choices: [not at all, "about 100 ms, one heartbeat", "5 to 10 seconds, one election timeout", until it is restarted]
    measure: outage.killed
    because: The other two wait for an election timeout before they vote. Together they are a majority, so they elect a new leader.
  - break: crash
    member: leader
    as: killed
  - check: leader
    changed: true
    within: 60s
  - check: writes
    accepted: true
    within: 10s
  - ask: The old leader is restarted. Which member is the leader now?
    choices: [the old leader, the new leader, "none, until they have voted again"]
    because: A returning member follows the current leader. There is no reason for another election.
  - heal: killed
  - check: leader
    changed: true
    for: 2s
    why: the old leader has not taken over again
  - ask: This time the leader is stopped gracefully, as with systemctl stop. How long are writes unavailable?
    choices: [less than a second, 5 to 10 seconds, until it is restarted]
    measure: outage.stopped
    because: A leader that gets SIGTERM hands over leadership first. So always stop etcd rather than kill it.
  - break: stop
    member: leader
    as: stopped
  - check: leader
    changed: true
    within: 60s
  - check: writes
    accepted: true
    within: 10s
  - heal: stopped
  - check: members
    healthy: 3
    equal: hash
    within: 60s
expect:
  - outage.killed < 30s
