<transition_graph cluster-delay="60s" stonith-timeout="60s" failed-stop-offset="INFINITY" failed-start-offset="INFINITY" batch-limit="0" transition_id="1">
  <synapse id="0">
    <action_set>
      <rsc_op id="6" operation="monitor" operation_key="app_monitor_1000" on_node="n2" on_node_uuid="2">
        <primitive id="app" class="ocf" provider="pacemaker" type="Dummy"/>
        <attributes CRM_meta_interval="1000" CRM_meta_name="monitor" CRM_meta_on_node="n2" CRM_meta_on_node_uuid="2" CRM_meta_timeout="20000" crm_feature_set="3.20.0"/>
      </rsc_op>
    </action_set>
    <inputs>
      <trigger>
        <rsc_op id="5" operation="start" operation_key="app_start_0" on_node="n2" on_node_uuid="2"/>
      </trigger>
    </inputs>
  </synapse>
  <synapse id="1">
    <action_set>
      <rsc_op id="5" operation="start" operation_key="app_start_0" on_node="n2" on_node_uuid="2">
        <primitive id="app" class="ocf" provider="pacemaker" type="Dummy"/>
        <attributes CRM_meta_on_node="n2" CRM_meta_on_node_uuid="2" CRM_meta_timeout="20000" crm_feature_set="3.20.0"/>
      </rsc_op>
    </action_set>
    <inputs>
      <trigger>
        <rsc_op id="4" operation="stop" operation_key="app_stop_0" on_node="n3" on_node_uuid="3"/>
      </trigger>
    </inputs>
  </synapse>
  <synapse id="2">
    <action_set>
      <rsc_op id="4" operation="stop" operation_key="app_stop_0" on_node="n3" on_node_uuid="3">
        <primitive id="app" class="ocf" provider="pacemaker" type="Dummy"/>
        <attributes CRM_meta_on_node="n3" CRM_meta_on_node_uuid="3" CRM_meta_timeout="20000" crm_feature_set="3.20.0"/>
      </rsc_op>
    </action_set>
    <inputs/>
  </synapse>
  <synapse id="3">
    <action_set>
      <rsc_op id="7" operation="stop" operation_key="db_stop_0" on_node="n3" on_node_uuid="3">
        <primitive id="db" class="ocf" provider="pacemaker" type="Dummy"/>
        <attributes CRM_meta_on_node="n3" CRM_meta_on_node_uuid="3" CRM_meta_timeout="20000" crm_feature_set="3.20.0"/>
      </rsc_op>
    </action_set>
    <inputs/>
  </synapse>
  <synapse id="4">
    <action_set>
      <pseudo_event id="15" operation="stopped" operation_key="web_stopped_0">
        <attributes CRM_meta_timeout="20000" crm_feature_set="3.20.0"/>
      </pseudo_event>
    </action_set>
    <inputs>
      <trigger>
        <rsc_op id="8" operation="stop" operation_key="ip_stop_0" on_node="n3" on_node_uuid="3"/>
      </trigger>
      <trigger>
        <rsc_op id="10" operation="stop" operation_key="httpd_stop_0" on_node="n3" on_node_uuid="3"/>
      </trigger>
      <trigger>
        <pseudo_event id="14" operation="stop" operation_key="web_stop_0"/>
      </trigger>
    </inputs>
  </synapse>
  <synapse id="5">
    <action_set>
      <pseudo_event id="14" operation="stop" operation_key="web_stop_0">
        <attributes CRM_meta_timeout="20000" crm_feature_set="3.20.0"/>
      </pseudo_event>
    </action_set>
    <inputs/>
  </synapse>
  <synapse id="6">
    <action_set>
      <pseudo_event id="13" operation="running" operation_key="web_running_0">
        <attributes CRM_meta_timeout="20000" crm_feature_set="3.20.0"/>
      </pseudo_event>
    </action_set>
    <inputs>
      <trigger>
        <rsc_op id="9" operation="start" operation_key="ip_start_0" on_node="n1" on_node_uuid="1"/>
      </trigger>
      <trigger>
        <rsc_op id="11" operation="start" operation_key="httpd_start_0" on_node="n1" on_node_uuid="1"/>
      </trigger>
      <trigger>
        <pseudo_event id="12" operation="start" operation_key="web_start_0"/>
      </trigger>
    </inputs>
  </synapse>
  <synapse id="7">
    <action_set>
      <pseudo_event id="12" operation="start" operation_key="web_start_0">
        <attributes CRM_meta_timeout="20000" crm_feature_set="3.20.0"/>
      </pseudo_event>
    </action_set>
    <inputs>
      <trigger>
        <pseudo_event id="15" operation="stopped" operation_key="web_stopped_0"/>
      </trigger>
    </inputs>
  </synapse>
  <synapse id="8">
    <action_set>
      <rsc_op id="9" operation="start" operation_key="ip_start_0" on_node="n1" on_node_uuid="1">
        <primitive id="ip" class="ocf" provider="pacemaker" type="Dummy"/>
        <attributes CRM_meta_on_node="n1" CRM_meta_on_node_uuid="1" CRM_meta_timeout="20000" crm_feature_set="3.20.0"/>
      </rsc_op>
    </action_set>
    <inputs>
      <trigger>
        <rsc_op id="8" operation="stop" operation_key="ip_stop_0" on_node="n3" on_node_uuid="3"/>
      </trigger>
      <trigger>
        <pseudo_event id="12" operation="start" operation_key="web_start_0"/>
      </trigger>
    </inputs>
  </synapse>
  <synapse id="9">
    <action_set>
      <rsc_op id="8" operation="stop" operation_key="ip_stop_0" on_node="n3" on_node_uuid="3">
        <primitive id="ip" class="ocf" provider="pacemaker" type="Dummy"/>
        <attributes CRM_meta_on_node="n3" CRM_meta_on_node_uuid="3" CRM_meta_timeout="20000" crm_feature_set="3.20.0"/>
      </rsc_op>
    </action_set>
    <inputs>
      <trigger>
        <rsc_op id="10" operation="stop" operation_key="httpd_stop_0" on_node="n3" on_node_uuid="3"/>
      </trigger>
      <trigger>
        <pseudo_event id="14" operation="stop" operation_key="web_stop_0"/>
      </trigger>
    </inputs>
  </synapse>
  <synapse id="10">
    <action_set>
      <rsc_op id="11" operation="start" operation_key="httpd_start_0" on_node="n1" on_node_uuid="1">
        <primitive id="httpd" class="ocf" provider="pacemaker" type="Dummy"/>
        <attributes CRM_meta_on_node="n1" CRM_meta_on_node_uuid="1" CRM_meta_timeout="20000" crm_feature_set="3.20.0"/>
      </rsc_op>
    </action_set>
    <inputs>
      <trigger>
        <rsc_op id="9" operation="start" operation_key="ip_start_0" on_node="n1" on_node_uuid="1"/>
      </trigger>
      <trigger>
        <rsc_op id="10" operation="stop" operation_key="httpd_stop_0" on_node="n3" on_node_uuid="3"/>
      </trigger>
      <trigger>
        <pseudo_event id="12" operation="start" operation_key="web_start_0"/>
      </trigger>
    </inputs>
  </synapse>
  <synapse id="11">
    <action_set>
      <rsc_op id="10" operation="stop" operation_key="httpd_stop_0" on_node="n3" on_node_uuid="3">
        <primitive id="httpd" class="ocf" provider="pacemaker" type="Dummy"/>
        <attributes CRM_meta_on_node="n3" CRM_meta_on_node_uuid="3" CRM_meta_timeout="20000" crm_feature_set="3.20.0"/>
      </rsc_op>
    </action_set>
    <inputs>
      <trigger>
        <pseudo_event id="14" operation="stop" operation_key="web_stop_0"/>
      </trigger>
    </inputs>
  </synapse>
  <synapse id="12">
    <action_set>
      <rsc_op id="18" operation="stop" operation_key="ping_stop_0" internal_operation_key="ping:1_stop_0" on_node="n3" on_node_uuid="3">
        <primitive id="ping" long-id="ping:1" class="ocf" provider="pacemaker" type="Dummy"/>
        <attributes CRM_meta_clone="1" CRM_meta_clone_max="3" CRM_meta_clone_node_max="1" CRM_meta_globally_unique="false" CRM_meta_notify="false" CRM_meta_on_node="n3" CRM_meta_on_node_uuid="3" CRM_meta_timeout="20000" crm_feature_set="3.20.0"/>
      </rsc_op>
    </action_set>
    <inputs>
      <trigger>
        <pseudo_event id="23" operation="stop" operation_key="ping-clone_stop_0"/>
      </trigger>
    </inputs>
  </synapse>
  <synapse id="13" priority="1000000">
    <action_set>
      <pseudo_event id="24" operation="stopped" operation_key="ping-clone_stopped_0">
        <attributes CRM_meta_clone_max="3" CRM_meta_clone_node_max="1" CRM_meta_globally_unique="false" CRM_meta_notify="false" CRM_meta_timeout="20000" crm_feature_set="3.20.0"/>
      </pseudo_event>
    </action_set>
    <inputs>
      <trigger>
        <rsc_op id="18" operation="stop" operation_key="ping_stop_0" internal_operation_key="ping:1_stop_0" on_node="n3" on_node_uuid="3"/>
      </trigger>
      <trigger>
        <pseudo_event id="23" operation="stop" operation_key="ping-clone_stop_0"/>
      </trigger>
    </inputs>
  </synapse>
  <synapse id="14">
    <action_set>
      <pseudo_event id="23" operation="stop" operation_key="ping-clone_stop_0">
        <attributes CRM_meta_clone_max="3" CRM_meta_clone_node_max="1" CRM_meta_globally_unique="false" CRM_meta_notify="false" CRM_meta_timeout="20000" crm_feature_set="3.20.0"/>
      </pseudo_event>
    </action_set>
    <inputs/>
  </synapse>
  <synapse id="15">
    <action_set>
      <rsc_op id="27" operation="promote" operation_key="pg_promote_0" internal_operation_key="pg:0_promote_0" on_node="n1" on_node_uuid="1">
        <primitive id="pg" long-id="pg:0" class="ocf" provider="pacemaker" type="Stateful"/>
        <attributes CRM_meta_clone="0" CRM_meta_clone_max="3" CRM_meta_clone_node_max="1" CRM_meta_globally_unique="false" CRM_meta_master_max="1" CRM_meta_master_node_max="1" CRM_meta_notify="false" CRM_meta_on_node="n1" CRM_meta_on_node_uuid="1" CRM_meta_promoted_max="1" CRM_meta_promoted_node_max="1" CRM_meta_timeout="20000" crm_feature_set="3.20.0"/>
      </rsc_op>
    </action_set>
    <inputs>
      <trigger>
        <pseudo_event id="36" operation="promote" operation_key="pg-clone_promote_0"/>
      </trigger>
    </inputs>
  </synapse>
  <synapse id="16">
    <action_set>
      <rsc_op id="29" operation="stop" operation_key="pg_stop_0" internal_operation_key="pg:1_stop_0" on_node="n3" on_node_uuid="3">
        <primitive id="pg" long-id="pg:1" class="ocf" provider="pacemaker" type="Stateful"/>
        <attributes CRM_meta_clone="1" CRM_meta_clone_max="3" CRM_meta_clone_node_max="1" CRM_meta_globally_unique="false" CRM_meta_master_max="1" CRM_meta_master_node_max="1" CRM_meta_notify="false" CRM_meta_on_node="n3" CRM_meta_on_node_uuid="3" CRM_meta_promoted_max="1" CRM_meta_promoted_node_max="1" CRM_meta_timeout="20000" crm_feature_set="3.20.0"/>
      </rsc_op>
    </action_set>
    <inputs>
      <trigger>
        <rsc_op id="28" operation="demote" operation_key="pg_demote_0" internal_operation_key="pg:1_demote_0" on_node="n3" on_node_uuid="3"/>
      </trigger>
      <trigger>
        <pseudo_event id="34" operation="stop" operation_key="pg-clone_stop_0"/>
      </trigger>
    </inputs>
  </synapse>
  <synapse id="17">
    <action_set>
      <rsc_op id="28" operation="demote" operation_key="pg_demote_0" internal_operation_key="pg:1_demote_0" on_node="n3" on_node_uuid="3">
        <primitive id="pg" long-id="pg:1" class="ocf" provider="pacemaker" type="Stateful"/>
        <attributes CRM_meta_clone="1" CRM_meta_clone_max="3" CRM_meta_clone_node_max="1" CRM_meta_globally_unique="false" CRM_meta_master_max="1" CRM_meta_master_node_max="1" CRM_meta_notify="false" CRM_meta_on_node="n3" CRM_meta_on_node_uuid="3" CRM_meta_promoted_max="1" CRM_meta_promoted_node_max="1" CRM_meta_timeout="20000" crm_feature_set="3.20.0"/>
      </rsc_op>
    </action_set>
    <inputs>
      <trigger>
        <pseudo_event id="38" operation="demote" operation_key="pg-clone_demote_0"/>
      </trigger>
    </inputs>
  </synapse>
  <synapse id="18" priority="1000000">
    <action_set>
      <pseudo_event id="39" operation="demoted" operation_key="pg-clone_demoted_0">
        <attributes CRM_meta_clone_max="3" CRM_meta_clone_node_max="1" CRM_meta_globally_unique="false" CRM_meta_master_max="1" CRM_meta_master_node_max="1" CRM_meta_notify="false" CRM_meta_promoted_max="1" CRM_meta_promoted_node_max="1" CRM_meta_timeout="20000" crm_feature_set="3.20.0"/>
      </pseudo_event>
    </action_set>
    <inputs>
      <trigger>
        <rsc_op id="28" operation="demote" operation_key="pg_demote_0" internal_operation_key="pg:1_demote_0" on_node="n3" on_node_uuid="3"/>
      </trigger>
      <trigger>
        <pseudo_event id="38" operation="demote" operation_key="pg-clone_demote_0"/>
      </trigger>
    </inputs>
  </synapse>
  <synapse id="19">
    <action_set>
      <pseudo_event id="38" operation="demote" operation_key="pg-clone_demote_0">
        <attributes CRM_meta_clone_max="3" CRM_meta_clone_node_max="1" CRM_meta_globally_unique="false" CRM_meta_master_max="1" CRM_meta_master_node_max="1" CRM_meta_notify="false" CRM_meta_promoted_max="1" CRM_meta_promoted_node_max="1" CRM_meta_timeout="20000" crm_feature_set="3.20.0"/>
      </pseudo_event>
    </action_set>
    <inputs/>
  </synapse>
  <synapse id="20" priority="1000000">
    <action_set>
      <pseudo_event id="37" operation="promoted" operation_key="pg-clone_promoted_0">
        <attributes CRM_meta_clone_max="3" CRM_meta_clone_node_max="1" CRM_meta_globally_unique="false" CRM_meta_master_max="1" CRM_meta_master_node_max="1" CRM_meta_notify="false" CRM_meta_promoted_max="1" CRM_meta_promoted_node_max="1" CRM_meta_timeout="20000" crm_feature_set="3.20.0"/>
      </pseudo_event>
    </action_set>
    <inputs>
      <trigger>
        <rsc_op id="27" operation="promote" operation_key="pg_promote_0" internal_operation_key="pg:0_promote_0" on_node="n1" on_node_uuid="1"/>
      </trigger>
    </inputs>
  </synapse>
  <synapse id="21">
    <action_set>
      <pseudo_event id="36" operation="promote" operation_key="pg-clone_promote_0">
        <attributes CRM_meta_clone_max="3" CRM_meta_clone_node_max="1" CRM_meta_globally_unique="false" CRM_meta_master_max="1" CRM_meta_master_node_max="1" CRM_meta_notify="false" CRM_meta_promoted_max="1" CRM_meta_promoted_node_max="1" CRM_meta_timeout="20000" crm_feature_set="3.20.0"/>
      </pseudo_event>
    </action_set>
    <inputs>
      <trigger>
        <pseudo_event id="35" operation="stopped" operation_key="pg-clone_stopped_0"/>
      </trigger>
      <trigger>
        <pseudo_event id="39" operation="demoted" operation_key="pg-clone_demoted_0"/>
      </trigger>
    </inputs>
  </synapse>
  <synapse id="22" priority="1000000">
    <action_set>
      <pseudo_event id="35" operation="stopped" operation_key="pg-clone_stopped_0">
        <attributes CRM_meta_clone_max="3" CRM_meta_clone_node_max="1" CRM_meta_globally_unique="false" CRM_meta_master_max="1" CRM_meta_master_node_max="1" CRM_meta_notify="false" CRM_meta_promoted_max="1" CRM_meta_promoted_node_max="1" CRM_meta_timeout="20000" crm_feature_set="3.20.0"/>
      </pseudo_event>
    </action_set>
    <inputs>
      <trigger>
        <rsc_op id="29" operation="stop" operation_key="pg_stop_0" internal_operation_key="pg:1_stop_0" on_node="n3" on_node_uuid="3"/>
      </trigger>
      <trigger>
        <pseudo_event id="34" operation="stop" operation_key="pg-clone_stop_0"/>
      </trigger>
    </inputs>
  </synapse>
  <synapse id="23">
    <action_set>
      <pseudo_event id="34" operation="stop" operation_key="pg-clone_stop_0">
        <attributes CRM_meta_clone_max="3" CRM_meta_clone_node_max="1" CRM_meta_globally_unique="false" CRM_meta_master_max="1" CRM_meta_master_node_max="1" CRM_meta_notify="false" CRM_meta_promoted_max="1" CRM_meta_promoted_node_max="1" CRM_meta_timeout="20000" crm_feature_set="3.20.0"/>
      </pseudo_event>
    </action_set>
    <inputs>
      <trigger>
        <pseudo_event id="39" operation="demoted" operation_key="pg-clone_demoted_0"/>
      </trigger>
    </inputs>
  </synapse>
  <synapse id="24">
    <action_set>
      <rsc_op id="43" operation="migrate_from" operation_key="vm_migrate_from_0" on_node="n2" on_node_uuid="2">
        <primitive id="vm" class="ocf" provider="pacemaker" type="Dummy"/>
        <attributes CRM_meta_migrate_source="n3" CRM_meta_migrate_target="n2" CRM_meta_on_node="n2" CRM_meta_on_node_uuid="2" CRM_meta_timeout="20000" crm_feature_set="3.20.0"/>
      </rsc_op>
    </action_set>
    <inputs>
      <trigger>
        <rsc_op id="42" operation="migrate_to" operation_key="vm_migrate_to_0" on_node="n3" on_node_uuid="3"/>
      </trigger>
    </inputs>
  </synapse>
  <synapse id="25">
    <action_set>
      <rsc_op id="42" operation="migrate_to" operation_key="vm_migrate_to_0" on_node="n3" on_node_uuid="3">
        <primitive id="vm" class="ocf" provider="pacemaker" type="Dummy"/>
        <attributes CRM_meta_migrate_source="n3" CRM_meta_migrate_target="n2" CRM_meta_on_node="n3" CRM_meta_on_node_uuid="3" CRM_meta_record_pending="true" CRM_meta_timeout="20000" crm_feature_set="3.20.0"/>
      </rsc_op>
    </action_set>
    <inputs/>
  </synapse>
  <synapse id="26">
    <action_set>
      <pseudo_event id="41" operation="start" operation_key="vm_start_0">
        <attributes CRM_meta_timeout="20000" crm_feature_set="3.20.0"/>
      </pseudo_event>
    </action_set>
    <inputs>
      <trigger>
        <rsc_op id="40" operation="stop" operation_key="vm_stop_0" on_node="n3" on_node_uuid="3"/>
      </trigger>
      <trigger>
        <rsc_op id="43" operation="migrate_from" operation_key="vm_migrate_from_0" on_node="n2" on_node_uuid="2"/>
      </trigger>
    </inputs>
  </synapse>
  <synapse id="27">
    <action_set>
      <rsc_op id="40" operation="stop" operation_key="vm_stop_0" on_node="n3" on_node_uuid="3">
        <primitive id="vm" class="ocf" provider="pacemaker" type="Dummy"/>
        <attributes CRM_meta_on_node="n3" CRM_meta_on_node_uuid="3" CRM_meta_timeout="20000" crm_feature_set="3.20.0"/>
      </rsc_op>
    </action_set>
    <inputs>
      <trigger>
        <rsc_op id="43" operation="migrate_from" operation_key="vm_migrate_from_0" on_node="n2" on_node_uuid="2"/>
      </trigger>
    </inputs>
  </synapse>
</transition_graph>
