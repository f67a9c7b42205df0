<cib validate-with="pacemaker-3.7" admin_epoch="0" epoch="1" num_updates="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="deadtime" name="dc-deadtime" value="5s"/>
      </cluster_property_set>
    </crm_config>
    <nodes/>
    <resources>
      <primitive id="fence" class="stonith" type="fence_lab">
        <instance_attributes id="fence-parameters">
          <nvpair id="fence-hosts" name="pcmk_host_list" value="n1 n2 n3"/>
        </instance_attributes>
      </primitive>
      <clone id="db-clone">
        <meta_attributes id="db-clone-meta">
          <nvpair id="db-promotable" name="promotable" value="true"/>
          <nvpair id="db-notify" name="notify" value="true"/>
        </meta_attributes>
        <primitive id="db" class="ocf" provider="heartbeat" type="pgsqlms">
          <instance_attributes id="db-parameters">
            <nvpair id="db-bindir" name="bindir" value="/usr/lib/postgresql-bin"/>
            <nvpair id="db-pgdata" name="pgdata" value="/var/lib/postgresql/data"/>
            <nvpair id="db-pghost" name="pghost" value="/tmp"/>
            <nvpair id="db-maxlag" name="maxlag" value="100000"/>
          </instance_attributes>
          <operations>
            <op id="db-start" name="start" interval="0" timeout="60s"/>
            <op id="db-stop" name="stop" interval="0" timeout="60s"/>
            <op id="db-promote" name="promote" interval="0" timeout="30s"/>
            <op id="db-demote" name="demote" interval="0" timeout="120s"/>
            <op id="db-notification" name="notify" interval="0" timeout="60s"/>
            <op id="db-monitor-primary" name="monitor" interval="15s" timeout="10s" role="Promoted"/>
            <op id="db-monitor-standby" name="monitor" interval="16s" timeout="10s" role="Unpromoted"/>
          </operations>
        </primitive>
      </clone>
      <primitive id="ip" class="ocf" provider="heartbeat" type="IPaddr2">
        <instance_attributes id="ip-parameters">
          <nvpair id="ip-address" name="ip" value="10.99.10.100"/>
          <nvpair id="ip-netmask" name="cidr_netmask" value="24"/>
        </instance_attributes>
        <operations>
          <op id="ip-monitor" name="monitor" interval="10s"/>
        </operations>
      </primitive>
    </resources>
    <constraints>
      <rsc_colocation id="ip-with-primary" rsc="ip" with-rsc="db-clone" with-rsc-role="Promoted" score="INFINITY"/>
      <rsc_order id="promote-then-ip" first="db-clone" first-action="promote" then="ip" then-action="start" symmetrical="false"/>
      <rsc_order id="demote-then-ip" first="db-clone" first-action="demote" then="ip" then-action="stop" symmetrical="false"/>
    </constraints>
    <rsc_defaults>
      <meta_attributes id="defaults">
        <nvpair id="stickiness" name="resource-stickiness" value="10"/>
        <nvpair id="threshold" name="migration-threshold" value="5"/>
      </meta_attributes>
    </rsc_defaults>
  </configuration>
  <status/>
</cib>
