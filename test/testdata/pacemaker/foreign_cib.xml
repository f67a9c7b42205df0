<cib validate-with="pacemaker-3.5" admin_epoch="0" epoch="1" num_updates="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="deadtime" name="dc-deadtime" value="5s"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
@NODES@
    </nodes>
    <resources>
      <primitive id="fence" class="stonith" type="fence_note">
        <instance_attributes id="fence-options">
          <nvpair id="fence-hosts" name="pcmk_host_list" value="@NAMES@"/>
        </instance_attributes>
      </primitive>
      <primitive id="app" class="ocf" provider="lab" type="Note"/>
      <primitive id="db" class="ocf" provider="lab" type="Note"/>
    </resources>
    <constraints>
      <rsc_location id="app-prefers-first" rsc="app" node="@FIRST@" score="100"/>
      <rsc_location id="db-prefers-second" rsc="db" node="@SECOND@" score="100"/>
    </constraints>
  </configuration>
  <status/>
</cib>
