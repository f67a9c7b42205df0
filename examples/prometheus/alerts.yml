# Alert rules for the metrics of `clusterctl status -o prometheus`, written once a minute.
# Check your changes with: promtool test rules alerts_test.yml
groups:
  - name: clusterctl
    rules:
      - alert: CorosyncQuorumLost
        expr: clusterctl_quorate == 0
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has no quorum. Run clusterctl doctor."

      - alert: CorosyncQuorumUnknown
        expr: clusterctl_up == 1 unless clusterctl_quorate
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Cannot determine whether cluster {{ $labels.cluster }} has quorum. Run clusterctl status."

      - alert: CorosyncSplitBrain
        expr: clusterctl_quorate_partitions > 1
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has a split brain: {{ $value }} partitions have quorum. Run clusterctl status."

      - alert: CorosyncClusterSplit
        expr: clusterctl_partitions > 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.cluster }} is split into {{ $value }} partitions. Run clusterctl doctor."

      - alert: CorosyncClusterUnreachable
        expr: clusterctl_up == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "clusterctl cannot reach any node in cluster {{ $labels.cluster }}."

      # A cluster that could not survive a failure even with all of its votes does not raise this alert.
      - alert: CorosyncQuorumAtRisk
        expr: >-
          clusterctl_survivable_failures == 0 and clusterctl_quorate == 1
          and clusterctl_votes_present < clusterctl_votes_expected
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} will lose quorum if one more node fails."

      # A parked node has no series but clusterctl_node_parked, and its vote is not expected. So no rule fires for it.
      - alert: CorosyncNodeMissing
        expr: clusterctl_node_member == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} is not a member of cluster {{ $labels.cluster }}. Run clusterctl events."

      # The links to a node that is missing are down too, and CorosyncNodeMissing tells of that.
      - alert: CorosyncLinkDown
        expr: >-
          clusterctl_link_connected == 0
          unless ignoring (link, peer) clusterctl_node_member == 0
          unless ignoring (link, node) label_replace(clusterctl_node_member == 0, "peer", "$1", "node", "(.*)")
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Link {{ $labels.link }} from {{ $labels.node }} to {{ $labels.peer }} is down."

      - alert: CorosyncLinkFlapping
        expr: increase(clusterctl_link_failures_total[1h]) > 3
        labels: {severity: warning}
        annotations:
          summary: "Link {{ $labels.link }} from {{ $labels.node }} to {{ $labels.peer }} keeps failing. Run clusterctl events."

      - alert: CorosyncLinkSlow
        expr: clusterctl_link_latency_seconds > 0.003
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Link {{ $labels.link }} from {{ $labels.node }} to {{ $labels.peer }} has a latency of more than 3 ms."

      - alert: CorosyncQuorumDeviceNotVoting
        expr: clusterctl_qdevice_voting == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The quorum device of cluster {{ $labels.cluster }} is not voting. Run clusterctl qdevice status."

      - alert: CorosyncConfigVersionsDiffer
        expr: >-
          max without (node) (clusterctl_node_config_version_file)
          != min without (node) (clusterctl_node_config_version_running)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Some nodes in cluster {{ $labels.cluster }} are not using the latest corosync.conf. Run clusterctl conf diff."

      - alert: ClusterctlOperationInterrupted
        expr: clusterctl_open_operations{state!~"running|begun"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has an unfinished operation. Run clusterctl op list."

      # Every problem for which there is no rule above.
      - alert: ClusterctlProblem
        expr: >-
          sum without (severity) (clusterctl_problems{code!~"not-quorate|partition|absent|inactive|link-down|device-silent|unfinished|operation-running"})
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has a problem ({{ $labels.code }}). Run clusterctl status."

      # The collector goes on serving the last file when the timer has stopped or clusterctl fails.
      - alert: ClusterctlMetricsStale
        expr: time() - clusterctl_status_timestamp_seconds > 300
        labels: {severity: warning}
        annotations:
          summary: "The metrics for cluster {{ $labels.cluster }} are out of date. Check clusterctl-metrics.service."
