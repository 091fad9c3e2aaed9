<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="etcdrill" tests="15" failures="0" errors="0" skipped="0" time="14.700">
  <testsuite name="leader-kill" tests="15" failures="0" errors="0" skipped="0" time="14.700" timestamp="2026-11-12T14:03:07">
    <properties>
      <property name="id" value="leader-kill-20261112-140307-7f3a"></property>
      <property name="driver" value="local"></property>
      <property name="seed" value="42"></property>
      <property name="verdict" value="pass"></property>
      <property name="reason" value="9 steps and 6 expectations passed"></property>
      <property name="write_outage_s" value="1.4"></property>
      <property name="resolution_s" value="0.022"></property>
      <property name="etcd_write_outage_s" value="1.316"></property>
      <property name="lost_writes" value="0"></property>
      <property name="acked_writes" value="1559"></property>
      <property name="unknown_writes" value="15"></property>
      <property name="linearizable" value="yes"></property>
      <property name="repeat" value="etcdrill run leader-kill --seed 42"></property>
      <property name="env.cpus" value="2"></property>
      <property name="env.etcd" value="3.7.3 (embedded)"></property>
      <property name="env.etcdrill" value="0.1.0"></property>
      <property name="env.filesystem" value="ext4"></property>
      <property name="env.fsync p99" value="3.1ms"></property>
      <property name="env.go" value="go1.26.8"></property>
      <property name="env.kernel" value="6.1.0"></property>
      <property name="env.os" value="linux/amd64"></property>
      <property name="attachment" value="report.html"></property>
    </properties>
    <testcase classname="etcdrill.local.leader-kill.steps" name="1 do put" time="0.031" line="12"></testcase>
    <testcase classname="etcdrill.local.leader-kill.steps" name="2 break crash leader" time="0.062" line="15"></testcase>
    <testcase classname="etcdrill.local.leader-kill.steps" name="3 check leader" time="1.243" line="19"></testcase>
    <testcase classname="etcdrill.local.leader-kill.steps" name="4 break crash leader" time="0.071" line="22"></testcase>
    <testcase classname="etcdrill.local.leader-kill.steps" name="5 check writes" time="3.000" line="25"></testcase>
    <testcase classname="etcdrill.local.leader-kill.steps" name="6 heal first" time="0.412" line="28"></testcase>
    <testcase classname="etcdrill.local.leader-kill.steps" name="7 check writes" time="0.824" line="29"></testcase>
    <testcase classname="etcdrill.local.leader-kill.steps" name="8 heal second" time="0.386" line="32"></testcase>
    <testcase classname="etcdrill.local.leader-kill.steps" name="9 check members" time="1.310" line="33"></testcase>
    <testcase classname="etcdrill.local.leader-kill.expectations" name="outage.first &lt; 5s" time="0.000"></testcase>
    <testcase classname="etcdrill.local.leader-kill.expectations" name="lost == 0" time="0.000"></testcase>
    <testcase classname="etcdrill.local.leader-kill.expectations" name="linearizable" time="0.000"></testcase>
    <testcase classname="etcdrill.local.leader-kill.expectations" name="resurrected == 0" time="0.000"></testcase>
    <testcase classname="etcdrill.local.leader-kill.expectations" name="revisions" time="0.000"></testcase>
    <testcase classname="etcdrill.local.leader-kill.expectations" name="watch" time="0.000"></testcase>
    <system-out><![CDATA[[[ATTACHMENT|report.html]]
]]></system-out>
  </testsuite>
</testsuites>
