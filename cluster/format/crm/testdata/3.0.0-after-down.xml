<pacemaker-result api-version="2.38" request="crm_mon --output-as=xml -r">
  <summary>
    <stack type="corosync"/>
    <current_dc present="true" version="3.0.0-3.0.0" name="n3" id="3" with_quorum="true" mixed_version="false"/>
    <last_update time="Sat Dec 26 00:36:08 2026"/>
    <last_change time="Sat Dec 26 00:35:58 2026" user="root" client="root" origin="n1"/>
    <nodes_configured number="3"/>
    <resources_configured number="13" disabled="1" blocked="0"/>
    <cluster_options stonith-enabled="true" symmetric-cluster="true" no-quorum-policy="stop" maintenance-mode="false" stop-all-resources="false" stonith-timeout-ms="60000" priority-fencing-delay-ms="0"/>
  </summary>
  <nodes>
    <node name="n1" id="1" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.20.0" shutdown="false" expected_up="true" is_dc="false" resources_running="5" type="member"/>
    <node name="n2" id="2" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.20.0" shutdown="false" expected_up="true" is_dc="false" resources_running="4" type="member"/>
    <node name="n3" id="3" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" shutdown="true" expected_up="false" is_dc="true" resources_running="0" type="member"/>
  </nodes>
  <resources>
    <resource id="fence" resource_agent="stonith:fence_note" role="Started" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
      <node name="n1" id="1" cached="true"/>
    </resource>
    <resource id="app" resource_agent="ocf:pacemaker:Dummy" role="Started" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
      <node name="n2" id="2" cached="true"/>
    </resource>
    <resource id="db" resource_agent="ocf:pacemaker:Dummy" role="Stopped" active="false" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="0"/>
    <group id="web" number_resources="2" maintenance="false" managed="true" disabled="false">
      <resource id="ip" resource_agent="ocf:pacemaker:Dummy" role="Started" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="n1" id="1" cached="true"/>
      </resource>
      <resource id="httpd" resource_agent="ocf:pacemaker:Dummy" role="Started" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="n1" id="1" cached="true"/>
      </resource>
    </group>
    <clone id="ping-clone" multi_state="false" unique="false" maintenance="false" managed="true" disabled="false" failed="false" failure_ignored="false">
      <resource id="ping" resource_agent="ocf:pacemaker:Dummy" role="Started" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="n1" id="1" cached="true"/>
      </resource>
      <resource id="ping" resource_agent="ocf:pacemaker:Dummy" role="Started" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="n2" id="2" cached="true"/>
      </resource>
      <resource id="ping" resource_agent="ocf:pacemaker:Dummy" role="Stopped" active="false" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="0"/>
    </clone>
    <clone id="pg-clone" multi_state="true" unique="false" maintenance="false" managed="true" disabled="false" failed="false" failure_ignored="false">
      <resource id="pg" resource_agent="ocf:pacemaker:Stateful" role="Promoted" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="n1" id="1" cached="true"/>
      </resource>
      <resource id="pg" resource_agent="ocf:pacemaker:Stateful" role="Unpromoted" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="n2" id="2" cached="true"/>
      </resource>
      <resource id="pg" resource_agent="ocf:pacemaker:Stateful" role="Stopped" active="false" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="0"/>
    </clone>
    <resource id="vm" resource_agent="ocf:pacemaker:Dummy" role="Started" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
      <node name="n2" id="2" cached="true"/>
    </resource>
    <resource id="off" resource_agent="ocf:pacemaker:Dummy" role="Stopped" target_role="Stopped" active="false" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="0"/>
  </resources>
  <node_attributes>
    <node name="n1">
      <attribute name="master-pg" value="5"/>
    </node>
    <node name="n2">
      <attribute name="master-pg" value="5"/>
    </node>
    <node name="n3">
      <attribute name="master-pg" value="10"/>
    </node>
  </node_attributes>
  <node_history>
    <node name="n1">
      <resource_history id="fence" orphan="false" migration-threshold="1000000">
        <operation_history call="6" task="start" rc="0" rc_text="OK" last-rc-change="Sat Dec 26 00:35:57 2026" exec-time="22ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="ip" orphan="false" migration-threshold="1000000">
        <operation_history call="19" task="start" rc="0" rc_text="OK" last-rc-change="Sat Dec 26 00:36:08 2026" exec-time="0ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="httpd" orphan="false" migration-threshold="1000000">
        <operation_history call="23" task="start" rc="0" rc_text="OK" last-rc-change="Sat Dec 26 00:36:08 2026" exec-time="0ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="ping" orphan="false" migration-threshold="1000000">
        <operation_history call="41" task="start" rc="0" rc_text="OK" last-rc-change="Sat Dec 26 00:35:59 2026" exec-time="71ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="pg" orphan="false" migration-threshold="1000000">
        <operation_history call="43" task="promote" rc="0" rc_text="OK" last-rc-change="Sat Dec 26 00:36:08 2026" exec-time="0ms" queue-time="0ms"/>
      </resource_history>
    </node>
    <node name="n3">
      <resource_history id="app" orphan="false" migration-threshold="1000000">
        <operation_history call="19" task="monitor" rc="0" rc_text="OK" interval="1000ms" last-rc-change="Sat Dec 26 00:35:59 2026" exec-time="89ms" queue-time="0ms"/>
        <operation_history call="20" task="stop" rc="0" rc_text="OK" last-rc-change="Sat Dec 26 00:36:08 2026" exec-time="0ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="db" orphan="false" migration-threshold="1000000">
        <operation_history call="21" task="stop" rc="0" rc_text="OK" last-rc-change="Sat Dec 26 00:36:08 2026" exec-time="0ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="ip" orphan="false" migration-threshold="1000000">
        <operation_history call="26" task="stop" rc="0" rc_text="OK" last-rc-change="Sat Dec 26 00:36:08 2026" exec-time="0ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="httpd" orphan="false" migration-threshold="1000000">
        <operation_history call="36" task="stop" rc="0" rc_text="OK" last-rc-change="Sat Dec 26 00:36:08 2026" exec-time="0ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="ping" orphan="false" migration-threshold="1000000">
        <operation_history call="38" task="stop" rc="0" rc_text="OK" last-rc-change="Sat Dec 26 00:36:08 2026" exec-time="0ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="pg" orphan="false" migration-threshold="1000000">
        <operation_history call="50" task="stop" rc="0" rc_text="OK" last-rc-change="Sat Dec 26 00:36:08 2026" exec-time="0ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="vm" orphan="false" migration-threshold="1000000">
        <operation_history call="44" task="migrate_to" rc="0" rc_text="OK" last-rc-change="Sat Dec 26 00:36:08 2026" exec-time="0ms" queue-time="0ms"/>
        <operation_history call="45" task="stop" rc="0" rc_text="OK" last-rc-change="Sat Dec 26 00:36:08 2026" exec-time="0ms" queue-time="0ms"/>
      </resource_history>
    </node>
    <node name="n2">
      <resource_history id="app" orphan="false" migration-threshold="1000000">
        <operation_history call="13" task="start" rc="0" rc_text="OK" last-rc-change="Sat Dec 26 00:36:08 2026" exec-time="0ms" queue-time="0ms"/>
        <operation_history call="14" task="monitor" rc="0" rc_text="OK" interval="1000ms" last-rc-change="Sat Dec 26 00:36:08 2026" exec-time="0ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="ping" orphan="false" migration-threshold="1000000">
        <operation_history call="40" task="start" rc="0" rc_text="OK" last-rc-change="Sat Dec 26 00:35:59 2026" exec-time="53ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="vm" orphan="false" migration-threshold="1000000">
        <operation_history call="35" task="migrate_from" rc="0" rc_text="OK" last-rc-change="Sat Dec 26 00:36:08 2026" exec-time="0ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="pg" orphan="false" migration-threshold="1000000">
        <operation_history call="41" task="start" rc="0" rc_text="OK" last-rc-change="Sat Dec 26 00:36:00 2026" exec-time="139ms" queue-time="0ms"/>
      </resource_history>
    </node>
  </node_history>
  <bans>
    <ban id="l2" resource="db" node="n2" weight="-1000000" promoted-only="false" master_only="false"/>
    <ban id="l1" resource="db" node="n1" weight="-1000000" promoted-only="false" master_only="false"/>
  </bans>
  <status code="0" message="OK"/>
</pacemaker-result>
