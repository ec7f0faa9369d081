/* The one table of metrics. node_figures.c supplies their values, and docs/reference/metrics.md is generated from it.
 * Names and meanings never change, because users' alerts depend on them. */
#ifndef RQ_GATEWAY_METRIC_TABLE_H
#define RQ_GATEWAY_METRIC_TABLE_H

/* GROUP(heading in the reference), X(name, figure_type, label names, help). The help is sent unescaped, so it must
 * contain no double quotes or backslashes. */
#define METRICS(GROUP, X)                                                                                              \
        GROUP("Node")                                                                                                  \
        X(rq_info, GAUGE, "version", "Always 1. The label has the version of rq")                                      \
        X(rq_start_time_seconds, GAUGE, "", "Start time of rq-gateway, in Unix time")                                  \
        X(rq_ready, GAUGE, "",                                                                                         \
          "1 if the node serves reads and writes, and is not catching up with any database; otherwise 0")              \
        X(rq_alarm, GAUGE, "alarm", "1 while the alarm is active and critical; otherwise 0")                           \
        X(rq_alarm_raised, GAUGE, "alarm level problem remedy", "1 for each active alarm, including warnings")         \
        X(rq_service_up, GAUGE, "service", "1 if the service (rq-consensus or rq-store) responds; otherwise 0")        \
        X(rq_service_restarts_total, COUNTER, "service", "Restarts of the service since rq-gateway started")           \
        X(rq_service_memory_bytes, GAUGE, "service", "Resident memory of the service, including shared memory")        \
        X(rq_service_cpu_seconds_total, COUNTER, "service", "CPU time used by the service")                            \
        X(rq_disk_free_bytes, GAUGE, "of", "Free disk space for the Raft log (of=log) or the databases (of=database)") \
        X(rq_clock_offset_seconds, GAUGE, "", "How far this node's clock is ahead of the other nodes' clocks")         \
        X(rq_certificate_expiry_time_seconds, GAUGE, "",                                                               \
          "Expiry of the HTTPS certificate, in Unix time. Reported only with -http-cert")                              \
        X(rq_node_certificate_expiry_time_seconds, GAUGE, "",                                                          \
          "Expiry of the certificate for connections between nodes, in Unix time. Reported only with -node-cert")      \
        X(rq_stage_duration_seconds, HISTOGRAM, "stage", "Latency of each stage of request processing")                \
        X(rq_work_in_progress, GAUGE, "kind",                                                                          \
          "Pending items of each kind: proposed writes, unapplied log entries, reads and open transactions")           \
        GROUP("Requests")                                                                                              \
        X(rq_http_requests_total, COUNTER, "", "Requests received")                                                    \
        X(rq_http_requests_in_flight, GAUGE, "", "Requests in progress")                                               \
        X(rq_http_statements_total, COUNTER, "endpoint",                                                               \
          "SQL statements received, by any protocol. WebSockets count as /v3/socket")                                  \
        X(rq_http_answers_total, COUNTER, "endpoint status",                                                           \
          "Responses sent. The endpoint is empty for unknown paths")                                                   \
        X(rq_http_request_duration_seconds, HISTOGRAM, "endpoint",                                                     \
          "Request latency, from receiving the headers to the end of the response")                                    \
        X(rq_http_errors_total, COUNTER, "status", "Error responses, by status class: 4xx or 5xx")                     \
        X(rq_http_failures_total, COUNTER, "reason", "Requests that were not executed, by reason")                     \
        X(rq_http_requests_refused_total, COUNTER, "", "Requests rejected because too many were in progress")          \
        X(rq_http_denied_total, COUNTER, "", "Requests rejected for wrong credentials or a missing permission")        \
        X(rq_http_unknown_outcomes_total, COUNTER, "", "Writes whose outcome was reported to the client as unknown")   \
        X(rq_concurrent_transactions_total, COUNTER, "", "Concurrent transactions that began without the write lock")  \
        X(rq_concurrent_conflicts_total, COUNTER, "", "Concurrent transactions that ended with a conflict")            \
        X(rq_concurrent_fallbacks_total, COUNTER, "",                                                                  \
          "Concurrent transactions that took the write lock because of earlier conflicts")                             \
        X(rq_http_connections, GAUGE, "", "Open client connections")                                                   \
        X(rq_http_received_bytes_total, COUNTER, "", "Bytes received in request bodies")                               \
        X(rq_http_sent_bytes_total, COUNTER, "", "Bytes sent in results")                                              \
        X(rq_queue_writes, GAUGE, "", "Pending queued writes")                                                         \
        X(rq_queue_bytes, GAUGE, "", "Size of the pending queued writes")                                              \
        X(rq_mirrors, GAUGE, "state",                                                                                  \
          "Mirrors that this node has served in the last 7 days: current, catching_up, first_copy or silent")          \
        GROUP("Cluster")                                                                                               \
        X(rq_leader, GAUGE, "", "1 if this node is the leader; otherwise 0")                                           \
        X(rq_leader_known, GAUGE, "", "1 if this node knows which node is the leader; otherwise 0")                    \
        X(rq_leader_changes_total, COUNTER, "", "Changes of leader or term that this node has observed")               \
        X(rq_members, GAUGE, "", "Number of cluster members")                                                          \
        X(rq_raft_term, GAUGE, "", "Current Raft term")                                                                \
        X(rq_raft_last_index, GAUGE, "", "Index of the last entry in this node's Raft log")                            \
        X(rq_raft_commit_index, GAUGE, "", "Index of the last log entry that this node knows to be committed")         \
        X(rq_applied_index, GAUGE, "", "Index of the last log entry that this node has applied")                       \
        X(rq_peer_lag_entries, GAUGE, "peer",                                                                          \
          "Replication lag of the member, in log entries. Reported only by the leader")                                \
        X(rq_peer_silence_seconds, GAUGE, "peer", "Time since the member last responded. Reported only by the leader") \
        X(rq_peer_is_replica, GAUGE, "peer", "1 if the member is a read replica, else 0. Reported only by the leader") \
        X(rq_log_size_bytes, GAUGE, "", "Size of the Raft log on disk")                                                \
        X(rq_witness_log_bytes, GAUGE, "",                                                                             \
          "Size of the log that the witness retains for a full node. Reported only with a witness")                    \
        X(rq_witness_log_limit_bytes, GAUGE, "", "Size limit of the witness's log. Reported only with a witness")      \
        X(rq_one_disk_since_seconds, GAUGE, "",                                                                        \
          "Unix time when the one_disk alarm began, or 0 if it is not active. Reported only with a witness")           \
        GROUP("All databases together")                                                                                \
        X(rq_database_size_bytes, GAUGE, "", "Size of all databases, including free pages")                            \
        X(rq_wal_size_bytes, GAUGE, "", "Size of the write-ahead logs of all databases")                               \
        X(rq_disk_used_bytes, GAUGE, "of",                                                                             \
          "Disk space used in addition to data and WAL: of=history, of=changes or of=old_pages")                       \
        X(rq_cache_size_bytes, GAUGE, "", "Memory used by the cached pages and statements of all databases")           \
        X(rq_cache_size_limit_bytes, GAUGE, "", "The value of -cache-size")                                            \
        X(rq_cache_evictions_total, COUNTER, "", "Page caches that were emptied to stay within -cache-size")           \
        X(rq_named_databases, GAUGE, "",                                                                               \
          "Number of named databases, excluding dropped ones. Reported once one has been created")                     \
        X(rq_named_databases_size_bytes, GAUGE, "",                                                                    \
          "Size of all named databases, including dropped ones. Reported once one has been created")                   \
        X(rq_store_writes_total, COUNTER, "", "Write statements applied")                                              \
        X(rq_store_write_errors_total, COUNTER, "", "Write statements that failed")                                    \
        X(rq_store_reads_total, COUNTER, "", "Read requests executed")                                                 \
        X(rq_store_read_errors_total, COUNTER, "", "Read requests that failed")                                        \
        X(rq_store_errors_total, COUNTER, "of kind",                                                                   \
          "Statement errors (of=reads or of=writes), by kind: sql, constraint, lock, limit, permission or disk")       \
        X(rq_store_checkpoints_total, COUNTER, "", "Checkpoints written")                                              \
        X(rq_store_checkpoint_last_seconds, GAUGE, "", "Duration of the last checkpoint")                              \
        GROUP("Each database")                                                                                         \
        X(rq_database_requests_total, COUNTER, "database",                                                             \
          "Completed requests of clients that have access to the database. Each request on a WebSocket's stream "      \
          "counts as one")                                                                                             \
        X(rq_database_statements_total, COUNTER, "database", "SQL statements in the database's requests")              \
        X(rq_database_errors_total, COUNTER, "database",                                                               \
          "Requests to the database that failed, or in which a statement failed")                                      \
        X(rq_database_busy_seconds_total, COUNTER, "database",                                                         \
          "Time that the database's statements, loads and backups spent in rq-consensus and rq-store, including "      \
          "waits. Its rate is the average number in progress. A statement counts only when it ends")                   \
        GROUP("Damage and repairs")                                                                                    \
        X(rq_damaged_databases, GAUGE, "", "Databases that are damaged on this node now")                              \
        X(rq_database_damage_found_total, COUNTER, "database",                                                         \
          "Times that this node has found the database damaged. It survives restarts. Reported after the first time")  \
        X(rq_database_repairs_total, COUNTER, "database",                                                              \
          "Repairs of the database on this node. It survives restarts. Reported once damage has been found")           \
        X(rq_database_last_repair_time_seconds, GAUGE, "database",                                                     \
          "Unix time of the last repair of the database on this node. Reported after the first one")                   \
        X(rq_scrub_interval_seconds, GAUGE, "", "The value of -scrub-interval. 0 means that the scrub is off")         \
        X(rq_scrub_age_seconds, GAUGE, "",                                                                             \
          "Time since the last complete pass of the scrub ended. Reported after the first one")                        \
        X(rq_scrub_skipped_databases, GAUGE, "",                                                                       \
          "Databases that the last complete pass of the scrub could not check. Reported after the first one")          \
        GROUP("Backups")                                                                                               \
        X(rq_last_backup_time_seconds, GAUGE, "",                                                                      \
          "Unix time of the last complete download of /db/backup or /backup. Reported after the first one")            \
        X(rq_backup_lag_seconds, GAUGE, "",                                                                            \
          "Age of the newest automatic backup, or 0 if the data has not changed since. Reported only by the node "     \
          "that makes backups")                                                                                        \
        X(rq_backup_lag_entries, GAUGE, "",                                                                            \
          "Log entries since the newest automatic backup, or 0 if the data has not changed since. Reported only by "   \
          "the node that makes backups")                                                                               \
        X(rq_backup_uploads_total, COUNTER, "", "Automatic backups that this node has uploaded")                       \
        X(rq_backup_uploaded_bytes_total, COUNTER, "", "Bytes of automatic backups that this node has uploaded")       \
        X(rq_backup_upload_errors_total, COUNTER, "", "Automatic backups that failed")                                 \
        X(rq_backup_proofs_total, COUNTER, "", "Backups that were downloaded again and passed verification")           \
        X(rq_backup_proof_errors_total, COUNTER, "", "Backups that failed verification")                               \
        GROUP("Change stream")                                                                                         \
        X(rq_changes_size_bytes, GAUGE, "", "Size of the largest change stream")                                       \
        X(rq_changes_size_limit_bytes, GAUGE, "", "Size limit of each change stream, set by -changes-limit")           \
        X(rq_changes_oldest_index, GAUGE, "", "Log index of the oldest retained change")                               \
        X(rq_changes_subscribers, GAUGE, "", "ZeroMQ clients that subscribe to changes")                               \
        X(rq_cdc_lag_seconds, GAUGE, "",                                                                               \
          "Age of the oldest change that awaits webhook delivery. Reported only by the leader")                        \
        X(rq_cdc_lag_entries, GAUGE, "",                                                                               \
          "Log entries whose changes await webhook delivery. Reported only by the leader")                             \
        X(rq_cdc_missing_entries_total, COUNTER, "", "Log entries whose changes were deleted before webhook delivery") \
        X(rq_cdc_given_up_total, COUNTER, "", "Webhook deliveries abandoned after transmit_max_retries")               \
        /* end */

#define METRICS_NO_GROUP(heading)

typedef enum metric_id {
#define X(name, ...) METRIC_##name,
        METRICS(METRICS_NO_GROUP, X)
#undef X
        METRIC_COUNT
} metric_id;

#endif
