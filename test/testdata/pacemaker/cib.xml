<cib validate-with="pacemaker-3.5" admin_epoch="0" epoch="1" num_updates="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="deadtime" name="dc-deadtime" value="5s"/>
      </cluster_property_set>
    </crm_config>
    <nodes/>
    <resources>
      <primitive id="fence" class="stonith" type="fence_note"/>
      <primitive id="app" class="ocf" provider="lab" type="Note"/>
      <primitive id="db" class="ocf" provider="lab" type="Note"/>
    </resources>
    <constraints>
      <rsc_location id="app-prefers-n3" rsc="app" node="n3" score="100"/>
      <rsc_location id="db-needs-n3" rsc="db">
        <rule id="db-rule" score="-INFINITY">
          <expression id="db-not-n3" attribute="#uname" operation="ne" value="n3"/>
        </rule>
      </rsc_location>
    </constraints>
  </configuration>
  <status/>
</cib>
