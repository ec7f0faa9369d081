#include "status/status.h"

#include <inttypes.h>
#include <jansson.h>
#include <sqlite_patch_set.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>

#include "base/folder_fault.h"
#include "branches/branches.h"
#include "change_readers/change_links.h"
#include "changes/change_log.h"
#include "history/history.h"
#include "json/json_figures.h"
#include "record.h"
#include "replication/horizon.h"
#include "scrub/scrub.h"
#include "share/global_quota.h"
#include "share/report.h"
#include "size_limit.h"
#include "snapshots/snapshots.h"
#include "sqlite/cache_budget.h"
#include "sqlite/connection.h"
#include "sqlite/sqlite_memory.h"
#include "status/all_databases.h"
#include "status/condition.h"

/* In jansson, a NULL for lack of memory is passed on: setting NULL fails, and so does dumping a
 * NULL document. A value that is missing is only missing in the document. */

static json_t *number(uint64_t value) { return json_integer((json_int_t) value); }

typedef struct figure { const char *name; uint64_t value; } figure;

static json_t *figures(const figure *list, size_t count) {
        json_t *o = json_object();
        for (size_t i = 0; i < count; i++)
                (void) json_object_set_new(o, list[i].name, number(list[i].value));
        return o;
}

/* A size for people, as rqlite writes it: "1.2 MB" (powers of 1000). */
static json_t *friendly(uint64_t bytes) {
        static const char *const units[] = { "B", "kB", "MB", "GB", "TB", "PB" };
        double value = (double) bytes;
        size_t unit = 0;
        char text[32];
        while (value >= 1000 && unit + 1 < sizeof units / sizeof units[0]) {
                value /= 1000;
                unit++;
        }
        (void) snprintf(text, sizeof text, unit > 0 && value < 10 ? "%.1f %s" : "%.0f %s", value, units[unit]);
        return json_string(text);
}

/* The value of a pragma, read on the loop's own connection. These are figures in page 1 or in
 * memory, for which nothing waits. */
static json_t *pragma(sqlite3 *db, const char *name, bool as_text) {
        char sql[64];
        sqlite3_stmt *stmt = NULL;
        json_t *value = NULL;
        (void) snprintf(sql, sizeof sql, "PRAGMA %s", name);
        if (sqlite3_prepare_v2(db, sql, -1, &stmt, NULL) == SQLITE_OK && sqlite3_step(stmt) == SQLITE_ROW) {
                if (as_text)
                        value = json_string((const char *) sqlite3_column_text(stmt, 0));
                else
                        value = json_integer(sqlite3_column_int64(stmt, 0));
        }
        (void) sqlite3_finalize(stmt);
        return value;
}

static json_t *mem_stats(sqlite3 *db) {
        static const char *const names[] = {
                "cache_size", "freelist_count", "hard_heap_limit", "max_page_count",
                "page_count", "page_size", "soft_heap_limit",
        };
        json_t *o = json_object();
        for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
                (void) json_object_set_new(o, names[i], pragma(db, names[i], false));
        int64_t highwater;
        (void) json_object_set_new(o, "memory_used", json_integer(sqlite_memory_used(&highwater)));
        (void) json_object_set_new(o, "memory_highwater", json_integer(highwater));
        return o;
}

static json_t *compile_options(void) {
        json_t *a = json_array();
        for (int i = 0; sqlite3_compileoption_get(i) != NULL; i++)
                (void) json_array_append_new(a, json_string(sqlite3_compileoption_get(i)));
        return a;
}

static json_t *pragmas_of_reader(sqlite3 *db) {
        static const char *const names[] = {
                "busy_timeout", "foreign_keys", "journal_mode", "synchronous", "wal_autocheckpoint",
        };
        json_t *o = json_object();
        for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
                (void) json_object_set_new(o, names[i], pragma(db, names[i], true));
        return o;
}

/* The pragmas of the writer's connection, which its thread alone may use. What it has set is fixed. */
static json_t *pragmas_of_writer(const database *d, json_t *reader) {
        json_t *o = json_copy(reader);
        (void) json_object_set_new(o, "foreign_keys", json_string(applier_foreign_keys(d->applier) ? "1" : "0"));
        (void) json_object_set_new(o, "wal_autocheckpoint", json_string("0"));
        return o;
}

/* The figures of Go's database/sql. What our pools never do is 0. */
static json_t *pool_of_readers(const read_pool_stats *p) {
        const figure list[] = {
                { "max_open_connections", p->threads_max },
                { "open_connections", p->threads },
                { "in_use", p->threads - p->idle },
                { "idle", p->idle },
                { "wait_count", p->waits },
                { "wait_duration", p->wait_us * 1000 },
                { "max_idle_closed", 0 },
                { "max_idle_time_closed", p->idle_closed },
                { "max_lifetime_closed", 0 },
        };
        return figures(list, sizeof list / sizeof list[0]);
}

static json_t *pool_of_writer(bool busy) {
        const figure list[] = {
                { "max_open_connections", 1 },
                { "open_connections", 1 },
                { "in_use", busy ? 1 : 0 },
                { "idle", busy ? 0 : 1 },
                { "wait_count", 0 },
                { "wait_duration", 0 },
                { "max_idle_closed", 0 },
                { "max_idle_time_closed", 0 },
                { "max_lifetime_closed", 0 },
        };
        return figures(list, sizeof list / sizeof list[0]);
}

static json_t *last_modified(const char *path) {
        struct stat st;
        struct tm utc;
        char text[64];
        if (stat(path, &st) != 0 || gmtime_r(&st.st_mtim.tv_sec, &utc) == NULL)
                return NULL;
        size_t size = strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%S", &utc);
        (void) snprintf(text + size, sizeof text - size, ".%09ldZ", st.st_mtim.tv_nsec);
        return json_string(text);
}

/* What the disk of the database has, for those who aren't root. */
static json_t *disk_of(const char *path) {
        struct statvfs fs;
        if (statvfs(path, &fs) != 0)
                return NULL;
        const figure list[] = {
                { "free", (uint64_t) fs.f_bavail * fs.f_frsize },
                { "size", (uint64_t) fs.f_blocks * fs.f_frsize },
        };
        return figures(list, sizeof list / sizeof list[0]);
}

static json_t *extension_names(const store *s) {
        json_t *names = json_array();
        const char *name;
        uint32_t crc32c;
        for (size_t i = 0; (name = extensions_at(s->extensions, i, &crc32c)) != NULL; i++)
                (void) json_array_append_new(names, json_string(name));
        return names;
}

/* For comparing nodes: the same name must have the same checksum everywhere. */
static json_t *extension_sums(const store *s) {
        json_t *sums = json_object();
        const char *name;
        uint32_t crc32c;
        char text[16];
        for (size_t i = 0; (name = extensions_at(s->extensions, i, &crc32c)) != NULL; i++) {
                (void) snprintf(text, sizeof text, "%08x", (unsigned) crc32c);
                (void) json_object_set_new(sums, name, json_string(text));
        }
        return sums;
}

static json_t *sqlite_status(const store *s, const database *d, const reads_stats *reading, const files_stats *sizes,
                             bool writing) {
        const char *path = sqlite3_db_filename(d->status_db, "main");
        json_t *o = json_object(), *pragmas = json_object(), *pool = json_object();
        json_t *reader = pragmas_of_reader(d->status_db);
        (void) json_object_set_new(o, "version", json_string(sqlite3_libversion()));
        (void) json_object_set_new(o, "origin", json_string(RQ_SQLITE_ORIGIN));
        (void) json_object_set_new(o, "patch_set", json_string(RQ_SQLITE_PATCH_SET));
        (void) json_object_set_new(o, "source_id", json_string(sqlite3_sourceid()));
        (void) json_object_set_new(o, "path", json_string(path));
        (void) json_object_set_new(o, "size", number(sizes->database_bytes));
        (void) json_object_set_new(o, "db_size", number(sizes->database_bytes));
        (void) json_object_set_new(o, "db_size_friendly", friendly(sizes->database_bytes));
        (void) json_object_set_new(o, "wal_size", number(sizes->wal_bytes));
        (void) json_object_set_new(o, "disk", disk_of(path));
        (void) json_object_set_new(o, "last_modified", last_modified(path));
        (void) json_object_set_new(o, "fk_constraints",
                                   json_string(applier_foreign_keys(d->applier) ? "enabled" : "disabled"));
        (void) json_object_set_new(o, "extensions", extension_names(s));
        (void) json_object_set_new(o, "extension_crc32c", extension_sums(s));
        (void) json_object_set_new(o, "compile_options", compile_options());
        (void) json_object_set_new(o, "mem_stats", mem_stats(d->status_db));
        (void) json_object_set_new(pool, "ro", pool_of_readers(&reading->pool));
        (void) json_object_set_new(pool, "rw", pool_of_writer(writing));
        (void) json_object_set_new(o, "conn_pool_stats", pool);
        (void) json_object_set_new(pragmas, "rw", pragmas_of_writer(d, reader));
        (void) json_object_set_new(pragmas, "ro", reader);
        (void) json_object_set_new(o, "pragmas", pragmas);
        (void) json_object_set_new(o, "transaction", json_pack("{s:b, s:b}", "ro", 0, "rw", writing ? 1 : 0));
        return o;
}

static json_t *queues(const store *s, const reads_stats *reading, const database_counts *all) {
        results_stats writes;
        results_stats_get(s->results, &writes);
        const figure list[] = {
                { "apply_records", all->queued_records },
                { "apply_bytes", all->queued_bytes },
                { "reads", reading->count },
                { "reads_waiting_for_index", reading->waiting },
                { "reads_waiting_for_thread", reading->pool.queued },
                { "transactions_open", global_quota_usage(RESOURCE_TRANSACTIONS).used },
                { "results_kept", writes.kept_count },
                { "results_kept_bytes", writes.kept_bytes },
                { "results_flowing", writes.flow_count },
                { "results_flowing_bytes", writes.flow_bytes },
        };
        return figures(list, sizeof list / sizeof list[0]);
}

static json_t *resources(void) {
        json_t *o = json_object();
        for (resource_id id = RESOURCE_FIRST_OF_STORE; id <= RESOURCE_LAST_OF_STORE; id++) {
                quota_summary summary;
                global_quota_summarize(id, &summary);
                share_report_add(o, &summary);
        }
        return o;
}

static uint64_t read_errors(const store *s) {
        uint64_t sum = 0;
        for (error_kind kind = 0; kind < ERROR_KINDS; kind++) {
                uint64_t count;
                (void) statement_figures_errors(s->figures, false, kind, &count);
                sum += count;
        }
        return sum;
}

static json_t *counters(const store *s, const reads_stats *reading, const database_counts *all) {
        results_stats writes;
        const applier_stats applied = all->applied;
        results_stats_get(s->results, &writes);
        const figure list[] = {
                { "entries", applied.entries },
                { "executions", applied.statements },
                { "execution_errors", applied.errors },
                { "execute_transactions", applied.transactions },
                { "batches", applied.batches },
                { "batches_redone", applied.batches_redone },
                { "queries", reading->started },
                { "queries_refused", reading->refused },
                { "queries_cancelled", reading->cancelled },
                { "queries_failed", reading->failed + read_errors(s) },
                { "queries_starved", reading->starved },
                { "queries_crowded_out", reading->pool.crowded_out },
                { "queries_on_loop", reading->pool.here },
                { "transactions_begun", all->begun },
                { "transactions_committed", all->committed },
                { "transactions_rolled_back", all->rolled_back },
                { "transactions_timed_out", all->timed_out },
                { "query_memory_bytes", sqlite_memory_reads_held() },
                { "query_bytes", reading->sent_bytes },
                { "results", writes.sent },
                { "result_bytes", writes.sent_bytes },
                { "results_dropped", writes.kept_dropped },
                { "results_starved", writes.starved },
                { "results_lost", writes.refused },
        };
        return figures(list, sizeof list / sizeof list[0]);
}

/* What clients were told, by its kind: errors of SQL among the answers, which are no failures of this node. */
static json_t *errors(const store *s, bool of_writes) {
        json_t *o = json_object();
        for (error_kind kind = 0; kind < ERROR_KINDS; kind++) {
                uint64_t count;
                const char *name = statement_figures_errors(s->figures, of_writes, kind, &count);
                (void) json_object_set_new(o, name, number(count));
        }
        return o;
}

static json_t *checkpoints(const database_counts *all) {
        const figure list[] = {
                { "count", all->checkpoints },
                { "last_us", all->checkpoint_us_last },
                { "max_us", all->checkpoint_us_max },
                { "writer_held_max_us", all->writer_held_us_max },
                { "wal_frames", all->wal_frames },
        };
        return figures(list, sizeof list / sizeof list[0]);
}

static json_t *snapshots_figures(store *s) {
        snapshots_stats n;
        snapshots_stats_get(s->snapshots, &n);
        const figure list[] = {
                { "sending", n.sending }, { "sent_bytes", n.sent_bytes }, { "installed", n.installed_count },
                { "staged_bytes", n.staging ? n.staged_bytes : 0 }, { "staging_bytes", n.staging_bytes },
        };
        return figures(list, sizeof list / sizeof list[0]);
}

/* The changes of rows that this node keeps. */
static json_t *changes(const store *s, const database *d) {
        const change_log_span span = change_log_followed_get(database_changes(d));
        const figure list[] = {
                { "oldest_index", span.oldest }, { "newest_index", span.newest },
                { "size", span.bytes }, { "size_limit", span.bytes_max },
        };
        json_t *o = figures(list, span.on ? sizeof list / sizeof list[0] : 0);
        (void) json_object_set_new(o, "on", json_boolean(span.on));
        /* Only the default database can have subscribers. */
        (void) json_object_set_new(o, "subscribers",
                                   number(d == s->db ? change_links_subscribers(s->change_links) : 0));
        return o;
}

/* The first write to a new cluster switches it on, so it counts as on before that. */
static json_t *history_figures(const store *s, const database *d, bool only_figures) {
        const history_span span = history_span_get(database_history(d));
        const change_log_span rows = change_log_span_get(database_changes(d));
        const figure list[] = {
                { "oldest_index", span.oldest.index }, { "oldest_timestamp", span.oldest.clock_us / 1000 },
                { "undo_index", rows.oldest }, { "time_limit_ms", span.limits.time_us / 1000 },
                { "size", span.bytes + (d->state.changes_from == 0 ? rows.bytes : 0) },
                { "size_limit", s->config.history_bytes_max }, { "branches", branches_count(d->branches) },
        };
        const bool is_new = !only_figures && d->state.feature_level < SQL_RULES_0_3 &&
                            connection_get_number(d->status_db, "PRAGMA schema_version") == 0;
        json_t *o = figures(list, span.on ? sizeof list / sizeof list[0] : 0);
        (void) json_object_set_new(o, "on", json_boolean(span.on || is_new));
        return o;
}

/* first_us, last_us: when age deletes the oldest and the newest part of it; 0: age does not. */
static json_t *kept_space(uint64_t disk_bytes, uint64_t plain_bytes, uint64_t first_us, uint64_t last_us) {
        const figure list[] = {
                { "size", disk_bytes }, { "uncompressed_size", plain_bytes },
                { "first_expiry_timestamp", first_us / 1000 }, { "last_expiry_timestamp", last_us / 1000 },
        };
        return figures(list, last_us > 0 ? 4 : 2);
}

/* What takes the disk space of a database. Changes that programs follow have no age limit. */
static json_t *space(const database *d, const files_stats *sizes) {
        change_log *log = database_changes(d);
        const history_span span = history_span_get(database_history(d));
        const change_log_space rows = change_log_space_get(log);
        const bool ages = d->state.changes_from == 0 && rows.last_written_us > 0;
        const uint64_t time_us = span.limits.time_us;
        return json_pack("{s:{s:o}, s:{s:o}, s:{s:o}, s:o, s:o}", "database", "size", number(sizes->database_bytes),
                         "wal", "size", number(files_wal_disk_bytes(d->files)),
                         "old_pages", "size", number(sizes->old_pages_bytes),
                         "history", kept_space(span.disk_bytes, span.bytes, span.first_expiry_us, span.last_expiry_us),
                         "changes", kept_space(rows.disk_bytes, change_log_span_get(log).bytes,
                                               rows.first_written_us + time_us,
                                               ages ? rows.last_written_us + time_us : 0));
}

/* For /metrics. */
static json_t *stages(const store *s, const database_counts *all) {
        return json_pack("{s:o, s:o}", "apply", json_histogram(&all->apply_took), "read",
                         json_histogram(reads_took(s->reads)));
}

typedef struct affected {
        const database_catalog *catalog;
        json_t *by_alarm; /* "ALARM": { "count": 12, "first": [ { "id": 17, "name": "shop" }, … ] } */
} affected;

static void add_affected(const affected *a, const char *alarm, uint64_t id) {
        enum { LISTED_MAX = 10 };
        const catalog_entry *entry = catalog_find(a->catalog, id);
        const char *name = id == DEFAULT_DATABASE ? DEFAULT_DATABASE_NAME : entry != NULL ? entry->name : NULL;
        if (json_object_get(a->by_alarm, alarm) == NULL)
                (void) json_object_set_new(a->by_alarm, alarm, json_pack("{s:i, s:[]}", "count", 0, "first"));
        json_t *all = json_object_get(a->by_alarm, alarm), *count = json_object_get(all, "count"),
               *first = json_object_get(all, "first");
        (void) json_integer_set(count, json_integer_value(count) + 1);
        if (json_array_size(first) < LISTED_MAX)
                (void) json_array_append_new(first, json_pack("{s:o, s:s*}", "id", number(id), "name", name));
}

static void on_faults(void *arg, uint64_t id, registry_faults faults) {
        if (faults.stopped)
                add_affected(arg, "apply_stopped", id);
        if (faults.fork_lacks_space)
                add_affected(arg, "fork_disk_full", id);
        if (faults.blocked)
                add_affected(arg, "database_blocked", id);
}

static void on_damaged(void *arg, uint64_t id) { add_affected(arg, "database_damaged", id); }
static void on_repaired(void *arg, uint64_t id) { add_affected(arg, "database_repaired", id); }

/* Which databases each alarm concerns. Without named databases, only the alarms about damage have a list. */
static json_t *alarm_databases(const store *s) {
        affected a = { router_catalog(s->router), json_object() };
        if (a.catalog->count > 0)
                registry_list_faults(s->registry, on_faults, &a);
        repairs_visit_damaged(s->repairs, on_damaged, &a);
        repairs_visit_recent(s->repairs, on_repaired, &a);
        for (const catalog_entry *e = a.catalog->entries; e != NULL && e < a.catalog->entries + a.catalog->count; e++)
                if (e->state == DATABASE_LIVE && size_limit_is_near(e->size_limit, e->bytes))
                        add_affected(&a, "database_near_limit", e->number);
        return a.by_alarm;
}

/* What somebody must act on. */
static json_t *alarms(const store *s, const apply_status *apply, const json_t *by_alarm) {
        const bool stuck = apply->condition == APPLY_STOPPED || apply->condition == APPLY_STUCK || s->all.stopped;
        return json_pack("{s:b, s:b, s:b, s:b, s:b, s:b, s:b, s:b}", "database_disk_full", (int) s->disk_full,
                         "database_damaged", repairs_damaged_count(s->repairs) > 0,
                         "database_repaired", json_object_get(by_alarm, "database_repaired") != NULL,
                         "database_near_limit", json_object_get(by_alarm, "database_near_limit") != NULL,
                         "apply_stopped", (int) stuck, "fork_disk_full", (int) s->all.fork_lacks_space,
                         "database_refused", s->misfit[0] != '\0', "database_blocked", s->all.blocked_count > 0);
}

/* Totals only, so that the size of the status doesn't depend on the number of databases. */
static json_t *databases(const store *s) {
        const database_catalog *c = router_catalog(s->router);
        uint64_t dropped = 0, bytes = 0, file_bytes = 0;
        registry_summary all;
        registry_summarize(s->registry, &all);
        for (size_t i = 0; i < c->count; i++) {
                dropped += c->entries[i].state == DATABASE_DROPPED;
                bytes += c->entries[i].bytes;
        }
        for (size_t i = 1; i < inventory_count(&s->inventory); i++)
                file_bytes += inventory_items(&s->inventory)[i].space.database;
        return json_pack("{s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "count", number(c->count - dropped), "dropped",
                         number(dropped), "open", number(all.open_count), "forking", number(all.forking_count),
                         "damaged", number(repairs_damaged_count(s->repairs)), "size", number(bytes), "queued_bytes",
                         number(all.queued_bytes), "file_size", number(file_bytes));
}

/* For /metrics, which is asked for again and again: no pragma, and few calls of the system. */
static void add_figures(json_t *o, const store *s, const apply_status *apply) {
        (void) json_object_set_new(o, "catching_up", json_boolean(horizon_catches_up(s->horizon)));
        (void) json_object_set_new(o, "applied_index", number(router_applied_index(s->router)));
        if (router_is_active(s->router))
                (void) json_object_set_new(o, "databases", databases(s));
        (void) json_object_set_new(o, "errors",
                                   json_pack("{s:o, s:o}", "reads", errors(s, false), "writes", errors(s, true)));
        (void) json_object_set_new(o, "scrub", scrub_json(s->scrub));
        (void) json_object_set_new(o, "repairs", repairs_status(s->repairs));
        json_t *by_alarm = alarm_databases(s);
        (void) json_object_set_new(o, "alarms", alarms(s, apply, by_alarm));
        (void) json_object_set_new(o, "alarm_databases", by_alarm);
        char fault[RQ_FOLDER_FAULT_BYTES];
        (void) rq_folder_fault(rq_service_folder_fd(s->service), rq_service_folder_path(s->service), fault);
        (void) json_object_set_new(o, "folder_fault", json_string(fault));
        (void) json_object_set_new(o, "next_start", json_string(rq_service_next_start(s->service).refusal));
        (void) json_object_set_new(o, "process", json_process());
}

static void add_totals(json_t *o, store *s, const reads_stats *reading) {
        const database_counts all = database_totals_get(&s->totals);
        const cache_budget_stats cache = cache_budget_stats_get();
        const figure of_cache[] = {
                { "size", cache.bytes }, { "size_limit", cache.bytes_max }, { "evictions", cache.evictions },
        };
        (void) json_object_set_new(o, "stages", stages(s, &all));
        (void) json_object_set_new(o, "queues", queues(s, reading, &all));
        (void) json_object_set_new(o, "resources", resources());
        (void) json_object_set_new(o, "counters", counters(s, reading, &all));
        (void) json_object_set_new(o, "checkpoints", checkpoints(&all));
        (void) json_object_set_new(o, "cache", figures(of_cache, sizeof of_cache / sizeof of_cache[0]));
        (void) json_object_set_new(o, "all_databases", all_databases_json(&s->inventory, s->config.changes_bytes_max));
}

static void add_state(json_t *o, store *s, const reads_stats *reading) {
        char text[192], id[RQ_UUID_TEXT_BYTES];
        (void) json_object_set_new(o, "state", json_string(store_condition(s, text, sizeof text)));
        (void) json_object_set_new(o, "applied_term", number(s->db->state.term));
        (void) json_object_set_new(o, "commit_index", number(s->commit_index));
        (void) json_object_set_new(o, "checkpoint_index", number(router_floor_index(s->router)));
        (void) json_object_set_new(o, "database_id", json_string(rq_uuid_text(&s->db->state.database_id, id)));
        (void) json_object_set_new(o, "dir", json_string(rq_service_folder_path(s->service)));
        (void) json_object_set_new(o, "readers", number(reading->pool.threads));
        (void) json_object_set_new(o, "consensus_connected", json_boolean(s->consensus != NULL));
        (void) json_object_set_new(o, "snapshots", snapshots_figures(s));
}

static json_t *sqlite_figures(const database *d, const files_stats *sizes) {
        json_t *o = json_object();
        (void) json_object_set_new(o, "db_size", number(sizes->database_bytes));
        (void) json_object_set_new(o, "wal_size", number(sizes->wal_bytes));
        (void) json_object_set_new(o, "disk", disk_of(sqlite3_db_filename(d->status_db, "main")));
        return o;
}

static json_t *foreign_keys(database *d) {
        const int tables = database_keyed_tables(d);
        return json_pack("{s:b, s:b, s:o*}", "enforced", applier_foreign_keys(d->applier), "switched",
                         d->state.foreign_keys.switched, "tables", tables >= 0 ? json_integer(tables) : NULL);
}

/* is_history_on: as the section `history` has it. */
static json_t *settings(const store *s, database *d, bool is_history_on) {
        database_settings all = catalog_settings(router_catalog(s->router), d->options.number);
        const char *mode = transaction_mode_names[settings_transaction_mode(&all)];
        json_t *o = json_object();
        settings_set(&all, DB_SETTING_FOREIGN_KEYS, applier_foreign_keys(d->applier));
        settings_set(&all, DB_SETTING_HISTORY, is_history_on);
        settings_set(&all, DB_SETTING_CHANGES, d->state.changes_from != 0);
        for (setting_id id = 0; id < DB_SETTING_COUNT; id++) {
                const uint64_t value = settings_get(&all, id);
                const setting_type type = setting_table[id].type;
                (void) json_object_set_new(o, setting_table[id].name,
                                           type == SETTING_TYPE_SWITCH ? json_boolean(value)
                                           : type == SETTING_TYPE_MODE ? json_string(mode)
                                                                       : number(value));
        }
        return o;
}

/* The sections that differ between databases. The gateway's database_status.c lists their names. */
static void add_database(json_t *o, const store *s, database *d, const reads_stats *reading, bool only_figures) {
        files_stats sizes;
        apply_status apply;
        char hash[17];
        files_stats_get(d->files, &sizes);
        apply_thread_status(d->writer, &apply);
        json_t *kept = history_figures(s, d, only_figures);
        if (!only_figures) {
                (void) json_object_set_new(o, "settings", settings(s, d, json_is_true(json_object_get(kept, "on"))));
                (void) json_object_set_new(o, "changed_index", number(store_state_changed_index(&d->state)));
                (void) json_object_set_new(o, "opened_index", number(d->opened_index));
                (void) snprintf(hash, sizeof hash, "%016" PRIx64, d->state.outcome_hash);
                (void) json_object_set_new(o, "outcome_hash", json_string(hash));
                (void) json_object_set_new(o, "space", space(d, &sizes));
                (void) json_object_set_new(o, "foreign_keys", foreign_keys(d));
        }
        (void) json_object_set_new(o, "changes", changes(s, d));
        (void) json_object_set_new(o, "history", kept);
        (void) json_object_set_new(o, "sqlite3",
                                   only_figures ? sqlite_figures(d, &sizes)
                                                : sqlite_status(s, d, reading, &sizes, apply.queued_records > 0));
}

static void add_named_database(json_t *o, store *s, uint64_t named_number, const reads_stats *reading) {
        database_use use = {0}; /* released before any event can come */
        database *d = registry_use(s->registry, named_number, &use) >= 0 ? registry_enter(&use) : NULL;
        if (d != NULL) {
                json_t *named = json_object();
                add_database(named, s, d, reading, false);
                (void) json_object_set_new(o, "named_database", named);
        }
        registry_release(&use);
}

char *status_json(store *s, bool only_figures, uint64_t named_number) {
        reads_stats reading;
        apply_status apply;
        inventory_update(&s->inventory, s->router, !only_figures);
        reads_stats_get(s->reads, &reading);
        apply_thread_status(s->db->writer, &apply);

        json_t *o = json_object();
        if (!only_figures)
                add_state(o, s, &reading);
        add_figures(o, s, &apply);
        (void) json_object_set_new(o, "damage", repairs_status_of(s->repairs, named_number));
        add_totals(o, s, &reading);
        add_database(o, s, s->db, &reading, only_figures);
        if (!only_figures && named_number != DEFAULT_DATABASE)
                add_named_database(o, s, named_number, &reading);
        char *json = json_dumps(o, JSON_COMPACT);
        json_decref(o);
        return json;
}

/* A database with branches stays open, so one that isn't running has none. */
char *status_branches_json(store *s, uint64_t database_number) {
        database_use use = {0};
        database *d = database_number == DEFAULT_DATABASE                     ? s->db
                      : registry_use(s->registry, database_number, &use) >= 0 ? registry_enter(&use)
                                                                              : NULL;
        json_auto_t *o = json_pack("{s:o}", "branches", d != NULL ? branches_json(d->branches) : json_array());
        registry_release(&use);
        return json_dumps(o, JSON_COMPACT);
}
