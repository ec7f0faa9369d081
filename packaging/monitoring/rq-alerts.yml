# Alerts of rq for Prometheus: name this file in rule_files. Each says in its description what to do. They expect the
# scrape job that docs/monitoring.md shows, named rq, or that of the Helm chart, named as its Service (shop-rq).
# A cluster is identified by the labels namespace and job, so every aggregation and join keeps both.
groups:
  - name: rq
    rules:
      # For read replicas, the leader raises the warning replica_offline instead.
      - alert: RqNodeDown
        expr: up{job=~"(.*-)?rq(-.*)?", role!="replica"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "rq on {{ $labels.instance }} is not responding"
          description: "Check the machine, then run `systemctl status rq.target` and `journalctl -t rq-gateway -t rqd`."

      - alert: RqServiceDown
        expr: rq_service_up == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.service }} on {{ $labels.instance }} is not responding"
          description: "`journalctl -t {{ $labels.service }} -p warning` says why. `rqd doctor` checks the whole node."

      - alert: RqServiceRestarts
        expr: increase(rq_service_restarts_total[15m]) > 2
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.service }} on {{ $labels.instance }} keeps restarting"
          description: "`journalctl -t {{ $labels.service }}` has the reason before each start."

      - alert: RqNoLeader
        expr: max by (namespace, job) (rq_leader) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The cluster has no leader, and accepts no writes"
          description: "A majority of the members is down or can't be reached. Start them, or check the network between them."

      # A node of version 0.2 has rq_alarm alone, without words.
      - alert: RqAlarm
        expr: |
          rq_alarm_raised{level="critical", alarm!~"no_leader|member_away|backups_late|backup_unproven"}
            or (rq_alarm{alarm!~"no_leader|backups_late"} == 1 unless on (namespace, job, instance, alarm) rq_alarm_raised)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: {{ if $labels.problem }}{{ $labels.problem }}{{ else }}{{ $labels.alarm }}{{ end }}"
          description: "{{ if $labels.remedy }}What to do: {{ $labels.remedy }}. {{ end }}`rqctl status` says more."

      - alert: RqWarning
        expr: rq_alarm_raised{level="warning", alarm!~"(node_)?certificate_expires|database_repaired"}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.problem }}"
          description: "What to do: {{ $labels.remedy }}. `rqctl status` says more."

      - alert: RqDiskFullSoon
        expr: predict_linear(rq_disk_free_bytes[6h], 86400) < 0 and rq_disk_free_bytes offset 1h
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within a day at this rate"
          description: "Free some space, or enlarge the disk. A node with a full disk rejects writes."

      - alert: RqDiskErrors
        expr: increase(rq_store_errors_total{kind="disk"}[15m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} can't read or write its database"
          description: "`journalctl -k` shows the disk's errors. `rqd doctor` checks the whole node."

      # A repair takes seconds, and increase() misses the first one of a database. Lasting damage raises RqAlarm.
      - alert: RqDatabaseRepaired
        expr: time() - rq_database_last_repair_time_seconds < 6 * 3600
        labels: {severity: warning}
        annotations:
          summary: "The database {{ $labels.database }} was damaged on {{ $labels.instance }}, and has been repaired"
          description: "The data is intact again, but the machine may be failing. `rqctl status` shows the cause. Check the disk and memory, and `journalctl -k`."

      # Until its first complete pass, a node's uptime counts. The delay lets a node that was off finish a pass.
      - alert: RqScrubOverdue
        expr: |
          (rq_scrub_age_seconds or time() - rq_start_time_seconds) > 2 * (rq_scrub_interval_seconds > 0) + 86400
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: "The scrub of {{ $labels.instance }} is overdue"
          description: "Damage in data that no query reads stays unnoticed. `/status?key=store.scrub` shows the progress. If a pass needs this long, raise `-scrub-interval`."

      - alert: RqScrubIncomplete
        expr: rq_scrub_skipped_databases > 0 and rq_scrub_interval_seconds > 0
        labels: {severity: warning}
        annotations:
          summary: "The last scrub of {{ $labels.instance }} could not check {{ $value }} of its databases"
          description: "`journalctl -t rq-store -p warning` names each database and the cause, usually a lack of disk space. The next pass tries again."

      - alert: RqClockOff
        expr: abs(rq_clock_offset_seconds) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} off"
          description: "A node that is more than 5 seconds off gives up leadership. Enable NTP: `timedatectl set-ntp true`."

      - alert: RqReadsFail
        expr: |
          sum by (namespace, job, instance) (rate(rq_store_read_errors_total[5m]))
            / sum by (namespace, job, instance) (rate(rq_store_reads_total[5m])) > 0.1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the reads on {{ $labels.instance }} fail"
          description: "`rq_store_errors_total` shows the kind of error. The kind sql usually means that an application's statements don't match the schema."

      - alert: RqLeaderChanges
        expr: increase(rq_leader_changes_total[15m]) > 4
        labels: {severity: warning}
        annotations:
          summary: "The leader keeps changing, as {{ $labels.instance }} sees it"
          description: "The network or a disk has pauses longer than -raft-heartbeat-timeout, or a machine has too little CPU."

      - alert: RqMemberBehind
        expr: rq_peer_lag_entries > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.peer }} is {{ $value }} writes behind the leader"
          description: "It is down, or can't keep up: check its disk and CPU."

      - alert: RqMemberSilent
        expr: rq_peer_silence_seconds > 30 unless on (namespace, job, instance, peer) rq_peer_is_replica == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The leader hasn't heard from {{ $labels.peer }} for {{ $value | humanizeDuration }}"
          description: "The cluster now tolerates one failure fewer. On that machine, `rqd doctor` shows the cause, such as a missing data disk."

      - alert: RqWritesSlow
        expr: |
          histogram_quantile(0.99, sum by (namespace, job, instance, le) (rate(rq_stage_duration_seconds_bucket{stage="replicate"}[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "p99 write latency at {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          description: "Compare the stages fsync and replicate of the members: a slow disk shows in fsync, a slow network in replicate alone."

      - alert: RqErrors
        expr: |
          sum by (namespace, job, instance) (rate(rq_http_errors_total{status="5xx"}[5m]))
            / sum by (namespace, job, instance) (rate(rq_http_requests_total[5m])) > 0.01
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.instance }} fail"
          description: "`rq_http_failures_total` says why, and `journalctl -t rq-gateway -p warning` has the details."

      - alert: RqBackupOld
        expr: max by (namespace, job) (rq_alarm{alarm="backups_late"}) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No automatic backup was made for twice its interval"
          description: "`rqctl status` names the node that makes them. There, `journalctl -t rq-backup -p warning` says why."

      - alert: RqBackupUnproven
        expr: increase(rq_backup_proof_errors_total[1d]) > 0
        labels: {severity: critical}
        annotations:
          summary: "A backup of {{ $labels.instance }} failed verification"
          description: "See `journalctl -t rq-backup -p err`. If a database is damaged, restore it; otherwise run `rqd backup-now`."

      - alert: RqChangesLate
        expr: rq_cdc_lag_seconds > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Webhook events have waited {{ $value | humanizeDuration }} to be delivered"
          description: "`last_error` under `cdc` in `/status` of the leader shows the receiver's response. If the backlog exceeds `-changes-limit`, events are lost."

      - alert: RqChangesLost
        expr: increase(rq_cdc_missing_entries_total[1d]) + increase(rq_cdc_given_up_total[1d]) > 0
        labels: {severity: critical}
        annotations:
          summary: "Some webhook events will never be delivered"
          description: "`journalctl -t rq-cdc -p err` says which. The receiver must reread its tables."

      # The node decides when: in the last quarter of the certificate's lifetime, and at most 30 days ahead.
      # RqAlarm takes over when the alarm becomes critical.
      - alert: RqCertificateExpires
        expr: |
          (rq_certificate_expiry_time_seconds - time()
            and on (namespace, job, instance) rq_alarm_raised{alarm="certificate_expires", level="warning"})
          or (rq_node_certificate_expiry_time_seconds - time()
            and on (namespace, job, instance) rq_alarm_raised{alarm="node_certificate_expires", level="warning"})
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "Replace the file, or run `rqctl certificates renew` if `rqctl init` issued it. The node reloads it automatically."
