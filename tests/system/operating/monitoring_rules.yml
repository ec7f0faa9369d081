# promtool test rules: each alert comes when it should, and only then.
rule_files: [../../../packaging/monitoring/rq-alerts.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="rq", instance="a"}', values: '1x5 0x20'}
      - {series: 'rq_service_up{service="rq-store", instance="b"}', values: '1x5 0x20'}
      - {series: 'rq_leader{job="rq", instance="a"}', values: '1x5 0x20'}
      - {series: 'rq_leader{job="rq", instance="b"}', values: '0x25'}
      - {series: 'rq_alarm{alarm="log_disk_full", instance="b"}', values: '0x5 1x20'}
      - {series: 'rq_alarm{alarm="no_leader", instance="b"}', values: '1x25'}
      - {series: 'rq_alarm{alarm="clock_off", instance="c"}', values: '0x5 1x20'}
      - {series: 'rq_alarm_raised{alarm="clock_off", level="critical", problem="the clock is off", remedy="set it", instance="c"}', values: '_x5 1x20'}
      - {series: 'rq_alarm_raised{alarm="certificate_expires", level="critical", problem="it expires", remedy="renew it", instance="d"}', values: '_x5 1x20'}
    alert_rule_test:
      - {eval_time: 5m, alertname: RqNodeDown, exp_alerts: []}
      - eval_time: 10m
        alertname: RqNodeDown
        exp_alerts:
          - exp_labels: {severity: critical, job: rq, instance: a}
            exp_annotations:
              summary: "rq on a is not responding"
              description: "Check the machine, then run `systemctl status rq.target` and `journalctl -t rq-gateway -t rqd`."
      - {eval_time: 5m, alertname: RqServiceDown, exp_alerts: []}
      - eval_time: 10m
        alertname: RqServiceDown
        exp_alerts:
          - exp_labels: {severity: critical, service: rq-store, instance: b}
            exp_annotations:
              summary: "rq-store on b is not responding"
              description: "`journalctl -t rq-store -p warning` says why. `rqd doctor` checks the whole node."
      - {eval_time: 5m, alertname: RqNoLeader, exp_alerts: []}
      - eval_time: 10m
        alertname: RqNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, job: rq}
            exp_annotations:
              summary: "The cluster has no leader, and accepts no writes"
              description: "A majority of the members is down or can't be reached. Start them, or check the network between them."
      - {eval_time: 5m, alertname: RqAlarm, exp_alerts: []}
      - eval_time: 10m
        alertname: RqAlarm
        exp_alerts:
          - exp_labels: {severity: critical, alarm: log_disk_full, instance: b}
            exp_annotations:
              summary: "b: log_disk_full"
              description: "`rqctl status` says more."
          - exp_labels: {severity: critical, alarm: clock_off, level: critical, problem: the clock is off, remedy: set it, instance: c}
            exp_annotations:
              summary: "c: the clock is off"
              description: "What to do: set it. `rqctl status` says more."
          - exp_labels: {severity: critical, alarm: certificate_expires, level: critical, problem: it expires, remedy: renew it, instance: d}
            exp_annotations:
              summary: "d: it expires"
              description: "What to do: renew it. `rqctl status` says more."

  - interval: 1m
    input_series:
      - {series: 'rq_http_errors_total{status="5xx", instance="a"}', values: '0+60x30'}
      - {series: 'rq_http_requests_total{instance="a"}', values: '0+600x30'}
      - {series: 'rq_http_errors_total{status="5xx", instance="b"}', values: '0+1x30'}
      - {series: 'rq_http_requests_total{instance="b"}', values: '0+60000x30'}
      - {series: 'rq_certificate_expiry_time_seconds{instance="a"}', values: '864000x100'}
      - {series: 'rq_alarm_raised{alarm="certificate_expires", level="warning", instance="a"}', values: '1x100'}
      - {series: 'rq_certificate_expiry_time_seconds{instance="b"}', values: '8640000x100'}
      - {series: 'rq_peer_lag_entries{peer="n2", instance="a"}', values: '0x5 50000x30'}
      - {series: 'rq_stage_duration_seconds_bucket{stage="replicate", instance="a", le="0.512"}', values: '0x30'}
      - {series: 'rq_stage_duration_seconds_bucket{stage="replicate", instance="a", le="1.024"}', values: '0+100x30'}
      - {series: 'rq_stage_duration_seconds_bucket{stage="replicate", instance="a", le="+Inf"}', values: '0+100x30'}
    alert_rule_test:
      - {eval_time: 2m, alertname: RqErrors, exp_alerts: []}
      - eval_time: 15m
        alertname: RqErrors
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "10% of the requests to a fail"
              description: "`rq_http_failures_total` says why, and `journalctl -t rq-gateway -p warning` has the details."
      - {eval_time: 50m, alertname: RqCertificateExpires, exp_alerts: []}
      - eval_time: 70m
        alertname: RqCertificateExpires
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "A certificate of a expires in 9d 22h 50m 0s"
              description: "Replace the file, or run `rqctl certificates renew` if `rqctl init` issued it. The node reloads it automatically."
      - {eval_time: 5m, alertname: RqMemberBehind, exp_alerts: []}
      - eval_time: 20m
        alertname: RqMemberBehind
        exp_alerts:
          - exp_labels: {severity: warning, peer: n2, instance: a}
            exp_annotations:
              summary: "n2 is 50000 writes behind the leader"
              description: "It is down, or can't keep up: check its disk and CPU."
      - {eval_time: 5m, alertname: RqWritesSlow, exp_alerts: []}
      - eval_time: 25m
        alertname: RqWritesSlow
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "p99 write latency at a is 1.019s"
              description: "Compare the stages fsync and replicate of the members: a slow disk shows in fsync, a slow network in replicate alone."

  # Node a has the trouble from the 6th minute on. Node b has less of it than anybody must know.
  - interval: 1m
    input_series:
      - {series: 'rq_service_restarts_total{service="rq-store", instance="a"}', values: '0x5 4x30'}
      - {series: 'rq_service_restarts_total{service="rq-store", instance="b"}', values: '0x5 1x30'}
      - {series: 'rq_leader_changes_total{instance="a"}', values: '0x5 8x30'}
      - {series: 'rq_leader_changes_total{instance="b"}', values: '0x5 2x30'}
      - {series: 'rq_peer_silence_seconds{peer="n2", instance="a"}', values: '1x5 600x30'}
      - {series: 'rq_peer_is_replica{peer="n2", instance="a"}', values: '0x35'}
      - {series: 'rq_peer_silence_seconds{peer="r1", instance="a"}', values: '600x35'}
      - {series: 'rq_peer_is_replica{peer="r1", instance="a"}', values: '1x35'}
      - {series: 'rq_peer_silence_seconds{peer="n3", instance="a"}', values: '1x35'}
      - {series: 'rq_alarm{alarm="backups_late", job="rq", instance="a"}', values: '0x5 1x30'}
      - {series: 'rq_alarm{alarm="backups_late", job="rq", instance="b"}', values: '0x5 1x30'}
      - {series: 'rq_backup_proof_errors_total{instance="a"}', values: '0x5 1x30'}
      - {series: 'rq_backup_proof_errors_total{instance="b"}', values: '3x35'}
      - {series: 'rq_cdc_lag_seconds{instance="a"}', values: '10x5 900x30'}
      - {series: 'rq_cdc_lag_seconds{instance="b"}', values: '10x35'}
      - {series: 'rq_cdc_missing_entries_total{instance="a"}', values: '0x5 3x30'}
      - {series: 'rq_cdc_given_up_total{instance="a"}', values: '0x35'}
      - {series: 'rq_cdc_missing_entries_total{instance="b"}', values: '2x35'}
      - {series: 'rq_cdc_given_up_total{instance="b"}', values: '1x35'}
    alert_rule_test:
      - {eval_time: 5m, alertname: RqServiceRestarts, exp_alerts: []}
      - eval_time: 10m
        alertname: RqServiceRestarts
        exp_alerts:
          - exp_labels: {severity: warning, service: rq-store, instance: a}
            exp_annotations:
              summary: "rq-store on a keeps restarting"
              description: "`journalctl -t rq-store` has the reason before each start."
      - {eval_time: 30m, alertname: RqServiceRestarts, exp_alerts: []}
      - {eval_time: 5m, alertname: RqLeaderChanges, exp_alerts: []}
      - eval_time: 10m
        alertname: RqLeaderChanges
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "The leader keeps changing, as a sees it"
              description: "The network or a disk has pauses longer than -raft-heartbeat-timeout, or a machine has too little CPU."
      - {eval_time: 5m, alertname: RqMemberSilent, exp_alerts: []}
      - eval_time: 10m
        alertname: RqMemberSilent
        exp_alerts:
          - exp_labels: {severity: critical, peer: n2, instance: a}
            exp_annotations:
              summary: "The leader hasn't heard from n2 for 10m 0s"
              description: "The cluster now tolerates one failure fewer. On that machine, `rqd doctor` shows the cause, such as a missing data disk."
      - {eval_time: 5m, alertname: RqBackupOld, exp_alerts: []}
      - eval_time: 10m
        alertname: RqBackupOld
        exp_alerts:
          - exp_labels: {severity: critical, job: rq}
            exp_annotations:
              summary: "No automatic backup was made for twice its interval"
              description: "`rqctl status` names the node that makes them. There, `journalctl -t rq-backup -p warning` says why."
      - {eval_time: 10m, alertname: RqAlarm, exp_alerts: []}
      - {eval_time: 5m, alertname: RqBackupUnproven, exp_alerts: []}
      - eval_time: 10m
        alertname: RqBackupUnproven
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: "A backup of a failed verification"
              description: "See `journalctl -t rq-backup -p err`. If a database is damaged, restore it; otherwise run `rqd backup-now`."
      - {eval_time: 8m, alertname: RqChangesLate, exp_alerts: []}
      - eval_time: 15m
        alertname: RqChangesLate
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "Webhook events have waited 15m 0s to be delivered"
              description: "`last_error` under `cdc` in `/status` of the leader shows the receiver's response. If the backlog exceeds `-changes-limit`, events are lost."
      - {eval_time: 5m, alertname: RqChangesLost, exp_alerts: []}
      - eval_time: 10m
        alertname: RqChangesLost
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: "Some webhook events will never be delivered"
              description: "`journalctl -t rq-cdc -p err` says which. The receiver must reread its tables."

  # Node a has the trouble, node b less of it than anybody must know.
  - interval: 2m
    input_series:
      - {series: 'rq_alarm_raised{alarm="disk_low", level="warning", problem="a disk is nearly full", remedy="make room", instance="a"}', values: '_x15 1x300'}
      - {series: 'rq_disk_free_bytes{of="log", instance="a"}', values: '100000000000-200000000x300'}
      - {series: 'rq_disk_free_bytes{of="log", instance="b"}', values: '100000000000-20000000x300'}
      - {series: 'rq_clock_offset_seconds{instance="a"}', values: '0x15 -1.5x300'}
      - {series: 'rq_clock_offset_seconds{instance="b"}', values: '0.2x300'}
    alert_rule_test:
      - {eval_time: 10m, alertname: RqWarning, exp_alerts: []}
      - eval_time: 2h
        alertname: RqWarning
        exp_alerts:
          - exp_labels: {severity: warning, alarm: disk_low, level: warning, problem: a disk is nearly full, remedy: make room, instance: a}
            exp_annotations:
              summary: "a: a disk is nearly full"
              description: "What to do: make room. `rqctl status` says more."
      - {eval_time: 10m, alertname: RqDiskFullSoon, exp_alerts: []}
      - eval_time: 5h
        alertname: RqDiskFullSoon
        exp_alerts:
          - exp_labels: {severity: warning, of: log, instance: a}
            exp_annotations:
              summary: "The disk of a will be full within a day at this rate"
              description: "Free some space, or enlarge the disk. A node with a full disk rejects writes."
      - {eval_time: 10m, alertname: RqClockOff, exp_alerts: []}
      - eval_time: 2h
        alertname: RqClockOff
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "The clock of a is 1.5s off"
              description: "A node that is more than 5 seconds off gives up leadership. Enable NTP: `timedatectl set-ntp true`."

  - interval: 1m
    input_series:
      - {series: 'rq_store_errors_total{kind="disk", of="reads", instance="a"}', values: '0x5 3x40'}
      - {series: 'rq_store_errors_total{kind="sql", of="reads", instance="b"}', values: '0+10x45'}
      - {series: 'rq_store_read_errors_total{instance="a"}', values: '0+30x45'}
      - {series: 'rq_store_reads_total{instance="a"}', values: '0+60x45'}
      - {series: 'rq_store_read_errors_total{instance="b"}', values: '0+1x45'}
      - {series: 'rq_store_reads_total{instance="b"}', values: '0+60x45'}
    alert_rule_test:
      - {eval_time: 4m, alertname: RqDiskErrors, exp_alerts: []}
      - eval_time: 10m
        alertname: RqDiskErrors
        exp_alerts:
          - exp_labels: {severity: critical, kind: disk, of: reads, instance: a}
            exp_annotations:
              summary: "a can't read or write its database"
              description: "`journalctl -k` shows the disk's errors. `rqd doctor` checks the whole node."
      - {eval_time: 4m, alertname: RqReadsFail, exp_alerts: []}
      - eval_time: 30m
        alertname: RqReadsFail
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "50% of the reads on a fail"
              description: "`rq_store_errors_total` shows the kind of error. The kind sql usually means that an application's statements don't match the schema."

  # On a, the series appears with the first repair, and no scrape sees the damage. On b, it lasts. On c, one scrape sees it.
  - interval: 1m
    input_series:
      - {series: 'rq_database_last_repair_time_seconds{database="shop", instance="a"}', values: '_x10 590x400'}
      - {series: 'rq_alarm_raised{alarm="database_repaired", level="warning", instance="a"}', values: '_x10 1x360'}
      - {series: 'rq_alarm_raised{alarm="database_damaged", level="critical", problem="it is damaged", remedy="wait", instance="b"}', values: '_x5 1x20'}
      - {series: 'rq_alarm_raised{alarm="database_damaged", level="critical", problem="it is damaged", remedy="wait", instance="c"}', values: '_x10 1 stale'}
    alert_rule_test:
      - {eval_time: 9m, alertname: RqDatabaseRepaired, exp_alerts: []}
      - eval_time: 10m
        alertname: RqDatabaseRepaired
        exp_alerts:
          - exp_labels: {severity: warning, database: shop, instance: a}
            exp_annotations:
              summary: "The database shop was damaged on a, and has been repaired"
              description: "The data is intact again, but the machine may be failing. `rqctl status` shows the cause. Check the disk and memory, and `journalctl -k`."
      - {eval_time: 380m, alertname: RqDatabaseRepaired, exp_alerts: []}
      - {eval_time: 60m, alertname: RqWarning, exp_alerts: []}
      - eval_time: 11m
        alertname: RqAlarm
        exp_alerts:
          - exp_labels: {severity: critical, alarm: database_damaged, level: critical, problem: it is damaged, remedy: wait, instance: b}
            exp_annotations:
              summary: "b: it is damaged"
              description: "What to do: wait. `rqctl status` says more."

  - interval: 5m
    input_series:
      - {series: 'rq_scrub_interval_seconds{instance="late"}', values: '86400x90'}
      - {series: 'rq_scrub_age_seconds{instance="late"}', values: '260000+300x90'}
      - {series: 'rq_scrub_interval_seconds{instance="never"}', values: '86400x90'}
      - {series: 'rq_start_time_seconds{instance="never"}', values: '-260000x90'}
      - {series: 'rq_scrub_interval_seconds{instance="new"}', values: '86400x90'}
      - {series: 'rq_start_time_seconds{instance="new"}', values: '0x90'}
      - {series: 'rq_scrub_interval_seconds{instance="off"}', values: '0x90'}
      - {series: 'rq_scrub_age_seconds{instance="off"}', values: '900000+300x90'}
      - {series: 'rq_scrub_skipped_databases{instance="off"}', values: '1x90'}
      - {series: 'rq_scrub_interval_seconds{instance="on time"}', values: '86400x90'}
      - {series: 'rq_start_time_seconds{instance="on time"}', values: '-900000x90'}
      - {series: 'rq_scrub_age_seconds{instance="on time"}', values: '0+300x90'}
      - {series: 'rq_scrub_skipped_databases{instance="on time"}', values: '0x5 2x85'}
    alert_rule_test:
      - {eval_time: 5h, alertname: RqScrubOverdue, exp_alerts: []}
      - eval_time: 7h
        alertname: RqScrubOverdue
        exp_alerts:
          - exp_labels: {severity: warning, instance: late}
            exp_annotations:
              summary: "The scrub of late is overdue"
              description: &overdue "Damage in data that no query reads stays unnoticed. `/status?key=store.scrub` shows the progress. If a pass needs this long, raise `-scrub-interval`."
          - exp_labels: {severity: warning, instance: never}
            exp_annotations:
              summary: "The scrub of never is overdue"
              description: *overdue
      - {eval_time: 10m, alertname: RqScrubIncomplete, exp_alerts: []}
      - eval_time: 1h
        alertname: RqScrubIncomplete
        exp_alerts:
          - exp_labels: {severity: warning, instance: on time}
            exp_annotations:
              summary: "The last scrub of on time could not check 2 of its databases"
              description: "`journalctl -t rq-store -p warning` names each database and the cause, usually a lack of disk space. The next pass tries again."

  # A new certificate for six days raises no alarm. One for years raises it with 20 days left.
  - interval: 1m
    input_series:
      - {series: 'rq_certificate_expiry_time_seconds{instance="short"}', values: '518400x100'}
      - {series: 'rq_node_certificate_expiry_time_seconds{instance="short"}', values: '518400x100'}
      - {series: 'rq_certificate_expiry_time_seconds{instance="long"}', values: '8640000x100'}
      - {series: 'rq_node_certificate_expiry_time_seconds{instance="long"}', values: '1732200x100'}
      - {series: 'rq_alarm_raised{alarm="node_certificate_expires", level="warning", instance="long"}', values: '1x100'}
    alert_rule_test:
      - {eval_time: 70m, alertname: RqWarning, exp_alerts: []}
      - eval_time: 70m
        alertname: RqCertificateExpires
        exp_alerts:
          - exp_labels: {severity: warning, instance: long}
            exp_annotations:
              summary: "A certificate of long expires in 20d 0h 0m 0s"
              description: "Replace the file, or run `rqctl certificates renew` if `rqctl init` issued it. The node reloads it automatically."

  # Releases of the same name in two namespaces, even with the same instance label. Staging must not hide the faults of prod.
  - interval: 1m
    input_series:
      - {series: 'rq_leader{namespace="prod", job="rq", instance="a"}', values: '0x30'}
      - {series: 'rq_leader{namespace="staging", job="rq", instance="a"}', values: '1x30'}
      - {series: 'rq_alarm{alarm="backups_late", namespace="prod", job="rq", instance="a"}', values: '1x30'}
      - {series: 'rq_alarm{alarm="backups_late", namespace="staging", job="rq", instance="a"}', values: '0x30'}
      - {series: 'rq_peer_silence_seconds{peer="n2", namespace="prod", job="rq", instance="a"}', values: '600x30'}
      - {series: 'rq_peer_is_replica{peer="n2", namespace="staging", job="rq", instance="a"}', values: '1x30'}
      - {series: 'rq_http_errors_total{status="5xx", namespace="prod", job="rq", instance="a"}', values: '0+60x30'}
      - {series: 'rq_http_requests_total{namespace="prod", job="rq", instance="a"}', values: '0+600x30'}
      - {series: 'rq_http_requests_total{namespace="staging", job="rq", instance="a"}', values: '0+60000x30'}
    alert_rule_test:
      - eval_time: 10m
        alertname: RqNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, namespace: prod, job: rq}
            exp_annotations:
              summary: "The cluster has no leader, and accepts no writes"
              description: "A majority of the members is down or can't be reached. Start them, or check the network between them."
      - eval_time: 10m
        alertname: RqBackupOld
        exp_alerts:
          - exp_labels: {severity: critical, namespace: prod, job: rq}
            exp_annotations:
              summary: "No automatic backup was made for twice its interval"
              description: "`rqctl status` names the node that makes them. There, `journalctl -t rq-backup -p warning` says why."
      - eval_time: 10m
        alertname: RqMemberSilent
        exp_alerts:
          - exp_labels: {severity: critical, peer: n2, namespace: prod, job: rq, instance: a}
            exp_annotations:
              summary: "The leader hasn't heard from n2 for 10m 0s"
              description: "The cluster now tolerates one failure fewer. On that machine, `rqd doctor` shows the cause, such as a missing data disk."
      - eval_time: 15m
        alertname: RqErrors
        exp_alerts:
          - exp_labels: {severity: warning, namespace: prod, job: rq, instance: a}
            exp_annotations:
              summary: "10% of the requests to a fail"
              description: "`rq_http_failures_total` says why, and `journalctl -t rq-gateway -p warning` has the details."
