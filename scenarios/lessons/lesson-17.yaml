# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: lesson-17
title: Two sites can't survive the loss of either
why: >
  To carry on alone, a site needs more than half of the voters, and two sites can't both have that. With an even split,
  the loss of either stops the cluster. With an uneven one, the loss of the larger does. Takeaway: use three sites, none
  with half of the voters or more. The third needs only one member.
tags: [lesson, operator, raft, datacenter]
minutes: 5
cluster: {members: 4, spares: 1}
steps:
  - {do: put, key: color, value: blue}
  - ask: Site A has m1 and m2, and site B has m3 and m4. The link between the sites fails. Which site accepts writes?
    choices: [both, the one with the leader, neither]
    answer: neither
    because: >
      Each site has two of four voters, and needs three. It can't tell a broken link from the loss of the other site,
      so it would stop then too.
  - {break: cut, shape: halves, member: "m1, m2", mode: reject, as: even}
  - {check: leader, none: true, within: 60s, proves: "the leader stepped down, and nobody was elected"}
  - {check: writes, refused: true, through: "m1, m2, m3, m4", proves: neither site acknowledged a write}
  - ask: You repair the link and add m5 to site B, which then has three of five voters. Which site can you lose now?
    choices: [either one, only site A, only site B]
    answer: only site A
    because: Site B is a majority on its own, so site A can't be one. More members only change which site you depend on.
  - {heal: even}
  - {check: members, healthy: 4, within: 60s}
  - {do: member-add, member: m5, within: 60s}
  - {do: member-promote, member: m5, within: 60s}
  - {check: members, voters: 5, healthy: 5, within: 60s}
  - {break: cut, shape: halves, member: "m1, m2", mode: reject, as: uneven}
  - {check: writes, through: "m3, m4, m5", within: 60s, proves: "without site A, site B accepts writes"}
  - {check: writes, refused: true, through: "m1, m2", proves: "without site B, site A acknowledges none"}
  - ask: Now suppose that m5 is in a third site, C. Which site can you lose?
    choices: [any one of the three, only site C, any two]
    answer: any one of the three
    because: No site has more than two of the five voters, so the other two sites always have a majority.
  - {heal: uneven}
  - {check: members, healthy: 5, within: 60s}
  - {break: cut, shape: halves, member: "m1, m2", mode: reject, as: site-a}
  - {check: writes, through: "m3, m4, m5", within: 60s, proves: writes are accepted without site A}
  - {heal: site-a}
  - {break: cut, shape: halves, member: "m3, m4", mode: reject, as: site-b}
  - {check: writes, through: "m1, m2, m5", within: 60s, proves: writes are accepted without site B}
  - {heal: site-b}
  - {break: cut, member: m5, mode: reject, as: site-c}
  - {check: writes, through: "m1, m2, m3, m4", within: 60s, proves: writes are accepted without site C}
end: {voters: 5}
