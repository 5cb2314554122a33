# Prometheus alert rules for Gregor. They expect one scrape job for each cluster. GregorNodeDown needs that job's
# name, and GregorConsumerLag a threshold that suits your applications.
groups:
  - name: gregor
    rules:
      - alert: GregorNodeDown
        expr: up{job="gregor"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not respond to scrapes."
          description: "Start the node, or check its gregor.http.listener."
      - alert: GregorNoActiveController
        expr: sum by (job) (kafka_controller_kafkacontroller_activecontrollercount) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No controller is active."
          description: "Start more than half of the controllers."
      - alert: GregorPartitionsOffline
        expr: max by (job) (kafka_controller_kafkacontroller_offlinepartitionscount) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions have no leader."
          description: "gregor cluster status names the replicas that are needed."
      - alert: GregorBelowMinInSyncReplicas
        expr: sum by (job) (kafka_server_replicamanager_underminisrpartitioncount) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions refuse records with acks=all."
          description: "gregor cluster status says which replicas are out of sync, and why."
      - alert: GregorLogDirectoryOffline
        expr: kafka_log_logmanager_offlinelogdirectorycount > 0
        labels: {severity: critical}
        annotations:
          summary: "A log directory of {{ $labels.instance }} has failed."
          description: "Repair or replace the disk, and restart the broker."
      - alert: GregorDiskFull
        expr: gregor_storage_disk_full > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.dir }} of {{ $labels.instance }} is full, and refuses records."
          description: "Shorten the retention of a large topic, or move partitions with gregor cluster balance."
      - alert: GregorRecordsLost
        expr: gregor_storage_lost_records > 0 or gregor_coordinator_lost_records > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.topic }}-{{ $labels.partition }} has records that are missing or corrupt on every replica."
          description: "gregor cluster status names the offsets. Check the disks."
      - alert: GregorRecordsTruncated
        expr: gregor_storage_truncated_records > 0
        labels: {severity: critical}
        annotations:
          summary: "The leader of {{ $labels.topic }}-{{ $labels.partition }} lacked acknowledged records."
          description: "{{ $labels.instance }} keeps a copy in gregor-truncated; gregor cluster status names the offsets."
      - alert: GregorObjectsUnreadable
        expr: max by (job, topic) (gregor_tier_unreadable_partitions) > 0
        labels: {severity: critical}
        annotations:
          summary: "The store does not return some objects of {{ $labels.topic }}, so their consumers wait."
          description: "gregor tier status has the store's reason, and gregor tier verify lists the objects."
      # The nodes have watched these faults for some seconds already. The label node is the id of the node at fault.
      - alert: GregorNodeFault
        expr: |
          max by (job, kind, node) (
            gregor_node_cause_active{kind=~"disk_hangs|disk_full|disk_failed|broker_cut_off|broker_name_stale|store_unavailable"}
            or gregor_node_cause_active{
              kind=~"broker_down|certificate_expires|replica_behind|move_stuck|file_limit|cpu_starved|directory_missing|log_unopened",
              severity="problem"}) > 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.node }} has the fault {{ $labels.kind }}."
          description: "The console and gregor doctor explain it."
      # A node that lacks CPU time misses scrapes and heartbeats, so its last report counts for a while.
      - alert: GregorNodeDegraded
        expr: |
          max by (job, kind, node) (
            gregor_node_cause_active{kind=~"disk_slow|store_slow|upload_behind"}
            or gregor_node_cause_active{kind="move_stuck", severity="warning"}
            or max_over_time(gregor_node_cause_active{kind="cpu_starved", severity="warning"}[30s])
            or gregor_node_cause_active{kind="broker_down", severity="warning"}
              unless on (job, node) gregor_node_cause_active{kind="disk_hangs"}) > 0
        for: 10s
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} is degraded by {{ $labels.kind }}."
          description: "The console and gregor doctor explain it."
      # A burst, or a replica that catches up, saturates a healthy volume for a while.
      - alert: GregorDiskSaturated
        expr: max by (job, kind, node) (gregor_node_cause_active{kind="disk_saturated"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A volume of node {{ $labels.node }} works at its limit, and slows producers down."
          description: "gregor doctor has its rate. Compress in the producers, raise the volume's throughput, add brokers, or set quotas."
      # A node cannot tell by itself whether the majority is lost, or only its own contact with it.
      - alert: GregorNodeWithoutController
        expr: |
          max by (job, instance) (gregor_cause_active{kind="no_majority"}) > 0
          and on (job) kafka_controller_kafkacontroller_activecontrollercount > 0
          unless on (job, instance) gregor_cause_active{kind="disk_hangs"}
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is cut off from the active controller."
          description: "Check the network between the nodes, and the certificates of the controllers' listener."
      - alert: GregorNoMajority
        expr: |
          max by (job, kind) (gregor_cause_active{kind="no_majority"}) > 0
          unless on (job) kafka_controller_kafkacontroller_activecontrollercount > 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "The controllers have no majority."
          description: "Start more than half of the controllers, and check the network between them."
      # A controller that is no broker reports no causes.
      - alert: GregorFoundingWaits
        expr: gregor_founding_waits > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has created the cluster again, and refuses all requests."
          description: "Other nodes have the earlier incarnation. Recover it with gregor cluster repair-metadata, or give it up."
      - alert: GregorProblem
        expr: |
          max by (job, kind) (gregor_cause_active{severity="problem"}) > 0
          unless on (job, kind) (
            gregor_cause_active{kind="no_majority"} and on (job) kafka_controller_kafkacontroller_activecontrollercount > 0)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Clients are affected by {{ $labels.kind }}."
          description: "The console and gregor doctor explain it."
      - alert: GregorWarning
        expr: max by (job, kind) (gregor_cause_active{severity="warning"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The cluster warns of {{ $labels.kind }}."
          description: "The console and gregor doctor explain it."
      - alert: GregorUnderReplicated
        expr: sum by (job) (kafka_server_replicamanager_underreplicatedpartitions) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions have a replica that is out of sync."
          description: "gregor cluster status says which, and why."
      - alert: GregorConsumerLag
        expr: |
          sum by (job, consumergroup) (clamp_min(
            max by (job, topic, partition) (kafka_topic_partition_current_offset)
            - on (job, topic, partition) group_right ()
            max by (job, consumergroup, topic, partition) (kafka_consumergroup_current_offset >= 0), 0)
            unless on (job, consumergroup, topic) gregor_group_topic_unsubscribed) > 100000
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The group {{ $labels.consumergroup }} is {{ $value }} records behind."
          description: "gregor group show explains the lag of each partition."
      # A lag of 1 is left out, because it may be a transaction marker. A member may take five minutes between two polls.
      # A partition of a share group is left out if all its unfinished records wait, as scheduled jobs do.
      - alert: GregorGroupStuck
        expr: |
          count by (job, consumergroup, topic) (
            max by (job, consumergroup, topic, partition) (kafka_consumergroup_lag) > 1
            and max by (job, consumergroup, topic, partition) (kafka_consumergroup_lag offset 5m) > 1
            and max by (job, consumergroup, topic, partition) (kafka_consumergroup_current_offset)
              == max by (job, consumergroup, topic, partition) (kafka_consumergroup_current_offset offset 5m)
            unless max by (job, consumergroup, topic, partition) (kafka_consumergroup_lag)
              <= max by (job, consumergroup, topic, partition) (
                label_replace(gregor_share_partition_records{state="waiting"}, "consumergroup", "$1", "group", "(.*)")))
          and on (job, consumergroup) kafka_consumergroup_members > 0
          unless on (job, consumergroup, topic) gregor_group_topic_unsubscribed
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The group {{ $labels.consumergroup }} has members, and does not advance in {{ $value }} partitions of {{ $labels.topic }}."
          description: "gregor group show names the record or the transaction that it waits at."
      # The next two series end with the group's next commit, so their alerts are kept for an hour.
      - alert: GregorUnreadRecordsDeleted
        expr: max by (job, consumergroup, topic) (max_over_time(gregor_group_deleted_unread_records[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "At least {{ $value }} records of {{ $labels.topic }} were deleted before the group {{ $labels.consumergroup }} read them."
          description: "Lengthen the retention, speed up the consumers, or delete the group if it is no longer needed."
      - alert: GregorOffsetBeyondEnd
        expr: max by (job, consumergroup, topic) (max_over_time(gregor_group_beyond_end_partitions[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "The group {{ $labels.consumergroup }} has had offsets beyond the end of {{ $labels.topic }}, and may skip records."
          description: "Stop its consumers, and choose where it continues with gregor group seek."
      - alert: GregorMetricsIncomplete
        expr: |
          count by (job, instance) (
            gregor_metrics_causes_incomplete > 0 or gregor_metrics_groups_incomplete > 0
            or gregor_metrics_groups_left_out > 0 or gregor_group_lag_unknown_partitions > 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot report all causes or all lag, so other alerts may be missing."
          description: "Run gregor doctor. If gregor_metrics_groups_left_out is above 0, raise gregor.metrics.partition.limit."
      - alert: GregorSharePartitionsFull
        expr: gregor_share_partitions_full > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Share partitions of {{ $labels.instance }} deliver no further records."
          description: "Too many records wait for their time, for their key or for the dead-letter topic. See gregor doctor."
      - alert: GregorDeadLettersFail
        expr: increase(gregor_share_dead_letter_failures_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write dead-letter records."
          description: "The broker's log has the reason."
      - alert: GregorDeadLettersWait
        expr: max by (job, consumergroup, topic) (gregor_group_dead_letter_records) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} failed jobs of the group {{ $labels.consumergroup }} wait in {{ $labels.topic }}."
          description: "Send them back with gregor group redrive, or delete them with gregor topic trim."
      - alert: GregorJobsDiscarded
        expr: increase(gregor_share_discarded_records_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "A share group without a dead-letter topic has given up records."
          description: "Set errors.deadletterqueue.topic.name for the group."
      - alert: GregorAuditLogIncomplete
        expr: increase(gregor_audit_records_dropped_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The audit log of {{ $labels.instance }} has dropped records."
          description: "The node's log says whether a destination fails."
      # A built-in task that recovers with one of its first restarts raises no alert.
      - alert: GregorConnectorFailed
        expr: max by (job, connector, kind) (gregor_connect_task_cause_active{kind="connector_failed"}) > 0
        for: 15s
        labels: {severity: warning}
        annotations:
          summary: "The connector {{ $labels.connector }} has failed."
          description: "gregor connect status has the error."
      # The worker has watched the task for 15 seconds already.
      - alert: GregorConnectorStalled
        expr: max by (job, connector, kind) (gregor_connect_task_cause_active{kind="connector_stalled"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "The connector {{ $labels.connector }} runs, and makes no progress."
          description: "gregor connect status has the error."
      - alert: GregorConnectorBehind
        expr: max by (job, connector, kind) (gregor_connect_task_cause_active{kind="connector_behind"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "The tables of the connector {{ $labels.connector }} are behind their topics."
          description: "gregor connect status has the age of the oldest missing record."
      # A migration may create a table in one step, and give it its key in the next.
      - alert: GregorConnectorNeedsAdministrator
        expr: max by (job, connector, kind) (gregor_connect_task_cause_active{kind="connector_needs_administrator"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The connector {{ $labels.connector }} needs an administrator."
          description: "gregor connect status says what to do."
      - alert: GregorTableGivenUp
        expr: max by (job, connector, table) (gregor_connect_task_table_given_up) > 0
        labels: {severity: warning}
        annotations:
          summary: "The connector {{ $labels.connector }} no longer copies the table {{ $labels.table }}."
          description: "gregor connect status has the reason, and the command that copies the table again."
      - alert: GregorTableIncomplete
        expr: max by (job, connector, kind) (gregor_connect_task_cause_active{kind=~"table_gap|table_overflow"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A table of the connector {{ $labels.connector }} has the fault {{ $labels.kind }}."
          description: "The console and gregor doctor explain it."
      - alert: GregorJavaWorkerFault
        expr: max by (job, kind) (gregor_connect_worker_cause_active) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The Java workers of Connect have the fault {{ $labels.kind }}."
          description: "The console and gregor doctor explain it."
      - alert: GregorMirrorMakerStopped
        expr: increase(gregor_connect_task_events_total{event="failed_partition_checks"}[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The connector {{ $labels.connector }} does not copy all of its partitions."
          description: "gregor connect status has the reason."
