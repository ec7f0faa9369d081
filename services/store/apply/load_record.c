#include "apply/load_record.h"

#include <stdio.h>

#include "access.h"
#include "apply/applier_parts.h"
#include "base/checksum.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/database_settings.h"
#include "core/marker.h"
#include "disk/files_io.h"
#include "kept_answer.h"
#include "load/load_swap.h"
#include "load/schema_checks.h"
#include "load/sql_load.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "sql_rules.h"
#include "sqlite/connection.h"

/* A record of a load, and what it comes to. */
typedef struct load_record {
        applier *a;
        const record *rec;
        batch *b;
        load_chunk chunk;
        bool asked;          /* somebody waits for the answer: */
        load_answer answer;
        char problem[SQL_LOAD_PROBLEM_BYTES]; /* its text, unless a load ran; "": it went well */
        error_code error;    /* of that problem, if it has one of its own */
        rq_buf kept;         /* the answer of a load that was done before under its key; empty: there is none */
        key_use first;       /* of the key by that load */
        uint64_t hash;       /* over what SQL text came to */
        load_warnings warnings;
} load_record;

static const char no_results[] = "{\"results\":[]";

/* A restore must accept what was backed up. The load of rqd restore has no gateway, and that of -auto-restore is only
 * for a new database. */
static load_demands demands_of(const load_record *l) {
        const sql_rules rules = sql_rules_at(l->a->entry.level);
        if (l->chunk.as_is || l->chunk.only_new || rq_uuid_is_zero(&l->chunk.incarnation))
                return (load_demands) {0};
        return (load_demands) { .working_keys = rules.loads_check_foreign_keys && entry_foreign_keys(&l->a->entry),
                                .chosen_keys = rules.loads_check_foreign_keys && l->b->next.foreign_keys.is_default,
                                .matching_indexes = rules.loads_refuse_wrong_data };
}

/* All chunks of a database file are here: makes it the database. */
static rq_err replace_database(load_record *l) {
        applier *a = l->a;
        const bool may_swap = l->chunk.key.size == 0; /* the key comes into the database as it is then */
        statements_forget(a->entry.statements);
        const db_verify_rules rules = applier_rules_of_files(a);
        rq_err r = load_staging_verify(a->staging, &rules, l->problem);
        const load_demands demands = demands_of(l);
        if (r >= 0 && l->problem[0] == '\0')
                r = load_judge_file(a->files, load_staging_path(a->staging), &demands, &a->entry.pulse, l->problem);
        if (r >= 0 && l->problem[0] == '\0' && l->asked)
                schema_checks_of_file(a->files, load_staging_path(a->staging), &l->warnings);
        a->staged = r >= 0 && l->problem[0] == '\0' && may_swap && load_staging_may_swap(a->staging) &&
                    load_swap_stage(a->files, a->entry.db, load_staging_fd(a->staging), load_staging_path(a->staging));
        if (r >= 0 && l->problem[0] == '\0' && !a->staged) {
                const db_copy_hook hook = entry_announcer(&a->entry);
                r = load_staging_replace(a->staging, a->entry.db, entry_extensions(&a->entry), &hook, l->problem);
        }
        if (r >= 0 && l->problem[0] == '\0' && a->changes.capture != NULL)
                capture_reload(a->changes.capture, "");
        if (l->problem[0] != '\0')
                l->warnings.count = 0;
        atomic_store(&a->entry.schema_index, l->rec->header.index);
        l->answer = l->problem[0] != '\0' ? LOAD_BAD : LOAD_WENT_ON;
        return r;
}

static rq_err run_sql(load_record *l) {
        sql_load_outcome outcome;
        const uint64_t started_ns = rq_clock_mono_ns();
        json_writer *json = l->asked || l->chunk.key.size > 0 ? l->a->entry.json : NULL;
        const load_demands demands = demands_of(l);
        l->a->entry.functions.pulse = &l->a->entry.pulse;
        rq_err r = sql_load_run(&l->a->entry, &l->rec->header, load_staging_fd(l->a->staging),
                                store_state_changed_index(&l->b->next), &demands, json, &outcome);
        l->a->entry.functions.pulse = NULL;
        if (r < 0)
                return r;
        (void) snprintf(l->problem, sizeof l->problem, "%s", outcome.problem);
        l->answer = outcome.is_transient ? LOAD_REFUSED : outcome.is_of_file ? LOAD_BAD : LOAD_RAN;
        l->hash = outcome.hash;
        if (!l->asked || l->answer != LOAD_RAN)
                return RQ_OK;
        l->warnings = outcome.warnings;
        if (l->problem[0] == '\0' && outcome.changed_schema)
                schema_checks_of_sql(l->a->files, rq_clock_mono_ns() - started_ns, &l->warnings);
        return RQ_OK;
}

/* Keeps the answer to a load that was done. One that failed has changed nothing, and may be sent again. */
static rq_err keep_answer(const load_record *l) {
        entry_context *c = &l->a->entry;
        const rq_bytes json = l->answer == LOAD_RAN ? json_bytes(c->json) : rq_bytes_text(no_results);
        if (l->answer == LOAD_RAN && json_failed(c->json))
                return RQ_ENOMEM;
        return entry_keep(c, true,
                          &(kept_record) { .key = l->chunk.key, .use = l->chunk.use,
                                           .clock_us = marker_cluster_time_us(&l->rec->header), .answer = json });
}

/* Looks for an earlier load with the same key. If there was one, l->kept is not empty, and l->answer is set. */
static rq_err find_earlier(load_record *l) {
        const rq_err r = entry_find_kept(&l->a->entry, l->chunk.key, l->chunk.use,
                                         marker_cluster_time_us(&l->rec->header), &l->kept, &l->first);
        if (r < 0 || l->kept.size == 0)
                return r;
        const bool is_foreign = key_use_is_foreign(l->first, l->chunk.use);
        if (is_foreign)
                (void) snprintf(l->problem, sizeof l->problem, "%s", KEPT_OF_OTHER_USER_TEXT);
        l->error = is_foreign ? ERROR_KEY_OF_OTHER_USER : ERROR_NONE;
        l->answer = is_foreign ? LOAD_BAD : LOAD_RAN;
        return RQ_OK;
}

/* All chunks of a load are here. SQL text is run, and a file becomes the database. If the entry is
 * skipped (entry_skipped), neither happens. */
static rq_err end_load(load_record *l) {
        entry_context *c = &l->a->entry;
        load_progress *load = &l->b->load;
        const bool has_key = l->chunk.key.size > 0;
        bool is_new = true;
        rq_err r = l->chunk.only_new ? applier_look_if_new(l->a, &is_new) : RQ_OK;
        if (r >= 0 && has_key)
                r = find_earlier(l);
        if (r < 0)
                return r;
        load->open = false;
        if (l->kept.size > 0)
                return RQ_OK;
        const char *skipped = is_new ? entry_skipped(c, l->rec->header.index)
                                     : "the database is not new: a client has already written to it";
        if (skipped != NULL) {
                (void) snprintf(l->problem, sizeof l->problem, "%s", skipped);
                l->answer = LOAD_REFUSED;
                l->error = is_new ? ERROR_WRITE_SKIPPED : ERROR_NONE;
                return RQ_OK;
        }
        load_watch_end(&l->a->load_watch);
        atomic_store_explicit(&c->may_take_long, true, memory_order_relaxed);
        atomic_store_explicit(&c->running_index, l->rec->header.index, memory_order_relaxed);
        r = load->text ? run_sql(l) : replace_database(l);
        if (r >= 0 && has_key && l->problem[0] == '\0')
                r = keep_answer(l);
        atomic_store_explicit(&c->running_index, 0, memory_order_relaxed);
        atomic_store_explicit(&c->may_take_long, false, memory_order_relaxed);
        return r;
}

/* rqd restore has put the file into the log, so nobody waits for a word on it. To go on without it would be to begin
 * with an empty database in place of the restored one. */
static rq_err refuse_restored(const load_record *l) {
        char index[48];
        const char *fields[] = { RQ_MSG_APPLY_STOPPED,
                                 rq_log_field_u64(index, sizeof index, RQ_FIELD_INDEX, l->rec->header.index), NULL };
        rq_log_write(LOG_ERR, fields, "The restored database can't be used: %s", l->problem);
        return RQ_ECONFIG;
}

static rq_err abort_load(load_record *l, load_answer kind, error_code error, const char *problem) {
        (void) snprintf(l->problem, sizeof l->problem, "%s", problem);
        load_staging_abort(l->a->staging, &l->b->load, l->chunk.group, rq_bytes_text(l->problem));
        l->answer = kind;
        l->error = error;
        return RQ_OK;
}

/* The restore of a cluster sets a database's switches before it loads the file. */
static bool meets_read_only(const load_record *l) {
        return marker_is_read_only(&l->rec->header) && !l->chunk.ignores_read_only && !l->chunk.only_new &&
               !rq_uuid_is_zero(&l->chunk.incarnation);
}

/* The answer is its first byte, and a text. */
static rq_err answer(load_record *l, entry_outcome *outcome) {
        const json_writer *json = l->a->entry.json;
        rq_buf *out = &l->b->out->json;
        const size_t offset = out->size;
        const char kind = (char) l->answer;
        if (l->answer == LOAD_RAN && l->kept.size == 0 && json_failed(json))
                return RQ_ENOMEM;
        rq_err r = RQ_OK;
        if (l->answer != LOAD_WENT_ON) {
                const rq_bytes text = l->answer != LOAD_RAN ? rq_bytes_text(l->problem)
                                      : l->kept.size > 0    ? rq_buf_bytes(&l->kept)
                                                            : json_bytes(json);
                r = rq_buf_append(out, &kind, 1);
                if (r >= 0)
                        r = rq_buf_append_bytes(out, text);
        }
        if (r >= 0 && l->warnings.count > 0 && l->answer == LOAD_WENT_ON)
                r = rq_buf_printf(out, "%c%s", LOAD_RAN, no_results);
        if (r >= 0)
                r = load_warnings_append(&l->warnings, out);
        outcome->has_result = true;
        outcome->result = (apply_result) {
                .gateway = l->chunk.incarnation, .request_id = l->chunk.request_id, .index = l->rec->header.index,
                .offset = offset, .size = out->size - offset, .spill_fd = -1,
        };
        if (l->answer == LOAD_RAN) {
                outcome->result.status = l->kept.size > 0 ? result_status_of_document(rq_buf_bytes(&l->kept))
                                                          : *json_status(json);
                outcome->result.status.first_request = l->first.request;
        } else {
                outcome->result.status.error = outcome->result.status.request_error = l->error;
        }
        return r;
}

/* RQ_ECANCELED: it ends the load, and must run alone. */
static rq_err take(load_record *l, rq_bytes data) {
        applier *a = l->a;
        const load_chunk *chunk = &l->chunk;
        load_progress *load = &l->b->load;
        const record_header *header = &l->rec->header;
        const bool left_out = header->kind == RECORD_LOAD_CHUNK && obstacle_is_left_out(&a->obstacle, header->index);
        rq_err r = RQ_OK;
        if (marker_rights_are_stale(chunk->principal.data, chunk->principal.size))
                return abort_load(l, LOAD_REFUSED, ERROR_STALE_RIGHTS, ACCESS_STALE_TEXT);
        if ((!chunk->last || left_out || meets_read_only(l)) && chunk->key.size > 0 &&
            header->kind == RECORD_LOAD_CHUNK)
                r = find_earlier(l);
        if (r < 0)
                return r;
        if (l->kept.size > 0)
                return RQ_OK; /* and the others of its chunks don't come */
        if (header->kind == RECORD_ABORT_GROUP) {
                load_staging_abort(a->staging, load, chunk->group, data);
                return RQ_OK;
        }
        if (left_out) /* nothing of it is tried, and the load can't be whole any more */
                return abort_load(l, rq_uuid_is_zero(&chunk->incarnation) ? LOAD_BAD : LOAD_REFUSED,
                                  ERROR_WRITE_SKIPPED, entry_skipped(&a->entry, header->index));
        if (meets_read_only(l))
                return abort_load(l, LOAD_BAD, ERROR_READ_ONLY, READ_ONLY_TEXT);
        if (chunk->last && !l->b->alone)
                return RQ_ECANCELED;
        r = load_staging_add(a->staging, load, chunk, data, header->clock_us, l->problem);
        if (l->problem[0] != '\0')
                l->answer = LOAD_REFUSED;
        else if (r >= 0 && chunk->last)
                r = end_load(l);
        else if (r >= 0 && load->is_whole && !load->text && !load_staging_is_checked(a->staging))
                l->answer = LOAD_IS_CHECKED;
        return r >= 0 || r == RQ_ECORRUPT ? r : files_io_may_pass(r);
}

rq_err load_record_apply(applier *a, const record *rec, batch *b, entry_outcome *outcome) {
        load_record l = { .a = a, .rec = rec, .b = b, .answer = LOAD_WENT_ON };
        rq_bytes data;
        rq_err r = load_chunk_decode(rec->body, &l.chunk, &data);
        if (r == RQ_EPROTO) /* the record was made so, and is so on every node */
                return RQ_OK;
        if (r < 0)
                return r;
        /* A store has made the record, and nobody waits for its answer. */
        const bool of_a_store = rec->header.kind == RECORD_ABORT_GROUP && rq_uuid_is_zero(&l.chunk.incarnation);
        l.asked = !of_a_store && (b->wanted == NULL || b->wanted(b->wanted_arg, &l.chunk.incarnation));
        r = take(&l, data);
        if (r >= 0 && l.answer == LOAD_BAD && rq_uuid_is_zero(&l.chunk.incarnation))
                r = refuse_restored(&l);
        if (r >= 0) {
                outcome->hash = rq_hash_mix(l.hash, l.problem[0] != '\0');
                if (l.asked)
                        r = answer(&l, outcome);
        }
        rq_buf_done(&l.kept);
        return r;
}
