#include "point_in_time/moment.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "chain/base_catalog.h"
#include "chain/extension_list.h"
#include "full/restored_access.h"
#include "image_stream.h"
#include "node/folder_maker.h"
#include "objects/sealed.h"
#include "record.h"
#include "restored_extensions.h"

/* The results of the attempts with later base copies. */
typedef struct attempts {
        chain_name unusable; /* this copy and later ones are skipped; no time: none */
        uint64_t ceiling;    /* of the last copy whose databases don't agree at the target; 0: none */
        rq_buf damage;       /* describes the newest copy with a damaged database */
        uint64_t index;      /* the entry that the restore of that copy has reached */
        bool skips_check;
} attempts;

static void attempts_done(attempts *a) { rq_buf_done(&a->damage); }

typedef struct restoring {
        object_store *store;
        const char *key, *key_file;
        char key_part[CHAIN_ID_BYTES]; /* of the chains that this key reads, or "" */
        bool has_others;         /* there are copies that it doesn't */
        const moment_target *target;
        rq_buf *problem;
        folder_maker maker;
        told told;               /* who writes now */
        const chain_name *unusable; /* this copy and later ones are passed over; NULL: none */
        bool met_unusable;
        uint8_t tail[IMAGE_CEILING_BYTES]; /* the last bytes of the base copy */
        bool has_base;
        bool needs_earlier;      /* this base copy is unusable, but an earlier one may do */
        chain_name base;
        chain_name first;        /* the oldest copy, or for MOMENT_INDEX that of the lowest index; no time: none */
        uint64_t next_base;      /* where the first one beyond the time stands, of the same cluster; 0: there is none */
        base_facts facts;
        rq_buf header;           /* of the base copy, until it is whole */
        base_catalog copied;
        database_catalog catalog; /* as of the last entry */
        access_report access;    /* only with newest_access */
        uint64_t index, term, clock_us; /* the last entry that was written */
        bool passed_later;       /* as in moment_found */
        bool reached;            /* the next one is beyond the moment */
} restoring;

static void restoring_done(restoring *x) {
        told_done(&x->told);
        folder_maker_done(&x->maker);
        rq_buf_done(&x->header);
        base_catalog_done(&x->copied);
        catalog_done(&x->catalog);
}

static chain_source source_of(const restoring *x) { return (chain_source) { x->store, x->key, x->key_file }; }

/* --- the base copy ----------------------------------------------------------------- */

/* They come in log order. */
static void consider_base(restoring *x, const chain_name *name) {
        const moment_target *t = x->target;
        if (t->cluster != NULL && !chain_id_is_of(name->chain, t->cluster))
                return;
        if (strcmp(chain_id_key_part(name->chain), x->key_part) != 0) {
                x->has_others = true;
                return;
        }
        if (x->unusable != NULL && strcmp(name->chain, x->unusable->chain) != 0)
                return; /* another cluster's copy is no substitute */
        if (x->first.time[0] == '\0' ||
            (t->kind == MOMENT_INDEX ? name->last < x->first.last : strcmp(name->time, x->first.time) < 0))
                x->first = *name;
        x->met_unusable |= x->unusable != NULL && (name->last > x->unusable->last ||
                                                   (name->last == x->unusable->last &&
                                                    strcmp(name->time, x->unusable->time) == 0));
        if (t->kind == MOMENT_INDEX && name->last > t->index)
                return;
        if (x->met_unusable || moment_is_beyond(t, name->last, chain_time_us(name->time))) {
                if (x->has_base && x->next_base == 0 && strcmp(name->chain, x->base.chain) == 0)
                        x->next_base = name->last;
                return;
        }
        x->base = *name;
        x->has_base = true;
        x->next_base = 0;
}

/* "; the first moment that it has is entry 12, of 2026-12-21T16:05:02.123456Z", or nothing. */
static void say_first(const restoring *x, char *text, size_t size) {
        const char *t = x->first.time; /* "20261221T160502.123456" */
        text[0] = '\0';
        if (t[0] != '\0')
                (void) snprintf(text, size,
                                "; the earliest restore point is entry %" PRIu64 ", at %.4s-%.2s-%.2sT%.2s:%.2s:%sZ",
                                x->first.last, t, t + 4, t + 6, t + 9, t + 11, t + 13);
}

static rq_err find_base(restoring *x) {
        RQ_CLEANUP(rq_buf_done) rq_buf prefix = {0}, names = {0};
        const chain_source source = source_of(x);
        size_t count;
        rq_err r = chain_id_key_part_of_file(x->key_file, x->key_part, x->problem);
        if (r >= 0)
                r = chain_base_prefix(x->key, &prefix);
        if (r >= 0)
                r = chain_list_bases(&source, &names, x->problem);
        const chain_name *bases = chain_names_of(&names, &count);
        for (size_t i = 0; r >= 0 && i < count; i++)
                consider_base(x, &bases[i]);
        if (r < 0 || x->has_base)
                return r;
        if (x->unusable != NULL)
                return RQ_ENOENT;
        const char *others = !x->has_others       ? ""
                             : x->key_file == NULL ? "; there is an encrypted one: set \"encryption_key_file\""
                                                   : "; there is one without encryption, or with another key: "
                                                     "change \"encryption_key_file\" to read it, or remove it";
        char first[160];
        say_first(x, first, sizeof first);
        (void) rq_buf_printf(x->problem, x->target->kind == MOMENT_LATEST
                                                 ? "there is no continuous backup at %s%s%s"
                                                 : "no continuous backup at %s reaches back to that point in time%s%s",
                             (const char *) prefix.data, first, others);
        return RQ_ENOENT;
}

static rq_err on_base_piece(void *arg, rq_bytes piece) {
        restoring *x = arg;
        const rq_err picked = base_catalog_put(&x->copied, piece);
        if (picked < 0)
                return picked;
        if (x->header.size < BASE_HEADER_BYTES) {
                const size_t missing = BASE_HEADER_BYTES - x->header.size;
                const size_t size = piece.size < missing ? piece.size : missing;
                rq_err r = rq_buf_append(&x->header, piece.data, size);
                piece = rq_bytes_of(piece.data + size, piece.size - size);
                if (r >= 0 && x->header.size == BASE_HEADER_BYTES)
                        r = base_file_decode(x->header.data, &x->facts);
                if (r < 0)
                        return r;
        }
        const size_t fresh = piece.size < sizeof x->tail ? piece.size : sizeof x->tail, kept = sizeof x->tail - fresh;
        memmove(x->tail, x->tail + fresh, kept);
        if (fresh > 0)
                memcpy(x->tail + kept, piece.data + piece.size - fresh, fresh);
        return told_write(&x->told, piece);
}

static rq_err write_base(restoring *x) {
        RQ_CLEANUP(rq_buf_done) rq_buf key = {0}, cause = {0};
        object_meta meta;
        rq_err r = chain_base_key(x->key, &x->base, &key);
        if (r >= 0)
                r = told_begin(&x->maker, "rq-store", "store", &x->told, x->problem);
        if (r >= 0)
                r = sealed_get(x->store, x->key_file, (const char *) key.data, &meta, on_base_piece, x, &cause,
                               x->problem);
        const rq_err ended = told_end(&x->told);
        if (r >= 0 && x->header.size < BASE_HEADER_BYTES)
                r = RQ_ECORRUPT;
        if (r >= 0)
                r = ended;
        if (r >= 0 && (x->facts.index != x->base.last || x->facts.term != x->base.term))
                r = RQ_ECORRUPT;
        if (r >= 0)
                r = base_catalog_get(&x->copied, &x->catalog);
        if (r < 0 && x->problem->size == 0)
                (void) rq_buf_printf(x->problem, "cannot use the base backup %s: %s", (const char *) key.data,
                                     cause.size > 0     ? (const char *) cause.data
                                     : r == RQ_EVERSION ? "a newer version of rq wrote it"
                                     : r == RQ_ECORRUPT ? "it is damaged"
                                                        : "see above");
        x->index = x->facts.index;
        x->term = x->facts.term;
        x->clock_us = x->facts.clock_us;
        return r;
}

/* --- the log behind it --------------------------------------------------------------- */

moment_target moment_in_log(const moment_target *t, const chain_name *segments, size_t count) {
        moment_target in_log = *t;
        char time[CHAIN_TIME_BYTES];
        (void) chain_time(t->time_us, time);
        while (count > 0 && strcmp(segments[count - 1].time, time) > 0)
                count--;
        in_log.passed_index = count > 0 ? segments[count - 1].first : 0;
        return in_log;
}

static bool is_there(const restoring *x) {
        return x->reached || (x->target->kind == MOMENT_INDEX && x->index == x->target->index);
}

static rq_err write_records(restoring *x, const moment_target *target, rq_bytes records) {
        size_t at = 0;
        for (; at < records.size; at += record_peek_bytes(records.data + at)) {
                const uint8_t *record = records.data + at;
                x->reached = moment_is_beyond(target, record_peek_index(record), record_peek_clock_us(record));
                if (x->reached)
                        break;
                x->index = record_peek_index(record);
                x->term = record_peek_term(record);
                x->clock_us = record_peek_clock_us(record);
                x->passed_later |= target->kind == MOMENT_TIME && x->clock_us > target->time_us;
        }
        records.size = at;
        const rq_err r = newest_access_follow(&x->catalog, records);
        return r < 0 ? r : told_write(&x->told, records);
}

static rq_err write_segment(restoring *x, const moment_target *target, const chain_name *name) {
        RQ_CLEANUP(rq_buf_done) rq_buf key = {0}, records = {0}, cause = {0};
        const chain_source source = source_of(x);
        const chain_position at = { x->facts.database_id, x->index, x->term };
        const rq_err r = chain_read_segment(&source, name, &at, &records, &cause, x->problem);
        if (r < 0 && cause.size > 0 && chain_segment_key(x->key, name, &key) >= 0)
                (void) rq_buf_printf(x->problem,
                                     "cannot use %s: %s. To restore the state before it, pass --to-index %" PRIu64,
                                     (const char *) key.data, (const char *) cause.data, x->index);
        return r < 0 ? r : write_records(x, target, rq_buf_bytes(&records));
}

/* *last_index is raised if an entry is written. */
static rq_err write_newest_access(restoring *x, uint64_t *last_index) {
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        const chain_source source = source_of(x);
        uint8_t head[RECORD_HEADER_BYTES];
        record_header header = {
                .kind = RECORD_CATALOG, .flags = RECORD_CRITICAL, .feature_level = ACCESS_LEVEL,
                .index = x->index + 1, .term = x->term, .clock_us = x->clock_us + 1,
                .database_id = x->facts.database_id,
        };
        x->target->notices->size = 0; /* of an attempt with another base copy */
        rq_err r = newest_access_find(&source, &x->base, &x->facts.database_id, &x->catalog, &body, &x->access,
                                      x->target->notices, x->problem);
        if (r < 0 || body.size == 0)
                return r;
        if (x->target->jumps) { /* or this entry would take the index of a lost write */
                const rq_uuid random = rq_uuid_random();
                header.skipped = index_jump_skipped(x->index, rq_clock_wall_us(), rq_get_u64(random.bytes));
                header.index += header.skipped;
        }
        record_header_encode(head, &header, rq_buf_bytes(&body));
        *last_index = header.index;
        r = told_write(&x->told, rq_bytes_of(head, sizeof head));
        return r < 0 ? r : told_write(&x->told, rq_buf_bytes(&body));
}

static bool is_below_ceiling(const restoring *x) { return x->facts.is_set && x->index < rq_get_u64(x->tail); }

static rq_err tell_gap(const restoring *x, uint64_t next) {
        (void) rq_buf_printf(x->problem, "the backup has a gap: entries %" PRIu64 " to %" PRIu64 " are missing. To "
                             "restore the state before it, pass --to-index %" PRIu64,
                             x->index + 1, next - 1, x->index);
        return RQ_ECORRUPT;
}

static rq_err write_log(restoring *x) {
        RQ_CLEANUP(rq_buf_done) rq_buf names = {0};
        const chain_source source = source_of(x);
        uint8_t head[40], end[12] = {0};
        size_t count;
        rq_err r = chain_list_segments(&source, x->base.chain, x->base.last, &names, x->problem);
        const chain_name *segments = chain_names_of(&names, &count);
        const moment_target target = moment_in_log(x->target, segments, count);
        if (r >= 0)
                r = told_begin(&x->maker, "rq-consensus", "consensus", &x->told, x->problem);
        memcpy(head, x->facts.database_id.bytes, RQ_UUID_BYTES);
        rq_put_u64(head + 16, x->index);
        rq_put_u64(head + 24, x->term);
        rq_put_u64(head + 32, x->clock_us);
        if (r >= 0)
                r = told_write(&x->told, rq_bytes_of(head, sizeof head));
        for (size_t i = 0; r >= 0 && i < count && !is_there(x); i++) {
                const chain_name *name = &segments[i];
                if (name->last <= x->index)
                        continue;
                if (name->first > x->index + 1)
                        return tell_gap(x, name->first);
                r = write_segment(x, &target, name);
        }
        if (r >= 0 && !x->reached && x->index < x->next_base)
                return tell_gap(x, x->next_base);
        if (r >= 0 && x->target->kind == MOMENT_INDEX && x->index < x->target->index) {
                (void) rq_buf_printf(x->problem, "the backup ends at entry %" PRIu64 ", before the requested one: pass "
                                     "--latest for its newest state", x->index);
                return RQ_ENOENT;
        }
        uint64_t last_index = x->index;
        if (r >= 0 && x->target->newest_access && !is_below_ceiling(x))
                r = write_newest_access(x, &last_index);
        rq_put_u32(end, last_index > x->index + 1); /* it has jumped */
        rq_put_u64(end + 4, last_index);
        if (r >= 0)
                r = told_write(&x->told, rq_bytes_of(end, sizeof end));
        const rq_err ended = told_end(&x->told);
        return r < 0 && r != RQ_EPIPE ? r : ended;
}

static rq_err write_extensions(restoring *x) {
        RQ_CLEANUP(rq_buf_done) rq_buf content = {0};
        const rq_err r = extension_list_needed(x->store, x->key, x->key_file, x->base.chain, x->base.last, x->index,
                                               &content, x->problem);
        return r < 0 || content.size == 0 ? r
                                          : folder_maker_add(&x->maker, "store", RESTORED_EXTENSIONS_NAME,
                                                             rq_buf_bytes(&content), x->problem);
}

static rq_err check_base(restoring *x, attempts *a) {
        if (x->index < a->index)
                return tell_gap(x, a->index + 1);
        const rq_err r = base_check(x->maker.stage_path, x->base.last, &x->catalog, &x->target->check, x->problem);
        if (r != RQ_ECORRUPT || x->target->check.verifies)
                return r;
        if (a->damage.size == 0 && rq_buf_append_bytes(&a->damage, rq_buf_bytes(x->problem)) < 0)
                return RQ_ENOMEM;
        a->index = x->index;
        x->problem->size = 0;
        x->needs_earlier = true;
        return r;
}

/* The databases of a set were copied one after the other, so only a log that reaches its ceiling makes them agree. */
static rq_err restore_from_base(restoring *x, const char *data_dir, attempts *a) {
        rq_err r = find_base(x);
        if (r >= 0)
                r = folder_maker_open(data_dir, &x->maker, x->problem);
        if (r >= 0)
                r = write_base(x);
        if (r >= 0)
                r = write_log(x);
        if (r >= 0 && is_below_ceiling(x)) {
                a->ceiling = rq_get_u64(x->tail);
                x->needs_earlier = true;
                return RQ_EAGAIN;
        }
        if (r >= 0 && !a->skips_check)
                r = check_base(x, a);
        if (r >= 0)
                r = write_extensions(x);
        if (r >= 0 && x->target->notices != NULL && !x->target->newest_access)
                r = restored_access_omitted(&x->catalog, x->target->check.database, x->target->notices);
        return r < 0 ? r : folder_maker_finish(&x->maker, x->problem);
}

static rq_err tell_too_early(const moment_target *target, uint64_t ceiling, rq_buf *problem) {
        (void) rq_buf_printf(problem, "the oldest base backup has all databases only from entry %" PRIu64 " on, %s",
                             ceiling, target->kind == MOMENT_LATEST ? "and the stored log ends before that"
                                                                    : "so choose a later point in time");
        return target->kind == MOMENT_LATEST ? RQ_ECORRUPT : RQ_ENOENT;
}

static rq_err restore_newest_usable(const chain_source *source, const moment_target *target, const char *data_dir,
                                    attempts *a, moment_found *ret_found, rq_buf *problem) {
        for (;;) {
                RQ_CLEANUP(restoring_done) restoring x = {
                        .store = source->store, .key = source->key, .key_file = source->key_file, .target = target,
                        .problem = problem, .maker = { .data_fd = -1, .stage_fd = -1 }, .told = { .fd = -1 },
                        .unusable = a->unusable.time[0] != '\0' ? &a->unusable : NULL,
                };
                const rq_err r = restore_from_base(&x, data_dir, a);
                if (x.needs_earlier) {
                        a->unusable = x.base;
                        continue;
                }
                if (r == RQ_ENOENT && !x.has_base && a->ceiling != 0)
                        return tell_too_early(target, a->ceiling, problem);
                if (r < 0) /* what has vanished of a backup doesn't mean that there is none */
                        return r == RQ_ENOENT && x.has_base && target->kind == MOMENT_LATEST ? RQ_ECORRUPT : r;
                *ret_found = (moment_found) { .base = x.base, .index = x.index, .clock_us = x.clock_us,
                                              .ends_early = target->kind == MOMENT_TIME && !x.reached,
                                              .passed_later = x.passed_later, .skipped_damage = a->damage.size > 0,
                                              .access = x.access, .names = database_names_of(&x.catalog) };
                return RQ_OK;
        }
}

rq_err moment_restore(object_store *store, const char *key, const char *key_file, const moment_target *target,
                      const char *data_dir, moment_found *ret_found, rq_buf *problem) {
        const chain_source source = { store, key, key_file };
        RQ_CLEANUP(attempts_done) attempts checked = {0}, unchecked = { .skips_check = true };
        const rq_err r = restore_newest_usable(&source, target, data_dir, &checked, ret_found, problem);
        if (checked.damage.size == 0 || (r != RQ_ENOENT && r != RQ_ECORRUPT))
                return r;
        problem->size = 0;
        if (target->accepts_damage)
                return restore_newest_usable(&source, target, data_dir, &unchecked, ret_found, problem);
        (void) rq_buf_printf(problem, "cannot restore %.*s. No earlier base backup can replace it. To save the other "
                                      "databases, pass --all --to FILE instead of a data directory",
                             (int) checked.damage.size, (const char *) checked.damage.data);
        return RQ_ECORRUPT;
}
