# promtool test rules alerts_test.yml
# A test without exp_alerts shows that the alert does not fire at that time.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: the cluster splits and loses quorum
    interval: 1m
    input_series:
      - {series: 'clusterctl_quorate{cluster="prod"}', values: 1x4 0x9}
      - {series: 'clusterctl_partitions{cluster="prod"}', values: 1x4 3x9}
    alert_rule_test:
      - {eval_time: 4m, alertname: CorosyncQuorumLost}
      - {eval_time: 4m, alertname: CorosyncClusterSplit}
      - eval_time: 5m
        alertname: CorosyncQuorumLost
        exp_alerts:
          - exp_labels: {cluster: prod, severity: critical}
            exp_annotations: {summary: "Cluster prod has no quorum. Run clusterctl doctor."}
      - eval_time: 8m
        alertname: CorosyncClusterSplit
        exp_alerts:
          - exp_labels: {cluster: prod, severity: critical}
            exp_annotations: {summary: "Cluster prod is split into 3 partitions. Run clusterctl doctor."}

  - name: two partitions have quorum
    interval: 1m
    input_series:
      - {series: 'clusterctl_quorate_partitions{cluster="prod"}', values: 1x4 2x4}
    alert_rule_test:
      - {eval_time: 4m, alertname: CorosyncSplitBrain}
      - eval_time: 5m
        alertname: CorosyncSplitBrain
        exp_alerts:
          - exp_labels: {cluster: prod, severity: critical}
            exp_annotations: {summary: "Cluster prod has a split brain: 2 partitions have quorum. Run clusterctl status."}

  - name: the nodes answer, but their membership cannot be read
    interval: 1m
    input_series:
      - {series: 'clusterctl_up{cluster="prod"}', values: 1x14}
      - {series: 'clusterctl_quorate{cluster="prod"}', values: 1x4 stale}
    alert_rule_test:
      - {eval_time: 4m, alertname: CorosyncQuorumUnknown}
      - {eval_time: 8m, alertname: CorosyncQuorumLost}
      - eval_time: 8m
        alertname: CorosyncQuorumUnknown
        exp_alerts:
          - exp_labels: {cluster: prod, severity: critical}
            exp_annotations: {summary: "Cannot determine whether cluster prod has quorum. Run clusterctl status."}

  - name: no node answers
    interval: 1m
    input_series:
      - {series: 'clusterctl_up{cluster="prod"}', values: 1x4 0x9}
    alert_rule_test:
      - {eval_time: 5m, alertname: CorosyncClusterUnreachable}
      - eval_time: 8m
        alertname: CorosyncClusterUnreachable
        exp_alerts:
          - exp_labels: {cluster: prod, severity: critical}
            exp_annotations: {summary: "clusterctl cannot reach any node in cluster prod."}

  - name: one of three nodes leaves, and the links to it raise no alert
    interval: 1m
    input_series:
      - {series: 'clusterctl_quorate{cluster="prod"}', values: 1x20}
      - {series: 'clusterctl_survivable_failures{cluster="prod"}', values: 1x4 0x15}
      - {series: 'clusterctl_votes_present{cluster="prod"}', values: 3x4 2x15}
      - {series: 'clusterctl_votes_expected{cluster="prod"}', values: 3x20}
      - {series: 'clusterctl_node_member{cluster="prod",node="n1"}', values: 1x20}
      - {series: 'clusterctl_node_member{cluster="prod",node="n3"}', values: 1x4 0x15}
      - {series: 'clusterctl_link_connected{cluster="prod",link="0",node="n1",peer="n3"}', values: 1x4 0x15}
      - {series: 'clusterctl_link_connected{cluster="prod",link="0",node="n3",peer="n1"}', values: 1x4 0x15}
    alert_rule_test:
      - {eval_time: 7m, alertname: CorosyncNodeMissing}
      - {eval_time: 7m, alertname: CorosyncQuorumAtRisk}
      - {eval_time: 11m, alertname: CorosyncLinkDown}
      - eval_time: 11m
        alertname: CorosyncNodeMissing
        exp_alerts:
          - exp_labels: {cluster: prod, severity: warning, node: n3}
            exp_annotations: {summary: "n3 is not a member of cluster prod. Run clusterctl events."}
      - eval_time: 11m
        alertname: CorosyncQuorumAtRisk
        exp_alerts:
          - exp_labels: {cluster: prod, severity: warning}
            exp_annotations: {summary: "Cluster prod will lose quorum if one more node fails."}

  - name: a complete cluster that never had a vote to spare
    interval: 1m
    input_series:
      - {series: 'clusterctl_quorate{cluster="prod"}', values: 1x20}
      - {series: 'clusterctl_survivable_failures{cluster="prod"}', values: 0x20}
      - {series: 'clusterctl_votes_present{cluster="prod"}', values: 1x20}
      - {series: 'clusterctl_votes_expected{cluster="prod"}', values: 1x20}
    alert_rule_test:
      - {eval_time: 15m, alertname: CorosyncQuorumAtRisk}

  - name: a link between two members fails
    interval: 1m
    input_series:
      - {series: 'clusterctl_node_member{cluster="prod",node="n1"}', values: 1x20}
      - {series: 'clusterctl_node_member{cluster="prod",node="n2"}', values: 1x20}
      - {series: 'clusterctl_link_connected{cluster="prod",link="1",node="n1",peer="n2"}', values: 1x4 0x15}
      - {series: 'clusterctl_link_failures_total{cluster="prod",link="1",node="n1",peer="n2"}', values: 0x4 1x15}
    alert_rule_test:
      - {eval_time: 4m, alertname: CorosyncLinkDown}
      - {eval_time: 15m, alertname: CorosyncLinkFlapping}
      - eval_time: 8m
        alertname: CorosyncLinkDown
        exp_alerts:
          - exp_labels: {cluster: prod, severity: warning, link: "1", node: n1, peer: n2}
            exp_annotations: {summary: "Link 1 from n1 to n2 is down."}

  - name: a link fails every eight minutes, and is slow
    interval: 1m
    input_series:
      - {series: 'clusterctl_link_failures_total{cluster="prod",link="1",node="n1",peer="n2"}', values: 0x7 1x7 2x7 3x7 4x7 5x7}
      - {series: 'clusterctl_link_latency_seconds{cluster="prod",link="1",node="n1",peer="n2"}', values: 0.0002x19 0.00495x29}
    alert_rule_test:
      - {eval_time: 19m, alertname: CorosyncLinkSlow}
      - eval_time: 45m
        alertname: CorosyncLinkFlapping
        exp_alerts:
          - exp_labels: {cluster: prod, severity: warning, link: "1", node: n1, peer: n2}
            exp_annotations: {summary: "Link 1 from n1 to n2 keeps failing. Run clusterctl events."}
      - eval_time: 45m
        alertname: CorosyncLinkSlow
        exp_alerts:
          - exp_labels: {cluster: prod, severity: warning, link: "1", node: n1, peer: n2}
            exp_annotations: {summary: "Link 1 from n1 to n2 has a latency of more than 3 ms."}

  - name: the quorum device stops voting
    interval: 1m
    input_series:
      - {series: 'clusterctl_qdevice_voting{cluster="prod"}', values: 1x4 0x15}
    alert_rule_test:
      - {eval_time: 7m, alertname: CorosyncQuorumDeviceNotVoting}
      - eval_time: 11m
        alertname: CorosyncQuorumDeviceNotVoting
        exp_alerts:
          - exp_labels: {cluster: prod, severity: warning}
            exp_annotations: {summary: "The quorum device of cluster prod is not voting. Run clusterctl qdevice status."}

  - name: a change of corosync.conf is interrupted
    interval: 1m
    input_series:
      - {series: 'clusterctl_node_config_version_file{cluster="prod",node="n1"}', values: 7x4 8x25}
      - {series: 'clusterctl_node_config_version_file{cluster="prod",node="n2"}', values: 7x30}
      - {series: 'clusterctl_node_config_version_running{cluster="prod",node="n1"}', values: 7x30}
      - {series: 'clusterctl_node_config_version_running{cluster="prod",node="n2"}', values: 7x30}
      - {series: 'clusterctl_open_operations{cluster="prod",state="interrupted"}', values: 0x4 1x25}
      - {series: 'clusterctl_problems{cluster="prod",code="unfinished",severity="error"}', values: _x5 1x25}
      - {series: 'clusterctl_problems{cluster="prod",code="config-drift",severity="error"}', values: _x5 1x25}
    alert_rule_test:
      - {eval_time: 10m, alertname: CorosyncConfigVersionsDiffer}
      - {eval_time: 10m, alertname: ClusterctlOperationInterrupted}
      - {eval_time: 10m, alertname: ClusterctlProblem}
      - eval_time: 25m
        alertname: CorosyncConfigVersionsDiffer
        exp_alerts:
          - exp_labels: {cluster: prod, severity: warning}
            exp_annotations: {summary: "Some nodes in cluster prod are not using the latest corosync.conf. Run clusterctl conf diff."}
      - eval_time: 25m
        alertname: ClusterctlOperationInterrupted
        exp_alerts:
          - exp_labels: {cluster: prod, severity: warning, state: interrupted}
            exp_annotations: {summary: "Cluster prod has an unfinished operation. Run clusterctl op list."}
      - eval_time: 25m
        alertname: ClusterctlProblem
        exp_alerts:
          - exp_labels: {cluster: prod, severity: warning, code: config-drift}
            exp_annotations: {summary: "Cluster prod has a problem (config-drift). Run clusterctl status."}

  - name: a node is parked
    interval: 1m
    input_series:
      - {series: 'clusterctl_node_parked{cluster="prod",node="n3"}', values: 0x4 1x25}
      - {series: 'clusterctl_node_member{cluster="prod",node="n3"}', values: 1x3 0 stale}
      - {series: 'clusterctl_link_connected{cluster="prod",link="0",node="n1",peer="n3"}', values: 1x3 0 stale}
      - {series: 'clusterctl_quorate{cluster="prod"}', values: 1x30}
      - {series: 'clusterctl_survivable_failures{cluster="prod"}', values: 1x4 0x25}
      - {series: 'clusterctl_votes_present{cluster="prod"}', values: 3x3 2x26}
      - {series: 'clusterctl_votes_expected{cluster="prod"}', values: 3x3 2x26}
    alert_rule_test:
      - {eval_time: 25m, alertname: CorosyncNodeMissing}
      - {eval_time: 25m, alertname: CorosyncLinkDown}
      - {eval_time: 25m, alertname: CorosyncQuorumAtRisk}

  - name: the timer stops
    interval: 1m
    input_series:
      - {series: 'clusterctl_status_timestamp_seconds{cluster="prod"}', values: 0+60x9 540x15}
    alert_rule_test:
      - {eval_time: 12m, alertname: ClusterctlMetricsStale}
      - eval_time: 16m
        alertname: ClusterctlMetricsStale
        exp_alerts:
          - exp_labels: {cluster: prod, severity: warning}
            exp_annotations: {summary: "The metrics for cluster prod are out of date. Check clusterctl-metrics.service."}
