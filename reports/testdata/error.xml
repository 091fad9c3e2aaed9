<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="etcdrill" tests="1" failures="0" errors="1" skipped="0" time="1.300">
  <testsuite name="leader-kill" tests="1" failures="0" errors="1" skipped="0" time="1.300" timestamp="2026-11-12T14:03:07">
    <properties>
      <property name="id" value="leader-kill-x"></property>
      <property name="driver" value="docker"></property>
      <property name="seed" value="7"></property>
      <property name="verdict" value="error"></property>
      <property name="reason" value="the lab could not be brought up: m1: docker pull node: exit 1: no space left on device"></property>
      <property name="acked_writes" value="0"></property>
      <property name="unknown_writes" value="0"></property>
      <property name="linearizable" value="unknown"></property>
      <property name="repeat" value="etcdrill run leader-kill --driver docker --seed 7"></property>
      <property name="attachment" value="report.html"></property>
    </properties>
    <testcase classname="etcdrill.docker.leader-kill" name="set-up" time="1.300">
      <error message="leader-kill in 1.30s: the lab could not be brought up: m1: docker pull node: exit 1: no space left on device" type="error"><![CDATA[the lab could not be brought up: m1: docker pull node: exit 1: no space left on device]]></error>
      <system-out><![CDATA[m1$ docker pull node
no space left on device
(exit 1 after 1.10s)
]]></system-out>
    </testcase>
    <system-out><![CDATA[[[ATTACHMENT|report.html]]
]]></system-out>
    <system-err><![CDATA[history.jsonl was not written
]]></system-err>
  </testsuite>
</testsuites>
