#include "registry/router.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/checksum.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "core/marker.h"
#include "disk/catalog_file.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "log_entry.pb-c.h"
#include "registry/access_journal.h"
#include "registry/durable_catalog.h"
#include "registry/router_results.h"
#include "registry/stale_rights.h"
#include "wire.h"

enum {
        HISTORY_FIELD = 25,
        SAVE_BYTES    = 4 * 1024 * 1024, /* of records between two attempts to raise the floor, at most */
        SAVED_PER_TICK = 2000,           /* databases: a larger catalog is saved less often */
};

struct router {
        registry_events events; /* the service's */
        rq_loop *loop;
        database *main;
        const files_io *io;
        registry *registry;
        access_journal *journal; /* NULL if offline */
        database_catalog catalog;
        durable_catalog *durable; /* NULL: it isn't active */
        record_header last;       /* the last routed record; zero after a start */
        int64_t clock_start_us;   /* as in steady_clock */
        bool halted;              /* at a record that this build cannot apply */

        rq_uuid disk_uuid;
        rq_buf marked;            /* a body with stale rights */
        apply_output results;     /* of the batch at hand */

        uint64_t wanted_floor;
        uint64_t unsaved_bytes;   /* of the records since the last attempt */
        size_t unsaved_ticks;
        uint32_t keep_count;
        bool save_lacks_space, has_discarded; /* the latter: at the last tick */
        rq_log_limit save_log;
};

static uint64_t lower(uint64_t a, uint64_t b) { return a < b ? a : b; }

registry *router_registry(const router *r) { return r->registry; }
bool router_is_active(const router *r) { return r->durable != NULL; }
const database_catalog *router_catalog(const router *r) { return &r->catalog; }
const record_header *router_last_record(const router *r) { return &r->last; }
const database_catalog *router_durable_catalog(const router *r) { return durable_catalog_get(r->durable); }

steady_clock router_clock(const router *r) {
        steady_clock clock = r->catalog.clock;
        clock.start_us = r->clock_start_us;
        return clock;
}

/* The catalog must have all jumps up to that clock. */
static void note_clock(router *r, uint64_t clock_us) {
        r->clock_start_us = clock_us != 0 ? (int64_t) (clock_us - rq_clock_mono_us()) : 0;
}

/* After a restart, the gateway may know a later catalog than the store. */
bool router_rights_are_stale(const router *r, rq_bytes encoded) {
        const access_catalog *access = r->catalog.access;
        return access != NULL && access_rights_are_stale(access_catalog_content(access), encoded) &&
               rights_decode(encoded).catalog_index <= access_catalog_index(access);
}

/* --- positions -------------------------------------------------------------------------------- */

uint64_t router_floor_index(const router *r) {
        const uint64_t of_main = files_checkpoint_index(r->main->files);
        return r->durable != NULL ? lower(of_main, router_durable_catalog(r)->index) : of_main;
}

void router_position_get(const router *r, router_position *ret_position) {
        registry_summary *all = &ret_position->all;
        const uint64_t routed = r->catalog.index, of_main = r->main->state.index;
        registry_summarize(r->registry, all);
        all->applied_index = lower(all->applied_index, routed);
        all->durable_index = lower(all->durable_index, routed);
        all->ranges_index = lower(all->ranges_index, routed);
        /* The first floor may be above what the default database has applied. It is then an entry of that database. */
        ret_position->applied_term = all->applied_index == of_main || r->durable == NULL
                                             ? r->main->state.term
                                             : durable_catalog_term_at(r->durable, all->applied_index);
        ret_position->floor_index = lower(router_floor_index(r), all->applied_index);
}

uint64_t router_applied_index(const router *r) {
        router_position at;
        if (r->durable == NULL)
                return r->main->state.index;
        router_position_get(r, &at);
        return at.all.applied_index;
}

/* --- the floor -------------------------------------------------------------------------------- */

static uint64_t possible_floor(const router *r) {
        router_position at;
        router_position_get(r, &at);
        return lower(at.all.durable_index, at.all.applied_index);
}

static void save_from(router *r, uint64_t least) {
        const uint64_t index = durable_catalog_is_busy(r->durable) ? 0 : possible_floor(r);
        if (index >= least && index > router_durable_catalog(r)->index)
                (void) durable_catalog_save(r->durable, index, &r->catalog); /* else the next tick tries again */
}

/* A full disk cannot take a new catalog file, and frees only the log below the last one. */
static void save_by_volume(router *r, size_t bytes) {
        r->unsaved_bytes += bytes;
        if (r->unsaved_bytes < SAVE_BYTES)
                return;
        r->unsaved_bytes = 0;
        save_from(r, 0);
}

static bool wants_floor(const router *r) {
        return r->durable != NULL && r->wanted_floor > router_durable_catalog(r)->index;
}

/* The checkpoints are asked for when all is applied, so that each database makes only one. */
void router_progress(router *r) {
        if (!wants_floor(r) || registry_has_deferred(r->registry) || router_applied_index(r) < r->wanted_floor)
                return;
        registry_checkpoint(r->registry, r->wanted_floor);
        save_from(r, r->wanted_floor);
}

void router_checkpoint(router *r) {
        r->wanted_floor = r->catalog.index;
        router_progress(r);
}

void router_keep_directories(router *r, bool keep) { r->keep_count = keep ? r->keep_count + 1 : r->keep_count - 1; }

static bool lacks_space(const router *r) {
        registry_summary all;
        registry_summarize(r->registry, &all);
        return r->save_lacks_space || all.disk_full || all.fork_lacks_space;
}

/* At every other tick, so that the catalog's thread also gets to save. */
static void discard_if_full(router *r) {
        RQ_CLEANUP(rq_table_done) rq_table kept = {0};
        r->has_discarded = !r->has_discarded && r->keep_count == 0 && !durable_catalog_is_busy(r->durable) &&
                           !r->halted && lacks_space(r) && registry_discard_purged(r->registry, &kept) >= 0;
        if (r->has_discarded)
                durable_catalog_discard(r->durable, r->catalog.index, &kept);
}

void router_tick(router *r) {
        registry_tick(r->registry, &r->last);
        if (r->durable == NULL)
                return;
        if (!r->halted && registry_abandon_purged(r->registry, r->keep_count == 0))
                r->wanted_floor = r->catalog.index;
        if (wants_floor(r))
                registry_checkpoint(r->registry, r->wanted_floor);
        if (durable_catalog_wants_sweep(r->durable) && !durable_catalog_is_busy(r->durable) && r->keep_count == 0 &&
            !registry_has_orphans(r->registry, router_durable_catalog(r)))
                durable_catalog_sweep(r->durable);
        discard_if_full(r);
        if (!wants_floor(r) && ++r->unsaved_ticks <= r->catalog.count / SAVED_PER_TICK)
                return;
        r->unsaved_ticks = 0;
        save_from(r, 0);
}

static void log_unsaved(router *r, rq_err e) {
        uint32_t suppressed;
        if (e == RQ_EIO || rq_log_allowed(&r->save_log, &suppressed))
                (void) rq_log_error(e, "Cannot write %s/" CATALOG_FILE_NAME "; %s", r->main->options.folder_path,
                                    e == RQ_EIO ? "restarting" : "trying again until it works");
}

static void on_saved(void *arg, rq_err result) {
        router *r = arg;
        r->save_lacks_space = result == RQ_ENOSPC;
        if (result < 0)
                log_unsaved(r, result);
        if (result == RQ_EIO)
                r->events.on_broken(r->events.arg);
        else if (result >= 0)
                r->events.on_progress(r->events.arg);
}

static rq_err activate(router *r) {
        rq_err e = registry_open(r->registry);
        const durable_catalog_options options = {
                .loop = r->loop, .io = r->io, .folder_fd = r->main->options.folder_fd,
                .databases_fd = registry_directory_fd(r->registry), .on_done = on_saved, .arg = r,
        };
        return e < 0 ? e : durable_catalog_new(&options, &r->catalog, &r->durable);
}

/* Without the file, a start would continue from the default database's position, beyond the records that follow. */
static rq_err begin_catalog(router *r) {
        rq_err e = catalog_file_write(r->io, r->main->options.folder_fd, &r->catalog);
        if (e >= 0)
                e = activate(r);
        if (e < 0)
                log_unsaved(r, e);
        return e < 0 && e != RQ_EIO ? RQ_EAGAIN : e;
}

/* --- records ---------------------------------------------------------------------------------- */

/* The last of the records, if all are the default database's; else NULL. */
static const uint8_t *last_if_plain(rq_bytes records) {
        const uint8_t *last = NULL;
        for (size_t at = 0; at < records.size; at += record_peek_bytes(last)) {
                last = records.data + at;
                if (record_kind_is_marker((uint8_t) record_peek_kind(last)))
                        return NULL;
        }
        return last;
}

static void move_to(router *r, uint64_t index, uint64_t term) {
        r->catalog.index = index;
        r->catalog.term = term;
}

/* The abort of a load cannot reach a dropped database. Older versions let the load continue after an UNDROP. */
static bool ends_load(const router *r, const record_header *header, const catalog_outcome *outcome) {
        const catalog_entry *entry = catalog_find(&r->catalog, outcome->number);
        return entry != NULL && entry->state == DATABASE_DROPPED && header->feature_level >= CATALOG_RULES_0_5;
}

static void log_step(uint64_t from_us, uint64_t to_us) {
        if (steady_clock_is_jump(from_us, to_us))
                rq_log_event(LOG_NOTICE, RQ_MSG_CLOCK_OFF,
                             "The cluster's clock has jumped %.1f hours ahead: the cluster was down, or the clock is "
                             "wrong. Deletions by age are deferred by that time; see rqctl clock",
                             (double) (to_us - from_us) / 3600e6);
        else if (to_us < from_us)
                rq_log_notice("The cluster's clock was set back by %" PRIu64 " s", (from_us - to_us) / 1000000);
}

static bool needs_stamp(const router *r, const record_header *header) {
        return r->catalog.clock.lag_us != 0 || r->catalog.clock_reset_term == header->term;
}

static record_header stamped(const router *r, const record_header *header) {
        record_header copy = *header;
        if (needs_stamp(r, header))
                marker_stamp(&copy, r->catalog.clock.lag_us, r->catalog.clock_reset_term == header->term);
        return copy;
}

static rq_err route_change(router *r, const record_header *record, rq_bytes body) {
        const record_header copy = stamped(r, record), *header = &copy;
        const size_t count = r->catalog.count;
        const uint64_t switches_hash = r->catalog.switches_hash;
        catalog_outcome outcome;
        bool copies = false;
        rq_err e = catalog_apply(&r->catalog, record, body, &outcome);
        if (e >= 0 && outcome.number == header->index)
                e = registry_create(r->registry, catalog_find(&r->catalog, outcome.number), header, &copies);
        if (e >= 0 && ends_load(r, header, &outcome))
                e = registry_end_load(r->registry, outcome.number, header);
        if (e >= 0 && r->journal != NULL)
                access_journal_write(r->journal, header->index, body, &outcome);
        if (e >= 0 && record_clock_set_from_us(record) != 0)
                log_step(record_clock_set_from_us(record), record->clock_us);
        if (e >= 0 && record->skipped != 0)
                rq_log_notice("The log index jumps from %" PRIu64 " to %" PRIu64 ". Positions between the two belong "
                              "to a lost history, and are refused", record_previous_index(record), record->index);
        /* So that purged files go soon, and so that a store that restarts without consensus knows of a revocation, a
         * switch or a jump. Additions can wait for the next checkpoint. */
        if (r->catalog.count < count || access_catalog_altered_index(r->catalog.access) == header->index ||
            record_clock_set_from_us(record) != 0 || record->skipped != 0 ||
            (r->catalog.switches_hash != switches_hash && r->catalog.count == count))
                r->wanted_floor = header->index;
        if (e >= 0)
                e = router_result_of_change(&r->results, &r->disk_uuid, header->index, body, &r->catalog, &outcome);
        return e < 0 ? e : registry_queue_marker(r->registry, header, outcome.hash, copies);
}

/* Responds for a database that gets no entries, so that the comparison continues after it. A purged one is equal on all
 * nodes. A halted one has no hash. */
static void digest_if_absent(const router *r, uint64_t index, uint64_t number, rq_bytes body) {
        const bool is_purged = registry_entry(r->registry, number) == NULL;
        digest_result result = { .index = index, .database = number, .piece = { .hash = is_purged, .end = true } };
        digest_entry asked;
        if ((!is_purged && !registry_is_halted(r->registry, number)) || digest_entry_decode(body, &asked) < 0)
                return;
        result.tag = asked.tag;
        r->events.on_digest(r->events.arg, &result);
}

static rq_err mark_stale_rights(router *r, uint8_t kind, rq_bytes *body) {
        const access_catalog *access = r->catalog.access;
        return access != NULL ? stale_rights_mark(access_catalog_content(access), kind, body, &r->marked) : RQ_OK;
}

static void mark_settings(const router *r, uint64_t number, uint64_t size_limit, record_header *header) {
        if (header->kind == RECORD_SQL || header->kind == RECORD_LOAD_CHUNK)
                marker_put_settings(header, catalog_has_switch(&r->catalog, number, DB_SETTING_READ_ONLY), size_limit);
}

static rq_err route_inner(router *r, const record_header *header, const database_record *inner) {
        const catalog_entry *entry = catalog_find(&r->catalog, inner->database);
        record_header unwrapped = *header;
        unwrapped.kind = inner->kind;
        if (!record_kind_info_of(inner->kind)->critical) /* only its wrapper is critical */
                unwrapped.flags &= (uint8_t) ~RECORD_CRITICAL;
        if (inner->kind == RECORD_DIGEST)
                digest_if_absent(r, header->index, inner->database, inner->body);
        mark_settings(r, inner->database, entry != NULL ? entry->size_limit : 0, &unwrapped);
        rq_bytes body = inner->body;
        rq_err e = mark_stale_rights(r, inner->kind, &body);
        if (e >= 0)
                e = catalog_entry_takes(entry, inner->kind)
                            ? registry_queue(r->registry, entry, &unwrapped, body)
                            : router_result_no_database(&r->results, &r->disk_uuid, header->index, inner);
        const uint64_t outcome = inner->kind == RECORD_DIGEST ? MARKER_NO_CHANGE : 0;
        return e < 0 ? e : registry_queue_marker(r->registry, header, outcome, false);
}

/* Acts as a PURGE without a name, followed by the same entry for each live database. Nobody gets their results. */
static rq_err route_forgetting(router *r, const record_header *header) {
        uint8_t forget[2 * WIRE_VARINT_BYTES_MAX];
        const uint8_t *forget_end = wire_put_number(forget, HISTORY_FIELD, RQ__HISTORY_SWITCH__HISTORY_FORGET);
        const rq_bytes change = catalog_purge_of_all();
        record_header copy = *header;
        catalog_outcome outcome;
        copy.kind = RECORD_CATALOG;
        copy.chunk_group = 0; /* it doesn't set the clock */
        rq_err e = durable_catalog_note_change(r->durable, &copy, change);
        if (e >= 0)
                e = catalog_apply(&r->catalog, &copy, change, &outcome);
        for (size_t i = 0; i < r->catalog.count && e >= 0; i++) {
                copy = *header;
                if (r->catalog.entries[i].state == DATABASE_LIVE)
                        e = registry_queue_deferred(r->registry, &r->catalog.entries[i], &copy,
                                                    rq_bytes_of(forget, (size_t) (forget_end - forget)));
        }
        r->wanted_floor = header->index;
        return e;
}

/* A record of the default database. Its checksum is verified before a marked or stamped copy gets a new one. */
static rq_err route_main(router *r, rq_bytes record, record_header *header) {
        rq_bytes body = rq_bytes_of(record.data + RECORD_HEADER_BYTES, header->body_bytes);
        if (header->kind == RECORD_DIGEST)
                digest_if_absent(r, header->index, DEFAULT_DATABASE, body);
        mark_settings(r, DEFAULT_DATABASE, 0, header);
        rq_err e = mark_stale_rights(r, header->kind, &body);
        if (e < 0 || (body.data != r->marked.data && !needs_stamp(r, header) && !marker_is_read_only(header)) ||
            rq_crc32c(0, record.data + RECORD_HEADER_BYTES, body.size) != header->body_crc)
                return e < 0 ? e : registry_queue_default(r->registry, record);
        return registry_queue(r->registry, registry_entry(r->registry, DEFAULT_DATABASE), header, body);
}

static bool is_unknown(const router *r, const record_header *header) {
        const rq_uuid *id = &r->main->state.database_id;
        return header->feature_level > RECORD_FEATURE_LEVEL ||
               ((header->flags & RECORD_CRITICAL) != 0 && record_kind_level(header->kind) == UINT32_MAX) ||
               (!rq_uuid_is_zero(id) && !rq_uuid_equal(id, &header->database_id));
}

static rq_err route(router *r, rq_bytes record) {
        record_header header;
        database_record inner = {0};
        rq_bytes body = {0};
        rq_err e = record_header_decode(record.data, &header);
        const bool forgets = e >= 0 && catalog_record_forgets(&r->catalog, &header, record.data + RECORD_HEADER_BYTES);
        if (e >= 0 && (forgets || record_is_marker(&header))) /* the default database checks the other bodies */
                e = record_decode(record, &header, &body);
        if (e < 0)
                return e;
        const rq_err decoded = header.kind == RECORD_DATABASE ? database_record_decode(body, &inner) : RQ_OK;
        if (is_unknown(r, &header) || decoded == RQ_EVERSION) { /* the default database stops at it, and says so */
                r->halted = true;
                return registry_queue_default(r->registry, record);
        }
        e = durable_catalog_note_term(r->durable, header.index, header.term);
        bool has_expired = false;
        if (e >= 0)
                e = catalog_advance(&r->catalog, &header, &has_expired);
        if (e >= 0 && (has_expired || header.kind == RECORD_CATALOG))
                e = durable_catalog_note_change(r->durable, &header,
                                                header.kind == RECORD_CATALOG ? body : (rq_bytes) {0});
        if (e < 0)
                return e;
        r->last = stamped(r, &header);
        move_to(r, header.index, header.term);
        if (header.kind == RECORD_CATALOG)
                return route_change(r, &header, body);
        header = r->last;
        if (forgets && catalog_record_forgets(&r->catalog, &header, body.data)) /* its token may just have gone */
                e = route_forgetting(r, &header);
        if (header.kind != RECORD_DATABASE)
                return e < 0 ? e : route_main(r, record, &header);
        /* A malformed record is so on every node, and does nothing. */
        return decoded >= 0 ? route_inner(r, &header, &inner) : registry_queue_marker(r->registry, &header, 0, false);
}

static void flush(router *r) {
        rq_buf_done(&r->marked);
        registry_flush(r->registry, &r->disk_uuid);
        if (r->results.count > 0)
                r->events.on_output(r->events.arg, NULL, &r->results);
        apply_output_done(&r->results);
}

static rq_err route_all(router *r, rq_bytes records, const rq_uuid *disk_uuid) {
        rq_err e = r->durable == NULL ? begin_catalog(r) : RQ_OK;
        if (e < 0)
                return e;
        save_by_volume(r, records.size);
        r->disk_uuid = *disk_uuid;
        for (size_t at = 0, size; e >= 0 && !r->halted && at < records.size; at += size) {
                size = record_peek_bytes(records.data + at);
                if (record_peek_index(records.data + at) > r->catalog.index)
                        e = route(r, rq_bytes_of(records.data + at, size));
        }
        if (e >= 0 || e == RQ_ECORRUPT) {
                flush(r);
                if (r->last.index != 0)
                        note_clock(r, r->last.clock_us);
                return e;
        }
        r->halted = true;
        r->catalog.index = lower(r->catalog.index, router_durable_catalog(r)->index); /* nothing counts as applied */
        return rq_log_error(e, "Cannot give entries to their databases: restarting");
}

rq_err router_take(router *r, rq_bytes records, const rq_uuid *disk_uuid) {
        const uint8_t *last = r->durable == NULL ? last_if_plain(records) : NULL;
        if (last == NULL)
                return route_all(r, records, disk_uuid);
        const rq_err e = registry_submit_default(r->registry, records, record_peek_index(last), disk_uuid);
        if (e < 0)
                return RQ_EAGAIN;
        move_to(r, record_peek_index(last), record_peek_term(last));
        note_clock(r, record_peek_clock_us(last));
        return RQ_OK;
}

/* Consensus answers for all entries up to FETCH whose results it doesn't know. An active router ignores the records
 * that it has. Otherwise everything that was taken must be applied first, or dropped if it cannot be. */
bool router_may_fetch(router *r) {
        const database *d = r->main;
        apply_status status;
        if (r->durable != NULL)
                return true;
        apply_thread_status(d->writer, &status);
        if (status.queued_records > 0 && status.condition == APPLY_STUCK)
                apply_thread_drop(d->writer);
        if (registry_running(r->registry, DEFAULT_DATABASE) == NULL ||
            registry_queued_bytes(r->registry, DEFAULT_DATABASE) > 0 || applier_lo(d->applier) != d->state.index)
                return false;
        move_to(r, d->state.index, d->state.term);
        return true;
}

/* --- life ------------------------------------------------------------------------------------- */

static rq_err refuse(const router *r, rq_err e, const char *what) {
        return rq_log_error_event(e, RQ_MSG_STORE_MISMATCH,
                                  "Cannot use %s/" CATALOG_FILE_NAME ": %s. Move the store's directory away, so that "
                                  "another node fills it, or restore a backup", r->main->options.folder_path, what);
}

rq_err router_open(router *r) {
        const int folder_fd = r->main->options.folder_fd;
        const store_state *main = &r->main->state;
        const rq_err e = catalog_file_read(r->io, folder_fd, &r->catalog);
        if (e == RQ_ENOENT && database_directories_exist(folder_fd))
                return refuse(r, RQ_ECORRUPT, "it is missing, but there are named databases");
        if (e < 0 && e != RQ_ENOENT)
                return refuse(r, e, "it cannot be read");
        note_clock(r, e < 0 || main->index <= r->catalog.index ? main->clock_us : 0);
        if (e >= 0 && main->index >= r->catalog.index) {
                const rq_err activated = activate(r);
                return activated < 0 ? rq_log_error(activated, "Cannot open the named databases") : RQ_OK;
        }
        if (r->catalog.count > 0 || r->catalog.access != NULL || r->catalog.default_switches != 0)
                return refuse(r, RQ_ECORRUPT, "the default database is older than it");
        /* The default database hasn't reached the first floor. The router becomes active again when it does. */
        catalog_done(&r->catalog);
        move_to(r, main->index, main->term);
        return RQ_OK;
}

void router_close(router *r, bool saves) {
        const uint64_t index = saves && r->durable != NULL && r->main->writer != NULL ? possible_floor(r) : 0;
        if (index > 0 && index > router_durable_catalog(r)->index) {
                const rq_err e = durable_catalog_save_last(r->durable, index, &r->catalog);
                if (e < 0)
                        rq_log_warning("Cannot write the catalog at the end: %s; the log has what is missing",
                                       rq_err_text(e));
        }
        r->durable = durable_catalog_free(r->durable);
        registry_close(r->registry);
        catalog_done(&r->catalog);
        rq_buf_done(&r->marked);
        apply_output_done(&r->results);
        r->last = (record_header) {0};
        r->halted = false;
        r->wanted_floor = 0;
}

rq_err router_new(const registry_options *options, router **ret_router) {
        const files_io *io = options->database.files.io;
        router *r = calloc(1, sizeof *r);
        if (r == NULL)
                return RQ_ENOMEM;
        *r = (router) {
                .events = options->events, .loop = options->loop,
                .io = io != NULL ? io : &files_io_kernel, .save_log = { .interval_ms = 60000, .burst = 1 },
                .journal = options->is_offline ? NULL : access_journal_new(options->loop),
        };
        if ((r->journal == NULL && !options->is_offline) || registry_new(options, &r->catalog, &r->registry) < 0) {
                (void) access_journal_free(r->journal);
                free(r);
                return RQ_ENOMEM;
        }
        r->main = registry_default(r->registry);
        *ret_router = r;
        return RQ_OK;
}

router *router_free(router *r) {
        if (r == NULL)
                return NULL;
        router_close(r, true);
        (void) registry_free(r->registry);
        (void) access_journal_free(r->journal);
        free(r);
        return NULL;
}
