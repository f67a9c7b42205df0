<crm_mon version="2.1.5">
  <pacemakerd sys_from="pacemakerd" state="running" last_updated="2026-12-26 00:36:05Z"/>
  <summary>
    <stack type="corosync"/>
    <current_dc present="true" version="2.1.5-a3f44794f94" name="n2" id="2" with_quorum="true" mixed_version="false"/>
    <last_update time="Sat Dec 26 00:36:06 2026"/>
    <last_change time="Sat Dec 26 00:36:03 2026" user="root" client="crm_resource" origin="n1"/>
    <nodes_configured number="3"/>
    <resources_configured number="13" disabled="1" blocked="0"/>
    <cluster_options stonith-enabled="true" symmetric-cluster="true" no-quorum-policy="stop" maintenance-mode="false" stop-all-resources="false" stonith-timeout-ms="60000" priority-fencing-delay-ms="0"/>
  </summary>
  <nodes>
    <node name="n1" id="1" online="true" standby="false" standby_onfail="false" maintenance="true" pending="false" unclean="false" health="green" feature_set="3.16.1" shutdown="false" expected_up="true" is_dc="false" resources_running="3" type="member"/>
    <node name="n2" id="2" online="true" standby="true" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.16.1" shutdown="false" expected_up="true" is_dc="true" resources_running="0" type="member"/>
    <node name="n3" id="3" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.16.1" shutdown="false" expected_up="true" is_dc="false" resources_running="7" type="member"/>
  </nodes>
  <resources>
    <resource id="fence" resource_agent="stonith:fence_note" role="Started" active="true" orphaned="false" blocked="false" managed="false" failed="false" failure_ignored="false" nodes_running_on="1">
      <node name="n1" id="1" cached="true"/>
    </resource>
    <resource id="app" resource_agent="ocf:pacemaker:Dummy" role="Started" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
      <node name="n3" id="3" cached="true"/>
    </resource>
    <resource id="db" resource_agent="ocf:pacemaker:Dummy" role="Started" active="true" orphaned="false" blocked="false" managed="false" failed="false" failure_ignored="false" nodes_running_on="1">
      <node name="n3" id="3" cached="true"/>
    </resource>
    <group id="web" number_resources="2" managed="true" disabled="false">
      <resource id="ip" resource_agent="ocf:pacemaker:Dummy" role="Started" active="true" orphaned="false" blocked="false" managed="false" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="n3" id="3" cached="true"/>
      </resource>
      <resource id="httpd" resource_agent="ocf:pacemaker:Dummy" role="Started" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="n3" id="3" cached="true"/>
      </resource>
    </group>
    <clone id="ping-clone" multi_state="false" unique="false" managed="true" disabled="false" failed="false" failure_ignored="false">
      <resource id="ping" resource_agent="ocf:pacemaker:Dummy" role="Started" active="true" orphaned="false" blocked="false" managed="false" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="n1" id="1" cached="true"/>
      </resource>
      <resource id="ping" resource_agent="ocf:pacemaker:Dummy" role="Started" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="n3" id="3" cached="true"/>
      </resource>
      <resource id="ping" resource_agent="ocf:pacemaker:Dummy" role="Stopped" active="false" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="0"/>
    </clone>
    <clone id="pg-clone" multi_state="true" unique="false" managed="true" disabled="false" failed="false" failure_ignored="false">
      <resource id="pg" resource_agent="ocf:pacemaker:Stateful" role="Unpromoted" active="true" orphaned="false" blocked="false" managed="false" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="n1" id="1" cached="true"/>
      </resource>
      <resource id="pg" resource_agent="ocf:pacemaker:Stateful" role="Promoted" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="n3" id="3" cached="true"/>
      </resource>
      <resource id="pg" resource_agent="ocf:pacemaker:Stateful" role="Stopped" active="false" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="0"/>
    </clone>
    <resource id="vm" resource_agent="ocf:pacemaker:Dummy" role="Started" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
      <node name="n3" id="3" cached="true"/>
    </resource>
    <resource id="off" resource_agent="ocf:pacemaker:Dummy" role="Stopped" target_role="Stopped" active="false" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="0"/>
  </resources>
  <node_attributes>
    <node name="n1">
      <attribute name="maintenance" value="on"/>
      <attribute name="master-pg" value="5"/>
    </node>
    <node name="n3">
      <attribute name="master-pg" value="10"/>
    </node>
  </node_attributes>
  <node_history>
    <node name="n2">
      <resource_history id="ping" orphan="false" migration-threshold="1000000">
        <operation_history call="42" task="stop" rc="0" rc_text="ok" last-rc-change="Sat Dec 26 00:36:02 2026" exec-time="36ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="pg" orphan="false" migration-threshold="1000000">
        <operation_history call="43" task="stop" rc="0" rc_text="ok" last-rc-change="Sat Dec 26 00:36:02 2026" exec-time="128ms" queue-time="0ms"/>
      </resource_history>
    </node>
    <node name="n1">
      <resource_history id="fence" orphan="false" migration-threshold="1000000">
        <operation_history call="6" task="start" rc="0" rc_text="ok" last-rc-change="Sat Dec 26 00:35:54 2026" exec-time="12ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="ping" orphan="false" migration-threshold="1000000">
        <operation_history call="41" task="start" rc="0" rc_text="ok" last-rc-change="Sat Dec 26 00:35:56 2026" exec-time="58ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="pg" orphan="false" migration-threshold="1000000">
        <operation_history call="42" task="start" rc="0" rc_text="ok" last-rc-change="Sat Dec 26 00:35:56 2026" exec-time="138ms" queue-time="0ms"/>
      </resource_history>
    </node>
    <node name="n3">
      <resource_history id="app" orphan="false" migration-threshold="1000000" fail-count="2" last-failure="Sat Dec 26 00:36:03 2026">
        <operation_history call="20" task="asyncmon" rc="1" rc_text="error" last-rc-change="Sat Dec 26 00:36:02 2026" exec-time="0ms" queue-time="0ms"/>
        <operation_history call="51" task="start" rc="0" rc_text="ok" last-rc-change="Sat Dec 26 00:36:03 2026" exec-time="35ms" queue-time="0ms"/>
        <operation_history call="52" task="monitor" rc="0" rc_text="ok" interval="1000ms" last-rc-change="Sat Dec 26 00:36:03 2026" exec-time="29ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="db" orphan="false" migration-threshold="1000000">
        <operation_history call="20" task="start" rc="0" rc_text="ok" last-rc-change="Sat Dec 26 00:35:55 2026" exec-time="74ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="ip" orphan="false" migration-threshold="1000000">
        <operation_history call="21" task="start" rc="0" rc_text="ok" last-rc-change="Sat Dec 26 00:35:55 2026" exec-time="113ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="httpd" orphan="false" migration-threshold="1000000">
        <operation_history call="35" task="start" rc="0" rc_text="ok" last-rc-change="Sat Dec 26 00:35:56 2026" exec-time="69ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="ping" orphan="false" migration-threshold="1000000">
        <operation_history call="37" task="start" rc="0" rc_text="ok" last-rc-change="Sat Dec 26 00:35:56 2026" exec-time="84ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="pg" orphan="false" migration-threshold="1000000">
        <operation_history call="48" task="promote" rc="0" rc_text="ok" last-rc-change="Sat Dec 26 00:35:56 2026" exec-time="103ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="vm" orphan="false" migration-threshold="1000000">
        <operation_history call="43" task="start" rc="0" rc_text="ok" last-rc-change="Sat Dec 26 00:35:56 2026" exec-time="62ms" queue-time="0ms"/>
      </resource_history>
    </node>
  </node_history>
  <failures>
    <failure op_key="app_asyncmon_0" node="n3" exitstatus="error" exitreason="Simulated failure" exitcode="1" call="20" status="complete" last-rc-change="2026-12-26 00:36:02Z" queued="0" exec="0" interval="0" task="asyncmon"/>
  </failures>
  <bans>
    <ban id="l2" resource="db" node="n2" weight="-1000000" promoted-only="false" master_only="false"/>
    <ban id="l1" resource="db" node="n1" weight="-1000000" promoted-only="false" master_only="false"/>
  </bans>
</crm_mon>
