#include "figures/node_figures.h"

#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>

#include "alarms/alarm_watch.h"
#include "base/clock.h"
#include "cluster/documents.h"
#include "cluster/queue.h"
#include "figures/metric_table.h"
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
        metric_id metric;   /* the rows of one metric are adjacent */
        source source;
        size_t at;
        const char *path;
        const char *path_0_4; /* in the document of that version, during an upgrade; NULL: the same */
        double scale;       /* 0: 1 */
        const char *label, *labelled;
} row;

#define OWN_AT(member) .source = OWN, .at = offsetof(metrics, member)

static const row rows[] = {
        { METRIC_rq_http_requests_total, OWN_AT(server.requests_received) },
        { METRIC_rq_http_requests_in_flight, OWN_AT(gateway.requests_in_flight) },
        { METRIC_rq_http_requests_refused_total, OWN_AT(gateway.requests_refused_inflight) },
        { METRIC_rq_http_errors_total, OWN_AT(server.answers_4xx), .label = "status", .labelled = "4xx" },
        { METRIC_rq_http_errors_total, OWN_AT(server.answers_5xx), .label = "status", .labelled = "5xx" },
        { METRIC_rq_http_unknown_outcomes_total, OWN_AT(gateway.answers_unknown) },
        { METRIC_rq_concurrent_transactions_total, OWN_AT(gateway.concurrent_begun) },
        { METRIC_rq_concurrent_conflicts_total, OWN_AT(gateway.concurrent_conflicts) },
        { METRIC_rq_concurrent_fallbacks_total, OWN_AT(gateway.concurrent_fallbacks) },
        { METRIC_rq_http_connections, OWN_AT(server.connections_open) },
        { METRIC_rq_http_received_bytes_total, OWN_AT(server.body_bytes_received) },
        { METRIC_rq_http_sent_bytes_total, OWN_AT(server.result_bytes_sent) },
        { METRIC_rq_http_denied_total, OWN_AT(http.auth_fail) },
        { METRIC_rq_raft_term, .source = CONSENSUS, .path = "raft.term" },
        { METRIC_rq_raft_last_index, .source = CONSENSUS, .path = "raft.last_log_index" },
        { METRIC_rq_raft_commit_index, .source = CONSENSUS, .path = "raft.commit_index" },
        { METRIC_rq_disk_free_bytes, .source = CONSENSUS, .path = "raft.log.disk_free_bytes", .label = "of",
          .labelled = "log" },
        { METRIC_rq_disk_free_bytes, .source = STORE, .path = "sqlite3.disk.free", .label = "of",
          .labelled = "database" },
        { METRIC_rq_clock_offset_seconds, .source = CONSENSUS, .path = "raft.clock.offset_us", .scale = 1e-6 },
        { METRIC_rq_log_size_bytes, .source = CONSENSUS, .path = "raft.log_size" },
        { METRIC_rq_witness_log_bytes, .source = CONSENSUS, .path = "raft.witness.log_bytes" },
        { METRIC_rq_witness_log_limit_bytes, .source = CONSENSUS, .path = "raft.witness.log_bytes_max" },
        { METRIC_rq_one_disk_since_seconds, .source = CONSENSUS, .path = "raft.witness.one_disk_since_s" },
        { METRIC_rq_applied_index, .source = STORE, .path = "applied_index" },
        { METRIC_rq_database_size_bytes, .source = STORE, .path = "all_databases.space.database.size",
          .path_0_4 = "sqlite3.db_size" },
        { METRIC_rq_wal_size_bytes, .source = STORE, .path = "all_databases.wal_size",
          .path_0_4 = "sqlite3.wal_size" },
        { METRIC_rq_disk_used_bytes, .source = STORE, .path = "all_databases.space.history.size", .label = "of",
          .labelled = "history" },
        { METRIC_rq_disk_used_bytes, .source = STORE, .path = "all_databases.space.changes.size", .label = "of",
          .labelled = "changes" },
        { METRIC_rq_disk_used_bytes, .source = STORE, .path = "all_databases.space.old_pages.size", .label = "of",
          .labelled = "old_pages" },
        { METRIC_rq_cache_size_bytes, .source = STORE, .path = "cache.size" },
        { METRIC_rq_cache_size_limit_bytes, .source = STORE, .path = "cache.size_limit" },
        { METRIC_rq_cache_evictions_total, .source = STORE, .path = "cache.evictions" },
        { METRIC_rq_named_databases, .source = STORE, .path = "databases.count" },
        { METRIC_rq_named_databases_size_bytes, .source = STORE, .path = "databases.size" },
        { METRIC_rq_store_writes_total, .source = STORE, .path = "counters.executions" },
        { METRIC_rq_store_write_errors_total, .source = STORE, .path = "counters.execution_errors" },
        { METRIC_rq_store_reads_total, .source = STORE, .path = "counters.queries" },
        { METRIC_rq_store_read_errors_total, .source = STORE, .path = "counters.queries_failed" },
        { METRIC_rq_leader_changes_total, .source = CONSENSUS, .path = "leader_changes" },
        { METRIC_rq_node_certificate_expiry_time_seconds, .source = CONSENSUS, .path = "raft.tls.expires_s" },
        { METRIC_rq_work_in_progress, .source = CONSENSUS, .path = "raft.queues.proposals", .label = "kind",
          .labelled = "proposals" },
        { METRIC_rq_work_in_progress, .source = STORE, .path = "queues.apply_records", .label = "kind",
          .labelled = "entries to apply" },
        { METRIC_rq_work_in_progress, .source = STORE, .path = "queues.reads", .label = "kind", .labelled = "reads" },
        { METRIC_rq_work_in_progress, .source = STORE, .path = "queues.reads_waiting_for_index", .label = "kind",
          .labelled = "reads that wait for their index" },
        { METRIC_rq_work_in_progress, .source = STORE, .path = "queues.reads_waiting_for_thread", .label = "kind",
          .labelled = "reads that wait for a thread" },
        { METRIC_rq_work_in_progress, .source = STORE, .path = "queues.transactions_open", .label = "kind",
          .labelled = "transactions" },
        { METRIC_rq_store_checkpoints_total, .source = STORE, .path = "checkpoints.count" },
        { METRIC_rq_store_checkpoint_last_seconds, .source = STORE, .path = "checkpoints.last_us", .scale = 1e-6 },
        { METRIC_rq_damaged_databases, .source = STORE, .path = "repairs.damaged" },
        { METRIC_rq_scrub_interval_seconds, .source = STORE, .path = "scrub.interval_seconds" },
        { METRIC_rq_scrub_age_seconds, .source = STORE, .path = "scrub.age_seconds" },
        { METRIC_rq_scrub_skipped_databases, .source = STORE, .path = "scrub.skipped_databases" },
        { METRIC_rq_backup_lag_seconds, .source = BACKUP, .path = "auto_backups.lag_seconds" },
        { METRIC_rq_backup_lag_entries, .source = BACKUP, .path = "auto_backups.lag_entries" },
        { METRIC_rq_backup_uploads_total, .source = BACKUP, .path = "uploader.num_uploads_ok" },
        { METRIC_rq_backup_upload_errors_total, .source = BACKUP, .path = "uploader.num_uploads_fail" },
        { METRIC_rq_backup_uploaded_bytes_total, .source = BACKUP, .path = "uploader.total_upload_bytes" },
        { METRIC_rq_backup_proofs_total, .source = BACKUP, .path = "uploader.num_proofs_ok" },
        { METRIC_rq_backup_proof_errors_total, .source = BACKUP, .path = "uploader.num_proofs_fail" },
        { METRIC_rq_changes_size_bytes, .source = STORE, .path = "all_databases.change_streams.largest_size",
          .path_0_4 = "changes.size" },
        { METRIC_rq_changes_size_limit_bytes, .source = STORE, .path = "all_databases.change_streams.size_limit",
          .path_0_4 = "changes.size_limit" },
        { METRIC_rq_changes_oldest_index, .source = STORE, .path = "all_databases.change_streams.oldest_index",
          .path_0_4 = "changes.oldest_index" },
        { METRIC_rq_changes_subscribers, .source = STORE, .path = "changes.subscribers" },
        { METRIC_rq_cdc_lag_seconds, .source = CDC, .path = "lag_seconds" },
        { METRIC_rq_cdc_lag_entries, .source = CDC, .path = "lag_entries" },
        { METRIC_rq_cdc_missing_entries_total, .source = CDC, .path = "missing_entries" },
        { METRIC_rq_cdc_given_up_total, .source = CDC, .path = "dropped_failed_to_send" },
};

static const unsigned documents_by_source[] = {
        [CONSENSUS] = DOCUMENT_OF_CONSENSUS, [STORE] = DOCUMENT_OF_STORE, [BACKUP] = DOCUMENT_OF_BACKUP,
};

static figure_labels labelled(const char *name, const char *value) {
        return (figure_labels) { .of = { { name, value } } };
}

static void begin(figure_writer *w, metric_id metric) {
        static const struct { const char *name, *help; figure_type type; } table[METRIC_COUNT] = {
#define X(name, type, labels, help) { #name, help, FIGURE_##type },
                METRICS(METRICS_NO_GROUP, X)
#undef X
        };
        w->name(w, table[metric].name, table[metric].type, table[metric].help);
}

static void put(figure_writer *w, metric_id metric, double value) {
        begin(w, metric);
        w->value(w, (figure_labels) {0}, value);
}

static void put_rows(const exchange *ex, json_t *of_cdc, figure_writer *w) {
        metric_id begun = METRIC_COUNT;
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
                if (begun != r->metric)
                        begin(w, r->metric);
                begun = r->metric;
                w->value(w, labelled(r->label, r->labelled), r->scale > 0 ? value * r->scale : value);
        }
}

static void put_node(const gateway *gw, const json_t *of_store, figure_writer *w) {
        const node_view *node = &gw->node;
        begin(w, METRIC_rq_info);
        w->value(w, labelled("version", RQ_VERSION), 1);
        put(w, METRIC_rq_start_time_seconds, (double) gw->started_wall_us / 1e6);
        begin(w, METRIC_rq_service_up);
        w->value(w, labelled("service", "rq-consensus"), ipc_connector_link(gw->consensus) != NULL);
        w->value(w, labelled("service", "rq-store"), ipc_connector_link(gw->store) != NULL);
        begin(w, METRIC_rq_service_restarts_total);
        w->value(w, labelled("service", "rq-consensus"), (double) gw->seen_consensus.restarts);
        w->value(w, labelled("service", "rq-store"), (double) gw->seen_store.restarts);
        put(w, METRIC_rq_ready,
            node->known && node->ready && !json_is_true(json_object_get(of_store, "catching_up")));
        put(w, METRIC_rq_leader, node->known && node->role == ROLE_LEADER);
        put(w, METRIC_rq_leader_known, node->known && node->leader_id[0] != '\0');
        if (node->members > 0)
                put(w, METRIC_rq_members, node->members);
        put(w, METRIC_rq_queue_writes, (double) queue_total(gw).count);
        put(w, METRIC_rq_queue_bytes, (double) queue_total(gw).bytes);
        if (gw->last_backup_wall_us > 0)
                put(w, METRIC_rq_last_backup_time_seconds, (double) gw->last_backup_wall_us / 1e6);
        if (gw->tls != NULL)
                put(w, METRIC_rq_certificate_expiry_time_seconds, (double) rq_tls_expires_s(gw->tls));
}

/* --- of several services ------------------------------------------------------- */

typedef struct service_document { const char *service; json_t *document; } service_document;
enum { SERVICES = 4 };

static void put_processes(const service_document services[static SERVICES], figure_writer *w) {
        static const struct { metric_id metric; const char *key; } figures[] = {
                { METRIC_rq_service_memory_bytes, "memory_bytes" },
                { METRIC_rq_service_cpu_seconds_total, "cpu_seconds" },
        };
        for (size_t i = 0; i < sizeof figures / sizeof figures[0]; i++) {
                begin(w, figures[i].metric);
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
        const size_t count = alarm_watch_judge(ex, (alarm_reader) {0}, list);
        begin(w, METRIC_rq_alarm);
        for (size_t i = 0; i < count; i++)
                w->value(w, labelled("alarm", list[i].name),
                         list[i].raised && list[i].level == RQ_HEALTH_CRITICAL);
        for (size_t i = 0; i < count && list[i].raised; i++) {
                if (i == 0)
                        begin(w, METRIC_rq_alarm_raised);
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
        begin(w, METRIC_rq_http_failures_total);
        for (unsigned i = 0; i < FAILURE_PLACES; i++)
                w->value(w, labelled("reason", failure_name_at(i)), (double) m->failures[i]);
        if (json_find(of_store, "errors") == NULL)
                return;
        begin(w, METRIC_rq_store_errors_total);
        for (size_t i = 0; i < sizeof sides / sizeof sides[0]; i++)
                json_object_foreach(json_object_get(json_object_get(of_store, "errors"), sides[i]), name, count)
                        w->value(w, (figure_labels) { .of = { { "of", sides[i] }, { "kind", name } } },
                                 json_number_value(count));
}

/* A write goes through the stages in this order. */
static void put_stages(const metrics *m, const service_document services[static SERVICES], figure_writer *w) {
        static const char *const stages[] = { "propose", "fsync", "replicate", "apply", "read" };
        rq_histogram took;
        begin(w, METRIC_rq_stage_duration_seconds);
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
        begin(w, METRIC_rq_peer_lag_entries);
        json_array_foreach(progress, i, peer)
                w->value(w, labelled("peer", json_string_value(json_object_get(peer, "id"))),
                         (double) (last - json_integer_value(json_object_get(peer, "match"))));
        begin(w, METRIC_rq_peer_is_replica);
        json_array_foreach(progress, i, peer)
                w->value(w, labelled("peer", json_string_value(json_object_get(peer, "id"))),
                         json_object_get(peer, "replica") != NULL);
        begin(w, METRIC_rq_peer_silence_seconds);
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
        begin(w, METRIC_rq_http_answers_total);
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
        begin(w, METRIC_rq_http_request_duration_seconds);
        for (const endpoint_metrics *e = m->server.endpoints + 1; e->path != NULL; e++)
                if (sum_of(m, e, &sum) && sum.took.sum_ns > 0)
                        w->histogram(w, labelled("endpoint", e->path), &sum.took);
}

/* The first three paths are reported from the start. */
static void put_statements(const metrics *m, figure_writer *w) {
        begin(w, METRIC_rq_http_statements_total);
        for (size_t i = 1; m->server.endpoints[i].path != NULL; i++)
                if (m->statements[i] > 0 || i <= 3)
                        w->value(w, labelled("endpoint", m->server.endpoints[i].path), (double) m->statements[i]);
}

static void put_mirrors(gateway *gw, figure_writer *w) {
        size_t counts[MIRROR_PHASES];
        mirror_table_count(&gw->mirrors, rq_clock_mono_us(), counts);
        begin(w, METRIC_rq_mirrors);
        for (mirror_phase phase = 0; phase < MIRROR_PHASES; phase++)
                w->value(w, labelled("state", mirror_phase_name(phase)), (double) counts[phase]);
}

/* --- by database -------------------------------------------------------------- */

static double count_at(const usage_counts *counts, size_t at, double scale) {
        return (double) *(const uint64_t *) (const void *) ((const char *) counts + at) * scale;
}

static void put_databases(const exchange *ex, figure_writer *w) {
        static const struct { metric_id metric; size_t at; double scale; } figures[] = {
                { METRIC_rq_database_requests_total, offsetof(usage_counts, requests), 1 },
                { METRIC_rq_database_statements_total, offsetof(usage_counts, statements), 1 },
                { METRIC_rq_database_errors_total, offsetof(usage_counts, errors), 1 },
                { METRIC_rq_database_busy_seconds_total, offsetof(usage_counts, ns), 1e-9 },
        };
        usage_table *usage = &ex->gw->usage;
        const database_usage *listed[USAGE_LISTED_MAX];
        const size_t count = usage_rank(usage, rq_clock_mono_us(), listed);
        size_t visible = 0;
        for (size_t i = 0; i < count; i++)
                if (permit_sees_database(ex, listed[i]))
                        listed[visible++] = listed[i];
        for (size_t k = 0; k < sizeof figures / sizeof figures[0] && visible > 0; k++) {
                begin(w, figures[k].metric);
                for (size_t i = 0; i < visible; i++)
                        w->value(w, labelled("database", listed[i]->name.text),
                                 count_at(&listed[i]->counts, figures[k].at, figures[k].scale));
                if (visible == USAGE_LISTED_MAX)
                        w->value(w, labelled("database", "(others)"),
                                 count_at(&usage->unlisted, figures[k].at, figures[k].scale));
        }
}

/* An alert must fire for any reader, so a database that it may not know has its id as the label. So has a dropped one,
 * whose name another may have taken. */
static figure_labels label_of_note(const exchange *ex, const json_t *note, char text[static 32]) {
        const uint64_t id = (uint64_t) json_integer_value(json_object_get(note, "id"));
        const char *name = json_string_value(json_object_get(note, "name"));
        const bool is_named = name != NULL && name[0] != '\0' && json_object_get(note, "dropped") == NULL &&
                              (id == 0 || permit_sees_name(ex, id, name));
        (void) snprintf(text, 32, "id %" PRIu64, id);
        return labelled("database", is_named ? name : text);
}

static void put_repairs(const exchange *ex, figure_writer *w) {
        static const struct { metric_id metric; const char *path; double divisor; } figures[] = {
                { METRIC_rq_database_damage_found_total, "found", 1 },
                { METRIC_rq_database_repairs_total, "repaired", 1 },
                { METRIC_rq_database_last_repair_time_seconds, "last_repair.timestamp", 1000 },
        };
        json_t *notes = json_find(documents_of(ex, DOCUMENT_OF_STORE), "repairs.databases"), *note;
        for (size_t k = 0, i; k < sizeof figures / sizeof figures[0]; k++) {
                bool has_begun = false;
                json_array_foreach(notes, i, note) {
                        const json_t *figure = json_find(note, figures[k].path);
                        char text[32];
                        if (figure == NULL)
                                continue;
                        if (!has_begun)
                                begin(w, figures[k].metric);
                        has_begun = true;
                        w->value(w, label_of_note(ex, note, text), json_number_value(figure) / figures[k].divisor);
                }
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
        put_mirrors(ex->gw, w);
        put_databases(ex, w);
        put_repairs(ex, w);
}
