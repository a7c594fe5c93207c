# Alert rules for Prometheus. Scrape GET /metrics of the REST API with a job named connectd.
groups:
  - name: connectd
    rules:
      - alert: ConnectdDown
        expr: up{job="connectd"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Worker {{ $labels.instance }} does not answer"
          action: "Its connectors stand still. Look at its log; `connectd run` says why it cannot start."
      - alert: ConnectdTaskFailed
        expr: kafka_connect_connect_worker_metrics_connector_failed_task_count > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} tasks of connector {{ $labels.connector }} have failed"
          action: "`connectd describe {{ $labels.connector }}` shows the error. `connectd restart {{ $labels.connector }}` starts the tasks again."
      - alert: ConnectdRecordsSkipped
        expr: increase(kafka_connect_task_error_metrics_total_records_skipped[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Connector {{ $labels.connector }} has skipped records with errors"
          action: "`connectd errors {{ $labels.connector }}` lists them, if errors.deadletterqueue.topic.name is set."
      - alert: ConnectdErrorRecordsLost
        expr: increase(kafka_connect_task_error_metrics_deadletterqueue_produce_failures[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "Connector {{ $labels.connector }} cannot write to its dead letter queue"
          action: "Check that the topic exists and that the connector may write to it."
      - alert: ConnectdCommitsFail
        expr: increase(connectd_task_commit_failures_total[10m]) > 3
        labels: {severity: warning}
        annotations:
          summary: "Transactions of connector {{ $labels.connector }} fail"
          action: "Check the brokers, and whether another worker runs the same connector."
      - alert: ConnectdSourceStalled
        expr: >-
          kafka_connect_source_task_metrics_source_record_active_count > 0
          and increase(kafka_connect_source_task_metrics_source_record_write_total[10m]) == 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "Connector {{ $labels.connector }} has read records and not written any for 10 minutes"
          action: "`connectd describe {{ $labels.connector }}` shows what it waits for."
      - alert: ConnectdSinkLags
        expr: >-
          kafka_connect_sink_task_metrics_sink_record_lag_max > 10000
          and deriv(kafka_connect_sink_task_metrics_sink_record_lag_max[15m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Connector {{ $labels.connector }} is {{ $value }} records behind, and falls further behind"
          action: "Raise tasks.max if the topic has more partitions than the connector has tasks."
      - alert: ConnectdRecordsLate
        expr: increase(connectd_task_records_late_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Connector {{ $labels.connector }} drops records that came after their window had closed"
          action: "Set a longer grace for the step, or late=error to keep them in the dead letter queue."
      - alert: ConnectdSlotRetainsWAL
        expr: connectd_connector_slot_retained_wal_bytes > 10e9
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The replication slot of connector {{ $labels.connector }} retains {{ $value | humanize1024 }}B of WAL"
          action: "The disk of the database server fills up. Get the connector to run, or drop the slot if it is not needed."
      - alert: ConnectdWarning
        expr: connectd_task_warnings > 0 or connectd_connector_warnings > 0 or connectd_worker_warnings > 0
        for: 5m
        labels: {severity: info}
        annotations:
          summary: "Worker {{ $labels.instance }} warns: {{ $labels.kind }}"
          action: "`connectd doctor` describes all warnings."
