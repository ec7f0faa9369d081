/* Names and meanings are for ever: somebody's alert counts on each of them. docs/monitoring.md lists them. */
#include "figures/node_figures.h"

#include <stddef.h>
#include <stdio.h>

#include "alarms/alarm_watch.h"
#include "base/clock.h"
#include "cluster/documents.h"
#include "cluster/queue.h"
#include "json/json_figures.h"
#include "json/run_file.h"
#include "request/permit.h"

typedef enum source {
        OWN,        /* of struct metrics: at is the place */
        CONSENSUS,  /* of its document: path says where */
        STORE,
        BACKUP,
        CDC,        /* of the file that it keeps */
} source;

typedef struct row {
        const char *name;   /* rows of one name stand together, and the first has type and help */
        figure_type type;
        const char *help;
        source source;
        size_t at;
        const char *path;
        const char *path_0_4; /* in the document of that version, during an upgrade; NULL: the same */
        double scale;       /* 0: 1 */
        const char *label, *labelled;
} row;

#define COUNTER FIGURE_COUNTER
#define GAUGE   FIGURE_GAUGE
#define OWN_AT(member) .source = OWN, .at = offsetof(metrics, member)

static const row rows[] = {
        { "rq_http_requests_total", COUNTER, "Requests that came", OWN_AT(server.requests_received) },
        { "rq_http_requests_in_flight", GAUGE, "Requests in work", OWN_AT(gateway.requests_in_flight) },
        { "rq_http_requests_refused_total", COUNTER, "Requests that were refused because too many were in work",
          OWN_AT(gateway.requests_refused_inflight) },
        { "rq_http_errors_total", COUNTER, "Answers that tell an error, by their status",
          OWN_AT(server.answers_4xx), .label = "status", .labelled = "4xx" },
        { "rq_http_errors_total", OWN_AT(server.answers_5xx), .label = "status", .labelled = "5xx" },
        { "rq_http_unknown_outcomes_total", COUNTER, "Writes whose client was told that their outcome is unknown",
          OWN_AT(gateway.answers_unknown) },
        { "rq_concurrent_transactions_total", COUNTER, "Concurrent transactions that began without the write lock",
          OWN_AT(gateway.concurrent_begun) },
        { "rq_concurrent_conflicts_total", COUNTER, "Concurrent transactions that ended with a conflict",
          OWN_AT(gateway.concurrent_conflicts) },
        { "rq_concurrent_fallbacks_total", COUNTER, "Concurrent transactions that took the write lock after conflicts",
          OWN_AT(gateway.concurrent_fallbacks) },
        { "rq_http_connections", GAUGE, "Connections of clients", OWN_AT(server.connections_open) },
        { "rq_http_received_bytes_total", COUNTER, "Bytes of requests' bodies",
          OWN_AT(server.body_bytes_received) },
        { "rq_http_sent_bytes_total", COUNTER, "Bytes of results", OWN_AT(server.result_bytes_sent) },
        { "rq_http_denied_total", COUNTER, "Requests with a wrong password, or without the permission",
          OWN_AT(http.auth_fail) },
        { "rq_raft_term", GAUGE, "Raft's term", .source = CONSENSUS, .path = "raft.term" },
        { "rq_raft_last_index", GAUGE, "The last entry of this node's log", .source = CONSENSUS,
          .path = "raft.last_log_index" },
        { "rq_raft_commit_index", GAUGE, "The last entry that this node knows to be committed", .source = CONSENSUS,
          .path = "raft.commit_index" },
        { "rq_disk_free_bytes", GAUGE, "Free room on the disk of the log, and on that of the database",
          .source = CONSENSUS, .path = "raft.log.disk_free_bytes", .label = "of", .labelled = "log" },
        { "rq_disk_free_bytes", .source = STORE, .path = "sqlite3.disk.free", .label = "of", .labelled = "database" },
        { "rq_clock_offset_seconds", GAUGE, "How far this node's clock is ahead of those of the other nodes",
          .source = CONSENSUS, .path = "raft.clock.offset_us", .scale = 1e-6 },
        { "rq_log_size_bytes", GAUGE, "The log's files", .source = CONSENSUS, .path = "raft.log_size" },
        { "rq_witness_log_bytes", GAUGE, "The log that the witness keeps for a full node", .source = CONSENSUS,
          .path = "raft.witness.log_bytes" },
        { "rq_witness_log_limit_bytes", GAUGE, "How much it may keep", .source = CONSENSUS,
          .path = "raft.witness.log_bytes_max" },
        { "rq_one_disk_since_seconds", GAUGE, "Since when writes are on one disk, or refused; 0: they aren't",
          .source = CONSENSUS, .path = "raft.witness.one_disk_since_s" },
        { "rq_applied_index", GAUGE, "The last entry that this node's database has", .source = STORE,
          .path = "applied_index" },
        { "rq_database_size_bytes", GAUGE, "Size of all databases", .source = STORE,
          .path = "all_databases.space.database.size", .path_0_4 = "sqlite3.db_size" },
        { "rq_wal_size_bytes", GAUGE, "Size of the write-ahead logs of all databases", .source = STORE,
          .path = "all_databases.wal_size", .path_0_4 = "sqlite3.wal_size" },
        { "rq_disk_used_bytes", GAUGE, "Disk space that all databases use besides their data and WAL", .source = STORE,
          .path = "all_databases.space.history.size", .label = "of", .labelled = "history" },
        { "rq_disk_used_bytes", .source = STORE, .path = "all_databases.space.changes.size", .label = "of",
          .labelled = "changes" },
        { "rq_disk_used_bytes", .source = STORE, .path = "all_databases.space.old_pages.size", .label = "of",
          .labelled = "old_pages" },
        { "rq_cache_size_bytes", GAUGE, "Cached pages and statements of all databases", .source = STORE,
          .path = "cache.size" },
        { "rq_cache_size_limit_bytes", GAUGE, "The value of -cache-size", .source = STORE, .path = "cache.size_limit" },
        { "rq_cache_evictions_total", COUNTER, "Page caches that were emptied to stay within -cache-size",
          .source = STORE, .path = "cache.evictions" },
        { "rq_named_databases", GAUGE, "Named databases, without dropped ones", .source = STORE,
          .path = "databases.count" },
        { "rq_named_databases_size_bytes", GAUGE, "Data in all named databases, including dropped ones",
          .source = STORE, .path = "databases.size" },
        { "rq_store_writes_total", COUNTER, "Statements of writes that were applied", .source = STORE,
          .path = "counters.executions" },
        { "rq_store_write_errors_total", COUNTER, "Statements of writes that failed", .source = STORE,
          .path = "counters.execution_errors" },
        { "rq_store_reads_total", COUNTER, "Requests that were read", .source = STORE, .path = "counters.queries" },
        { "rq_store_read_errors_total", COUNTER, "Requests that were read and failed", .source = STORE,
          .path = "counters.queries_failed" },
        { "rq_leader_changes_total", COUNTER, "How often this node has noticed another leader, or another term",
          .source = CONSENSUS, .path = "leader_changes" },
        { "rq_node_certificate_expiry_time_seconds", GAUGE,
          "When the certificate for connections between nodes expires, in Unix time", .source = CONSENSUS,
          .path = "raft.tls.expires_s" },
        { "rq_work_in_progress", GAUGE, "What waits or runs now", .source = CONSENSUS, .path = "raft.queues.proposals",
          .label = "kind", .labelled = "proposals" },
        { "rq_work_in_progress", .source = STORE, .path = "queues.apply_records", .label = "kind",
          .labelled = "entries to apply" },
        { "rq_work_in_progress", .source = STORE, .path = "queues.reads", .label = "kind", .labelled = "reads" },
        { "rq_work_in_progress", .source = STORE, .path = "queues.reads_waiting_for_index", .label = "kind",
          .labelled = "reads that wait for their index" },
        { "rq_work_in_progress", .source = STORE, .path = "queues.reads_waiting_for_thread", .label = "kind",
          .labelled = "reads that wait for a thread" },
        { "rq_work_in_progress", .source = STORE, .path = "queues.transactions_open", .label = "kind",
          .labelled = "transactions" },
        { "rq_store_checkpoints_total", COUNTER, "Checkpoints", .source = STORE, .path = "checkpoints.count" },
        { "rq_store_checkpoint_last_seconds", GAUGE, "How long the last checkpoint took", .source = STORE,
          .path = "checkpoints.last_us", .scale = 1e-6 },
        { "rq_backup_lag_seconds", GAUGE,
          "Age of the newest automatic backup, 0 if nothing has changed since; the node that makes them tells it",
          .source = BACKUP,
          .path = "auto_backups.lag_seconds" },
        { "rq_backup_lag_entries", GAUGE, "Entries of the log since that backup", .source = BACKUP,
          .path = "auto_backups.lag_entries" },
        { "rq_backup_uploads_total", COUNTER, "Automatic backups that this node has made", .source = BACKUP,
          .path = "uploader.num_uploads_ok" },
        { "rq_backup_upload_errors_total", COUNTER, "Automatic backups that failed", .source = BACKUP,
          .path = "uploader.num_uploads_fail" },
        { "rq_backup_uploaded_bytes_total", COUNTER, "Size of the automatic backups that this node has made",
          .source = BACKUP, .path = "uploader.total_upload_bytes" },
        { "rq_backup_proofs_total", COUNTER, "Backups that were fetched back, and are what was uploaded",
          .source = BACKUP, .path = "uploader.num_proofs_ok" },
        { "rq_backup_proof_errors_total", COUNTER, "Backups that could not be proven", .source = BACKUP,
          .path = "uploader.num_proofs_fail" },
        { "rq_changes_size_bytes", GAUGE, "Size of the largest change stream", .source = STORE,
          .path = "all_databases.change_streams.largest_size", .path_0_4 = "changes.size" },
        { "rq_changes_size_limit_bytes", GAUGE, "Size limit of each change stream", .source = STORE,
          .path = "all_databases.change_streams.size_limit", .path_0_4 = "changes.size_limit" },
        { "rq_changes_oldest_index", GAUGE, "The first entry whose changes are there", .source = STORE,
          .path = "all_databases.change_streams.oldest_index", .path_0_4 = "changes.oldest_index" },
        { "rq_changes_subscribers", GAUGE, "ZeroMQ clients that subscribe to changes", .source = STORE,
          .path = "changes.subscribers" },
        { "rq_cdc_lag_seconds", GAUGE,
          "Age of the oldest change that -cdc-config has yet to deliver; the leader tells it", .source = CDC,
          .path = "lag_seconds" },
        { "rq_cdc_lag_entries", GAUGE, "Entries of the log whose changes aren't delivered yet", .source = CDC,
          .path = "lag_entries" },
        { "rq_cdc_missing_entries_total", COUNTER, "Entries whose changes were gone before they could be delivered",
          .source = CDC, .path = "missing_entries" },
        { "rq_cdc_given_up_total", COUNTER, "Requests to the webhook that were given up, with their changes",
          .source = CDC, .path = "dropped_failed_to_send" },
};

static const unsigned documents_by_source[] = {
        [CONSENSUS] = DOCUMENT_OF_CONSENSUS, [STORE] = DOCUMENT_OF_STORE, [BACKUP] = DOCUMENT_OF_BACKUP,
};

static figure_labels labelled(const char *name, const char *value) {
        return (figure_labels) { .of = { { name, value } } };
}

static void put(figure_writer *w, const char *name, const char *help, double value) {
        w->name(w, name, FIGURE_GAUGE, help);
        w->value(w, (figure_labels) {0}, value);
}

static void put_rows(const exchange *ex, json_t *of_cdc, figure_writer *w) {
        const char *begun = "";
        for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
                const row *r = &rows[i];
                double value;
                if (r->source == OWN) {
                        value = (double) *(const uint64_t *) (const void *) ((const char *) &ex->gw->metrics + r->at);
                } else {
                        json_t *document = r->source == CDC ? of_cdc : documents_of(ex, documents_by_source[r->source]);
                        const json_t *figure = json_find(document, r->path);
                        if (figure == NULL && r->path_0_4 != NULL)
                                figure = json_find(document, r->path_0_4);
                        if (!json_is_number(figure))
                                continue;
                        value = json_number_value(figure);
                }
                if (strcmp(begun, r->name) != 0) {
                        const row *first = r;
                        while (first->help == NULL) /* a figure before this one can't be had */
                                first--;
                        w->name(w, r->name, first->type, first->help);
                }
                begun = r->name;
                w->value(w, labelled(r->label, r->labelled), r->scale > 0 ? value * r->scale : value);
        }
}

static void put_node(const gateway *gw, const json_t *of_store, figure_writer *w) {
        const node_view *node = &gw->node;
        w->name(w, "rq_info", FIGURE_GAUGE, "Always 1; the label says what runs");
        w->value(w, labelled("version", RQ_VERSION), 1);
        put(w, "rq_start_time_seconds", "When rq-gateway was started, in Unix time",
            (double) gw->started_wall_us / 1e6);
        w->name(w, "rq_service_up", FIGURE_GAUGE, "Whether the service answers");
        w->value(w, labelled("service", "rq-consensus"), ipc_connector_link(gw->consensus) != NULL);
        w->value(w, labelled("service", "rq-store"), ipc_connector_link(gw->store) != NULL);
        w->name(w, "rq_service_restarts_total", FIGURE_COUNTER,
                "How often the service was started again since rq-gateway was started");
        w->value(w, labelled("service", "rq-consensus"), (double) gw->seen_consensus.restarts);
        w->value(w, labelled("service", "rq-store"), (double) gw->seen_store.restarts);
        put(w, "rq_ready", "Whether the node serves reads and writes",
            node->known && node->ready && !json_is_true(json_object_get(of_store, "catching_up")));
        put(w, "rq_leader", "Whether this node leads the cluster", node->known && node->role == ROLE_LEADER);
        put(w, "rq_leader_known", "Whether this node knows a leader", node->known && node->leader_id[0] != '\0');
        if (node->members > 0)
                put(w, "rq_members", "Members of the cluster", node->members);
        put(w, "rq_queue_writes", "Queued writes that are not made yet", (double) queue_total(gw).count);
        put(w, "rq_queue_bytes", "Size of the queued writes that are not made yet", (double) queue_total(gw).bytes);
        if (gw->last_backup_wall_us > 0)
                put(w, "rq_last_backup_time_seconds", "When /db/backup was last sent whole, in Unix time",
                    (double) gw->last_backup_wall_us / 1e6);
        if (gw->tls != NULL)
                put(w, "rq_certificate_expiry_time_seconds", "When the certificate for HTTPS expires, in Unix time",
                    (double) rq_tls_expires_s(gw->tls));
}

/* --- of several services ------------------------------------------------------- */

typedef struct service_document { const char *service; json_t *document; } service_document;
enum { SERVICES = 4 };

static void put_processes(const service_document services[static SERVICES], figure_writer *w) {
        static const struct { const char *name, *key, *help; figure_type type; } figures[] = {
                { "rq_service_memory_bytes", "memory_bytes", "Resident memory of the service, with what it shares",
                  FIGURE_GAUGE },
                { "rq_service_cpu_seconds_total", "cpu_seconds", "Processor time that the service has used",
                  FIGURE_COUNTER },
        };
        for (size_t i = 0; i < sizeof figures / sizeof figures[0]; i++) {
                w->name(w, figures[i].name, figures[i].type, figures[i].help);
                for (size_t k = 0; k < SERVICES; k++) {
                        const json_t *figure = json_object_get(json_object_get(services[k].document, "process"),
                                                               figures[i].key);
                        if (json_is_number(figure))
                                w->value(w, labelled("service", services[k].service), json_number_value(figure));
                }
        }
}

/* rq_alarm is for rules that name an alarm; rq_alarm_raised has the words for people, of warnings, too. */
static void put_alarms(const exchange *ex, figure_writer *w) {
        node_alarm list[ALARMS_MAX];
        const size_t count = alarm_watch_judge(ex, list);
        w->name(w, "rq_alarm", FIGURE_GAUGE, "1: somebody must act. The label says on what");
        for (size_t i = 0; i < count; i++)
                w->value(w, labelled("alarm", list[i].name),
                         list[i].raised && list[i].level == RQ_HEALTH_CRITICAL);
        for (size_t i = 0; i < count && list[i].raised; i++) {
                if (i == 0)
                        w->name(w, "rq_alarm_raised", FIGURE_GAUGE, "What is wrong, and what to do. Always 1");
                w->value(w,
                         (figure_labels) { .of = { { "alarm", list[i].name },
                                                   { "level", alarm_level_text(list[i].level) },
                                                   { "problem", list[i].problem },
                                                   { "remedy", list[i].remedy } } },
                         1);
        }
}

/* The errors that clients got: why requests weren't carried out, and errors of their SQL. */
static void put_errors(const metrics *m, json_t *of_store, figure_writer *w) {
        static const char *const sides[] = { "reads", "writes" };
        const char *name;
        json_t *count;
        w->name(w, "rq_http_failures_total", FIGURE_COUNTER, "Requests that weren't carried out, by the reason");
        for (unsigned i = 0; i < FAILURE_PLACES; i++)
                w->value(w, labelled("reason", failure_name_at(i)), (double) m->failures[i]);
        if (json_find(of_store, "errors") == NULL)
                return;
        w->name(w, "rq_store_errors_total", FIGURE_COUNTER, "Errors of statements, by their kind");
        for (size_t i = 0; i < sizeof sides / sizeof sides[0]; i++)
                json_object_foreach(json_object_get(json_object_get(of_store, "errors"), sides[i]), name, count)
                        w->value(w, (figure_labels) { .of = { { "of", sides[i] }, { "kind", name } } },
                                 json_number_value(count));
}

/* A write goes through the stages in this order. */
static void put_stages(const metrics *m, const service_document services[static SERVICES], figure_writer *w) {
        static const char *const stages[] = { "propose", "fsync", "replicate", "apply", "read" };
        rq_histogram took;
        w->name(w, "rq_stage_duration_seconds", FIGURE_HISTOGRAM, "How long the stages of requests take");
        w->histogram(w, labelled("stage", "parse"), &m->parse);
        for (size_t i = 0; i < sizeof stages / sizeof stages[0]; i++)
                for (size_t k = 0; k < SERVICES; k++)
                        if (json_histogram_read(json_object_get(json_object_get(services[k].document, "stages"),
                                                                stages[i]),
                                                &took))
                                w->histogram(w, labelled("stage", stages[i]), &took);
}

/* How far the members are, as the leader sees them. */
static void put_peers(json_t *of_consensus, figure_writer *w) {
        json_t *progress = json_find(of_consensus, "raft.progress"), *peer;
        const json_int_t last = json_integer_value(json_find(of_consensus, "raft.last_log_index"));
        size_t i;
        if (json_array_size(progress) == 0)
                return;
        w->name(w, "rq_peer_lag_entries", FIGURE_GAUGE,
                "Entries of the log that the member hasn't confirmed yet; the leader tells it");
        json_array_foreach(progress, i, peer)
                w->value(w, labelled("peer", json_string_value(json_object_get(peer, "id"))),
                         (double) (last - json_integer_value(json_object_get(peer, "match"))));
        w->name(w, "rq_peer_silence_seconds", FIGURE_GAUGE, "Since when the leader hasn't heard the member");
        json_array_foreach(progress, i, peer) {
                const json_t *silent = json_object_get(peer, "silent_us");
                if (silent != NULL)
                        w->value(w, labelled("peer", json_string_value(json_object_get(peer, "id"))),
                                 json_number_value(silent) / 1e6);
        }
}

/* --- by endpoint -------------------------------------------------------------- */

/* Adds up all entries with the path of `first`. False: an earlier one has that path, and counts for both. */
static bool sum_of(const metrics *m, const endpoint_metrics *first, endpoint_metrics *ret_sum) {
        *ret_sum = (endpoint_metrics) {0};
        for (const endpoint_metrics *e = m->server.endpoints; e->path != NULL; e++) {
                if (strcmp(e->path, first->path) != 0)
                        continue;
                if (e < first)
                        return false;
                for (unsigned k = 0; k < METRICS_STATUS_COUNT; k++)
                        ret_sum->answers[k] += e->answers[k];
                rq_histogram_merge(&ret_sum->took, &e->took);
        }
        return true;
}

static void put_answers(const metrics *m, figure_writer *w) {
        endpoint_metrics sum;
        char status[8];
        w->name(w, "rq_http_answers_total", FIGURE_COUNTER, "Answers by path and status; no path: it is none of rq's");
        for (const endpoint_metrics *e = m->server.endpoints; e->path != NULL; e++) {
                if (!sum_of(m, e, &sum))
                        continue;
                for (unsigned k = 0; k < METRICS_STATUS_COUNT; k++) {
                        if (sum.answers[k] == 0 && k != 0) /* 200 is told from the beginning */
                                continue;
                        (void) snprintf(status, sizeof status, "%u", metrics_status_at(k));
                        w->value(w, (figure_labels) { .of = { { "endpoint", e->path }, { "status", status } } },
                                 (double) sum.answers[k]);
                }
        }
        w->name(w, "rq_http_request_duration_seconds", FIGURE_HISTOGRAM,
                "From a request's complete headers to the end of its answer");
        for (const endpoint_metrics *e = m->server.endpoints + 1; e->path != NULL; e++)
                if (sum_of(m, e, &sum) && sum.took.sum_ns > 0)
                        w->histogram(w, labelled("endpoint", e->path), &sum.took);
}

/* The first three paths are reported from the start. */
static void put_statements(const metrics *m, figure_writer *w) {
        w->name(w, "rq_http_statements_total", FIGURE_COUNTER, "SQL statements that came");
        for (size_t i = 1; m->server.endpoints[i].path != NULL; i++)
                if (m->statements[i] > 0 || i <= 3)
                        w->value(w, labelled("endpoint", m->server.endpoints[i].path), (double) m->statements[i]);
}

/* --- by database -------------------------------------------------------------- */

static double count_at(const usage_counts *counts, size_t at, double scale) {
        return (double) *(const uint64_t *) (const void *) ((const char *) counts + at) * scale;
}

static void put_databases(const exchange *ex, figure_writer *w) {
        static const struct { const char *name, *help; size_t at; double scale; } figures[] = {
                { "rq_database_requests_total", "Requests to the database", offsetof(usage_counts, requests), 1 },
                { "rq_database_statements_total", "SQL statements in them", offsetof(usage_counts, statements), 1 },
                { "rq_database_errors_total", "Those of them in which something failed",
                  offsetof(usage_counts, errors), 1 },
                { "rq_database_busy_seconds_total", "The time that they spent in rq-consensus and rq-store",
                  offsetof(usage_counts, ns), 1e-9 },
        };
        usage_table *usage = &ex->gw->usage;
        const database_usage *listed[USAGE_LISTED_MAX];
        const size_t count = usage_rank(usage, rq_clock_mono_us(), listed);
        size_t visible = 0;
        for (size_t i = 0; i < count; i++)
                if (permit_sees_database(ex, listed[i]))
                        listed[visible++] = listed[i];
        for (size_t k = 0; k < sizeof figures / sizeof figures[0] && visible > 0; k++) {
                w->name(w, figures[k].name, FIGURE_COUNTER, figures[k].help);
                for (size_t i = 0; i < visible; i++)
                        w->value(w, labelled("database", listed[i]->name.text),
                                 count_at(&listed[i]->counts, figures[k].at, figures[k].scale));
                if (visible == USAGE_LISTED_MAX)
                        w->value(w, labelled("database", "(others)"),
                                 count_at(&usage->unlisted, figures[k].at, figures[k].scale));
        }
}

void node_figures_write(const exchange *ex, figure_writer *w) {
        json_t *own = json_pack("{s:o}", "process", json_process());
        json_t *of_cdc = ex->gw->config->sends_changes ? run_file_json(ex->gw->run_dir_fd, "cdc.json") : NULL;
        const service_document services[SERVICES] = {
                { "rq-consensus", documents_of(ex, DOCUMENT_OF_CONSENSUS) },
                { "rq-store", documents_of(ex, DOCUMENT_OF_STORE) },
                { "rq-gateway", own },
                { "rq-backup", documents_of(ex, DOCUMENT_OF_BACKUP) },
        };
        put_node(ex->gw, documents_of(ex, DOCUMENT_OF_STORE), w);
        put_rows(ex, of_cdc, w);
        put_processes(services, w);
        put_alarms(ex, w);
        put_errors(&ex->gw->metrics, documents_of(ex, DOCUMENT_OF_STORE), w);
        put_stages(&ex->gw->metrics, services, w);
        put_peers(documents_of(ex, DOCUMENT_OF_CONSENSUS), w);
        json_decref(own);
        json_decref(of_cdc);
        put_answers(&ex->gw->metrics, w);
        put_statements(&ex->gw->metrics, w);
        put_databases(ex, w);
}
