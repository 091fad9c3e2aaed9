<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="etcdrill" tests="1" failures="0" errors="0" skipped="1" time="0.000">
  <testsuite name="slow-disk" tests="1" failures="0" errors="0" skipped="1" time="0.000" timestamp="2026-11-12T14:03:07">
    <properties>
      <property name="id" value="slow-disk-x"></property>
      <property name="driver" value="local"></property>
      <property name="seed" value="1"></property>
      <property name="verdict" value="skipped"></property>
      <property name="reason" value="the local driver cannot do it here: trace: strace is not installed"></property>
      <property name="acked_writes" value="0"></property>
      <property name="unknown_writes" value="0"></property>
      <property name="linearizable" value="unknown"></property>
      <property name="repeat" value=""></property>
      <property name="attachment" value="report.html"></property>
    </properties>
    <testcase classname="etcdrill.local.slow-disk" name="verdict" time="0.000">
      <skipped message="slow-disk: the local driver cannot do it here: trace: strace is not installed"><![CDATA[the local driver cannot do it here: trace: strace is not installed]]></skipped>
    </testcase>
    <system-out><![CDATA[[[ATTACHMENT|report.html]]
]]></system-out>
  </testsuite>
</testsuites>
