# promtool test rules release/monitoring/alerts_test.yml
rule_files: [alerts.yml]
tests:
  - name: the lag of a partition whose leader is not the group's coordinator counts
    interval: 1m
    input_series:
      - {series: 'kafka_topic_partition_current_offset{job="gregor", instance="a", topic="orders", partition="0"}', values: 60010x20}
      - {series: 'kafka_topic_partition_current_offset{job="gregor", instance="b", topic="orders", partition="1"}', values: 60010x20}
      - {series: 'kafka_consumergroup_current_offset{job="gregor", instance="a", consumergroup="slow", topic="orders", partition="0"}', values: 10x20}
      - {series: 'kafka_consumergroup_current_offset{job="gregor", instance="a", consumergroup="slow", topic="orders", partition="1"}', values: 10x20}
      - {series: 'kafka_consumergroup_current_offset{job="gregor", instance="b", consumergroup="quick", topic="orders", partition="0"}', values: 60000x20}
    alert_rule_test:
      - {eval_time: 10m, alertname: GregorConsumerLag}
      - eval_time: 16m
        alertname: GregorConsumerLag
        exp_alerts:
          - exp_labels: {job: gregor, consumergroup: slow, severity: warning}
            exp_annotations:
              summary: The group slow is 120000 records behind.
              description: gregor group show explains the lag of each partition.

  - name: an election raises no alert, and a lost majority does
    interval: 1m
    input_series:
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="gregor", instance="a"}', values: 1 0 0 0 0 0 0}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="gregor", instance="b"}', values: 0 0 1 1 0 0 0}
    alert_rule_test:
      - {eval_time: 1m, alertname: GregorNoActiveController}
      - {eval_time: 3m, alertname: GregorNoActiveController}
      - eval_time: 6m
        alertname: GregorNoActiveController
        exp_alerts:
          - exp_labels: {job: gregor, severity: critical}
            exp_annotations: {summary: No controller is active., description: Start more than half of the controllers.}

  - name: a problem that several nodes see is one alert
    interval: 1m
    input_series:
      - {series: 'gregor_cause_active{job="gregor", instance="a", kind="broker_down", severity="problem"}', values: 1x5}
      - {series: 'gregor_cause_active{job="gregor", instance="b", kind="broker_down", severity="problem"}', values: 1x5}
    alert_rule_test:
      - eval_time: 2m
        alertname: GregorProblem
        exp_alerts:
          - exp_labels: {job: gregor, kind: broker_down, severity: critical}
            exp_annotations: {summary: Clients are affected by broker_down., description: The console and gregor doctor explain it.}

  - name: a fault names the node at which it lies, whoever reports it
    interval: 1m
    input_series:
      - {series: 'gregor_node_cause_active{job="gregor", instance="a", kind="disk_hangs", severity="problem", node="3"}', values: 1x5}
      - {series: 'gregor_node_cause_active{job="gregor", instance="c", kind="disk_hangs", severity="problem", node="3"}', values: 1x5}
      - {series: 'gregor_node_cause_active{job="gregor", instance="b", kind="broker_down", severity="warning", node="3"}', values: 1x5}
      - {series: 'gregor_node_cause_active{job="gregor", instance="a", kind="disk_slow", severity="warning", node="2"}', values: 1x5}
      - {series: 'gregor_node_cause_active{job="gregor", instance="a", kind="certificate_expires", severity="warning", node="1"}', values: 1x5}
    alert_rule_test:
      - eval_time: 1m
        alertname: GregorNodeFault
        exp_alerts:
          - exp_labels: {job: gregor, kind: disk_hangs, node: "3", severity: critical}
            exp_annotations:
              summary: Node 3 has the fault disk_hangs.
              description: The console and gregor doctor explain it.
      - eval_time: 1m
        alertname: GregorNodeDegraded
        exp_alerts:
          - exp_labels: {job: gregor, kind: disk_slow, node: "2", severity: warning}
            exp_annotations:
              summary: Node 2 is degraded by disk_slow.
              description: The console and gregor doctor explain it.

  - name: a volume is reported only if it stays saturated
    interval: 1m
    input_series:
      - {series: 'gregor_node_cause_active{job="gregor", instance="a", kind="disk_saturated", severity="warning", node="2"}', values: 1x20}
    alert_rule_test:
      - {eval_time: 4m, alertname: GregorDiskSaturated}
      - {eval_time: 10m, alertname: GregorNodeDegraded}
      - eval_time: 6m
        alertname: GregorDiskSaturated
        exp_alerts:
          - exp_labels: {job: gregor, kind: disk_saturated, node: "2", severity: warning}
            exp_annotations:
              summary: A volume of node 2 works at its limit, and slows producers down.
              description: gregor doctor has its rate. Compress in the producers, raise the volume's throughput, add brokers, or set quotas.

  - name: a node that is cut off does not speak for the majority
    interval: 1m
    input_series:
      - {series: 'gregor_cause_active{job="gregor", instance="c", kind="no_majority", severity="problem"}', values: 1x5}
      - {series: 'kafka_controller_kafkacontroller_activecontrollercount{job="gregor", instance="a"}', values: 1x5}
    alert_rule_test:
      - {eval_time: 3m, alertname: GregorProblem}
      - eval_time: 1m
        alertname: GregorNodeWithoutController
        exp_alerts:
          - exp_labels: {job: gregor, instance: c, severity: critical}
            exp_annotations:
              summary: c is cut off from the active controller.
              description: Check the network between the nodes, and the certificates of the controllers' listener.

  - name: only a group whose members leave records waiting is stuck
    interval: 1m
    input_series:
      - {series: 'kafka_consumergroup_lag{job="gregor", consumergroup="stuck", topic="t", partition="0"}', values: 5x10}
      - {series: 'kafka_consumergroup_current_offset{job="gregor", consumergroup="stuck", topic="t", partition="0"}', values: 7x10}
      - {series: 'kafka_consumergroup_members{job="gregor", consumergroup="stuck"}', values: 1x10}
      - {series: 'kafka_consumergroup_lag{job="gregor", consumergroup="slow", topic="t", partition="0"}', values: 5x10}
      - {series: 'kafka_consumergroup_current_offset{job="gregor", consumergroup="slow", topic="t", partition="0"}', values: 7+1x10}
      - {series: 'kafka_consumergroup_members{job="gregor", consumergroup="slow"}', values: 1x10}
      - {series: 'kafka_consumergroup_lag{job="gregor", consumergroup="marker", topic="t", partition="0"}', values: 1x10}
      - {series: 'kafka_consumergroup_current_offset{job="gregor", consumergroup="marker", topic="t", partition="0"}', values: 7x10}
      - {series: 'kafka_consumergroup_members{job="gregor", consumergroup="marker"}', values: 1x10}
      - {series: 'kafka_consumergroup_lag{job="gregor", consumergroup="burst", topic="t", partition="0"}', values: 0x5 9x4}
      - {series: 'kafka_consumergroup_current_offset{job="gregor", consumergroup="burst", topic="t", partition="0"}', values: 7x10}
      - {series: 'kafka_consumergroup_members{job="gregor", consumergroup="burst"}', values: 1x10}
      - {series: 'kafka_consumergroup_lag{job="gregor", consumergroup="stopped", topic="t", partition="0"}', values: 5x10}
      - {series: 'kafka_consumergroup_current_offset{job="gregor", consumergroup="stopped", topic="t", partition="0"}', values: 7x10}
      - {series: 'kafka_consumergroup_members{job="gregor", consumergroup="stopped"}', values: 0x10}
      - {series: 'kafka_consumergroup_lag{job="gregor", consumergroup="left", topic="t", partition="0"}', values: 5x10}
      - {series: 'kafka_consumergroup_current_offset{job="gregor", consumergroup="left", topic="t", partition="0"}', values: 7x10}
      - {series: 'kafka_consumergroup_members{job="gregor", consumergroup="left"}', values: 1x10}
      - {series: 'gregor_group_topic_unsubscribed{job="gregor", consumergroup="left", topic="t"}', values: 1x10}
      - {series: 'gregor_share_partition_records{job="gregor", group="stuck", topic="t", partition="0", state="waiting"}', values: 2x10}
      - {series: 'kafka_consumergroup_lag{job="gregor", consumergroup="scheduled", topic="t", partition="0"}', values: 5x10}
      - {series: 'kafka_consumergroup_current_offset{job="gregor", consumergroup="scheduled", topic="t", partition="0"}', values: 7x10}
      - {series: 'kafka_consumergroup_members{job="gregor", consumergroup="scheduled"}', values: 1x10}
      - {series: 'gregor_share_partition_records{job="gregor", group="scheduled", topic="t", partition="0", state="waiting"}', values: 5x10}
    alert_rule_test:
      - {eval_time: 6m, alertname: GregorGroupStuck}
      - eval_time: 9m
        alertname: GregorGroupStuck
        exp_alerts:
          - exp_labels: {job: gregor, consumergroup: stuck, topic: t, severity: warning}
            exp_annotations:
              summary: The group stuck has members, and does not advance in 1 partitions of t.
              description: gregor group show names the record or the transaction that it waits at.

  - name: dead letters are an alert until they are sent back
    interval: 1m
    input_series:
      - {series: 'gregor_group_dead_letter_records{job="gregor", consumergroup="workers", topic="dlq.jobs"}', values: 3x20 0x5}
    alert_rule_test:
      - eval_time: 16m
        alertname: GregorDeadLettersWait
        exp_alerts:
          - exp_labels: {job: gregor, consumergroup: workers, topic: dlq.jobs, severity: warning}
            exp_annotations:
              summary: 3 failed jobs of the group workers wait in dlq.jobs.
              description: Send them back with gregor group redrive, or delete them with gregor topic trim.
      - {eval_time: 22m, alertname: GregorDeadLettersWait}

  - name: deleted records are remembered after the next commit, and missing figures are an alert
    interval: 1m
    input_series:
      - {series: 'gregor_group_deleted_unread_records{job="gregor", consumergroup="g", topic="t"}', values: 890 stale}
      - {series: 'gregor_group_beyond_end_partitions{job="gregor", consumergroup="g", topic="t"}', values: 2 stale}
      - {series: 'gregor_metrics_groups_incomplete{job="gregor", instance="a"}', values: 1x10}
      - {series: 'gregor_metrics_causes_incomplete{job="gregor", instance="a"}', values: 1x10}
      - {series: 'gregor_metrics_causes_incomplete{job="gregor", instance="b"}', values: 0x10}
    alert_rule_test:
      - eval_time: 30m
        alertname: GregorUnreadRecordsDeleted
        exp_alerts:
          - exp_labels: {job: gregor, consumergroup: g, topic: t, severity: warning}
            exp_annotations:
              summary: At least 890 records of t were deleted before the group g read them.
              description: Lengthen the retention, speed up the consumers, or delete the group if it is no longer needed.
      - eval_time: 30m
        alertname: GregorOffsetBeyondEnd
        exp_alerts:
          - exp_labels: {job: gregor, consumergroup: g, topic: t, severity: warning}
            exp_annotations:
              summary: The group g has had offsets beyond the end of t, and may skip records.
              description: Stop its consumers, and choose where it continues with gregor group seek.
      - eval_time: 6m
        alertname: GregorMetricsIncomplete
        exp_alerts:
          - exp_labels: {job: gregor, instance: a, severity: warning}
            exp_annotations:
              summary: a cannot report all causes or all lag, so other alerts may be missing.
              description: Run gregor doctor. If gregor_metrics_groups_left_out is above 0, raise gregor.metrics.partition.limit.
  - name: a table that a running source has given up raises an alert until it is copied again
    interval: 1m
    input_series:
      - {series: 'gregor_connect_task_table_given_up{job="gregor", connector="shop", task="0", table="public.orders"}', values: 1 1 stale}
    alert_rule_test:
      - eval_time: 1m
        alertname: GregorTableGivenUp
        exp_alerts:
          - exp_labels: {job: gregor, connector: shop, table: public.orders, severity: warning}
            exp_annotations:
              summary: The connector shop no longer copies the table public.orders.
              description: gregor connect status has the reason, and the command that copies the table again.
      - {eval_time: 2m, alertname: GregorTableGivenUp}

  - name: a MirrorMaker task that runs without one of its partitions
    interval: 1m
    input_series:
      - {series: 'gregor_connect_task_events_total{connector="a", event="failed_partition_checks"}', values: 0+1x10}
      - {series: 'gregor_connect_task_events_total{connector="b", event="failed_partition_checks"}', values: 3x10}
      - {series: 'gregor_connect_task_events_total{connector="b", event="copied_bytes"}', values: 0+1x10}
    alert_rule_test:
      - eval_time: 6m
        alertname: GregorMirrorMakerStopped
        exp_alerts:
          - exp_labels: {connector: a, event: failed_partition_checks, severity: warning}
            exp_annotations:
              summary: The connector a does not copy all of its partitions.
              description: gregor connect status has the reason.

  - name: unreadable objects are one alert for each topic
    interval: 1m
    input_series:
      - {series: 'gregor_tier_unreadable_partitions{job="gregor", instance="a", topic="clicks"}', values: 1 1 stale}
      - {series: 'gregor_tier_unreadable_partitions{job="gregor", instance="b", topic="clicks"}', values: 2 2 stale}
    alert_rule_test:
      - eval_time: 1m
        alertname: GregorObjectsUnreadable
        exp_alerts:
          - exp_labels: {job: gregor, topic: clicks, severity: critical}
            exp_annotations:
              summary: The store does not return some objects of clicks, so their consumers wait.
              description: gregor tier status has the store's reason, and gregor tier verify lists the objects.
      - {eval_time: 3m, alertname: GregorObjectsUnreadable}

  - name: a short failure of a task raises no alert, and a lasting one or a stall does
    interval: 1m
    input_series:
      - {series: 'gregor_connect_task_cause_active{job="gregor", connector="brief", task="0", kind="connector_failed"}', values: 1 stale}
      - {series: 'gregor_connect_task_cause_active{job="gregor", connector="java", task="0", kind="connector_failed"}', values: 1x3}
      - {series: 'gregor_connect_task_cause_active{job="gregor", connector="web", task="0", kind="connector_stalled"}', values: 1x3}
      - {series: 'gregor_connect_task_cause_active{job="gregor", connector="lake", task="0", kind="connector_behind"}', values: 1x3}
      - {series: 'gregor_connect_task_cause_active{job="gregor", connector="shop", task="0", kind="connector_needs_administrator"}', values: 1x3}
    alert_rule_test:
      - eval_time: 2m
        alertname: GregorConnectorNeedsAdministrator
        exp_alerts:
          - exp_labels: {job: gregor, connector: shop, kind: connector_needs_administrator, severity: warning}
            exp_annotations: {summary: The connector shop needs an administrator., description: gregor connect status says what to do.}
      - eval_time: 2m
        alertname: GregorConnectorFailed
        exp_alerts:
          - exp_labels: {job: gregor, connector: java, kind: connector_failed, severity: warning}
            exp_annotations: {summary: The connector java has failed., description: gregor connect status has the error.}
      - eval_time: 2m
        alertname: GregorConnectorStalled
        exp_alerts:
          - exp_labels: {job: gregor, connector: web, kind: connector_stalled, severity: warning}
            exp_annotations: {summary: "The connector web runs, and makes no progress.", description: gregor connect status has the error.}
      - eval_time: 2m
        alertname: GregorConnectorBehind
        exp_alerts:
          - exp_labels: {job: gregor, connector: lake, kind: connector_behind, severity: warning}
            exp_annotations:
              summary: The tables of the connector lake are behind their topics.
              description: gregor connect status has the age of the oldest missing record.

  - name: a lasting fault of a table raises a warning
    interval: 5m
    input_series:
      - {series: 'gregor_connect_task_cause_active{job="gregor", connector="brief", task="0", kind="table_gap"}', values: 1 stale}
      - {series: 'gregor_connect_task_cause_active{job="gregor", connector="lake", task="0", kind="table_gap"}', values: 1x3}
    alert_rule_test:
      - eval_time: 11m
        alertname: GregorTableIncomplete
        exp_alerts:
          - exp_labels: {job: gregor, connector: lake, kind: table_gap, severity: warning}
            exp_annotations:
              summary: A table of the connector lake has the fault table_gap.
              description: The console and gregor doctor explain it.

  - name: a lasting fault of the Java workers raises a warning
    interval: 5m
    input_series:
      - {series: 'gregor_connect_worker_cause_active{job="gregor", kind="java_plugins_differ"}', values: 1 stale}
      - {series: 'gregor_connect_worker_cause_active{job="gregor", kind="java_worker_failed"}', values: 1x3}
    alert_rule_test:
      - eval_time: 11m
        alertname: GregorJavaWorkerFault
        exp_alerts:
          - exp_labels: {job: gregor, kind: java_worker_failed, severity: warning}
            exp_annotations:
              summary: The Java workers of Connect have the fault java_worker_failed.
              description: The console and gregor doctor explain it.

  - name: a controller that waits for an operator raises an alert until it continues
    interval: 1m
    input_series:
      - {series: 'gregor_founding_waits{job="gregor", instance="a"}', values: 0 1 0}
    alert_rule_test:
      - {eval_time: 0m, alertname: GregorFoundingWaits}
      - eval_time: 1m
        alertname: GregorFoundingWaits
        exp_alerts:
          - exp_labels: {job: gregor, instance: a, severity: critical}
            exp_annotations:
              summary: a has created the cluster again, and refuses all requests.
              description: Other nodes have the earlier incarnation. Recover it with gregor cluster repair-metadata, or give it up.
      - {eval_time: 2m, alertname: GregorFoundingWaits}

  - name: a node that lacks CPU time is named although most of its reports are lost
    interval: 5s
    input_series:
      - series: 'gregor_node_cause_active{job="gregor", node="3", kind="cpu_starved", severity="warning"}'
        values: _x8 1 stale _ _ 1 stale _ _ 1 stale _ _ 1 stale
    alert_rule_test:
      - eval_time: 2m
        alertname: GregorNodeDegraded
        exp_alerts:
          - exp_labels: {job: gregor, node: "3", kind: cpu_starved, severity: warning}
            exp_annotations: {summary: Node 3 is degraded by cpu_starved., description: The console and gregor doctor explain it.}
      - {eval_time: 3m, alertname: GregorNodeDegraded}
