# yaml-language-server: $schema=../drill.schema.json
apiVersion: etcdrill/v1
kind: Drill
name: renumber-and-lose-disks
title: All hosts have new addresses, and two of three disks are lost
why: >
  No majority can start, so new addresses alone don't help. First make the old addresses work. Then the cluster
  continues with the survivor's data and gets its new addresses.
tags: [recovery, addresses]
cluster: {members: 3, leased-addresses: true}
steps:
  - do: put
    key: color
    value: blue
  - check: value
    key: color
    is: blue
    through: all
  - break: wipe
    member: m2, m3
    permanent: true
    as: lost
  - break: renumber
    member: m1, m2, m3
    as: moved
  - do: readdress
    serve-only: true
  - do: recover-quorum
  - do: readdress
  - check: value
    key: color
    is: blue
    through: all
    within: 10s
