/* Decides which damaged database is repaired next, and what happens to it until then. */
#include "repair/repair_parts.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "disk/aside.h"
#include "disk/catalog_file.h"

enum {
        EXPIRIES_PER_TICK   = 32,
        STUCK_PAUSE_US      = 8 * 1000 * 1000,   /* after the third failure */
        QUARANTINE_DELAY_US = 600 * 1000 * 1000, /* from the commit of a repair to the opening that finishes it */
};

/* NULL: the node is the list's head. */
static damaged_database *damaged_at(const repairs *r, rq_list *node) {
        return node != &r->damaged ? RQ_LIST_ENTRY(node, damaged_database, node) : NULL;
}

#define EACH_DAMAGED(r, d)                                                                                             \
        for (damaged_database *(d) = damaged_at(r, (r)->damaged.next); (d) != NULL; (d) = damaged_at(r, (d)->node.next))

void repairs_send(const repairs *r, uint64_t peer, const Rq__RepairMessage *message) {
        RQ_CLEANUP(rq_freep) uint8_t *packed = malloc(rq__repair_message__get_packed_size(message));
        if (packed != NULL)
                r->options.send(r->options.arg, peer, rq_bytes_of(packed, rq__repair_message__pack(message, packed)));
}

static void directory_path(uint64_t number, char ret_path[static 2 * DATABASE_DIRECTORY_BYTES]) {
        (void) snprintf(ret_path, (size_t) 2 * DATABASE_DIRECTORY_BYTES,
                        number == DEFAULT_DATABASE ? "." : DATABASES_DIRECTORY "/%" PRIu64, number);
}

rq_err repairs_open_directory(const repairs *r, uint64_t number, bool makes, int *ret_fd) {
        char path[2 * DATABASE_DIRECTORY_BYTES];
        if (makes && number != DEFAULT_DATABASE) {
                database_directory_name(number, "", path);
                return directory_make(&files_io_kernel, registry_directory_fd(r->registry), path, ret_fd);
        }
        directory_path(number, path);
        *ret_fd = openat(r->folder_fd, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        return *ret_fd < 0 ? files_io_error(errno) : RQ_OK;
}

size_t repairs_damaged_count(const repairs *r) { return r->damaged_by_number.count; }
bool repairs_want_snapshot(const repairs *r) { return r->wants_snapshot; }
bool repairs_are_stuck(const repairs *r) { return r->is_stuck; }

const char *repairs_damage_of(const repairs *r, uint64_t number) {
        const repair_note *note = note_of(r, number);
        return note != NULL && note->is_damaged ? note->detail : NULL;
}

void repairs_visit_damaged(const repairs *r, void (*visit)(void *arg, uint64_t number), void *arg) {
        EACH_DAMAGED(r, d)
                visit(arg, d->number);
}

/* --- until a database is repaired ------------------------------------------------------------- */

/* SQL can break an index on all nodes alike. That is no reason for a snapshot, unless another copy passes. */
bool repairs_need_snapshot(const repairs *r, const damaged_database *d) {
        return !r->options.replaces_one(r->options.arg) && (r->peers == NULL || r->peers->members > 0) &&
               (d->has_source || note_of(r, d->number)->cause > DAMAGE_STRUCTURE);
}

static void survey(repairs *r) {
        bool wants_snapshot = false, is_any_stuck = false, has_changed = false;
        EACH_DAMAGED(r, d) {
                const catalog_entry *entry = registry_entry(r->registry, d->number);
                if (entry == NULL)
                        continue;
                const registry_progress at = registry_progress_of(r->registry, entry);
                const bool is_unwritable = at.is_stuck || at.is_stalled || registry_is_halted(r->registry, d->number) ||
                                           registry_refuses(r->registry, d->number);
                has_changed |= RQ_TAKE(d->is_unwritable, is_unwritable) != is_unwritable;
                wants_snapshot |= repairs_need_snapshot(r, d);
                is_any_stuck |= d->is_out || (d->has_source && d->pause_us >= STUCK_PAUSE_US);
                /* Its queue would stop the stream for all databases. */
                if (at.is_stuck && router_is_active(r->options.router) &&
                    registry_queued_bytes(r->registry, d->number) > REGISTRY_BLOCKED_BYTES_MAX)
                        (void) registry_halt(r->registry, d->number);
        }
        has_changed |= RQ_TAKE(r->wants_snapshot, wants_snapshot) != wants_snapshot;
        has_changed |= RQ_TAKE(r->is_stuck, is_any_stuck) != is_any_stuck;
        if (has_changed)
                r->options.on_change(r->options.arg);
}

static void begin_next_attempt(repairs *r) {
        const uint64_t now_us = rq_clock_mono_us();
        if (r->attempt.stage != ATTEMPT_NONE || r->peers == NULL || r->options.objection(r->options.arg) != NULL)
                return;
        EACH_DAMAGED(r, d) {
                if (d->due_us > now_us || registry_entry(r->registry, d->number) == NULL)
                        continue;
                rq_list_remove(&d->node);
                rq_list_append(&r->damaged, &d->node);
                attempt_begin(r, d);
                return;
        }
}

static void advance(void *arg) {
        repairs *r = arg;
        if (r->is_cancelled)
                return;
        donations_advance(r);
        attempt_advance(r);
        survey(r);
        begin_next_attempt(r);
}

/* A damaged database may have missed an erasure, so files that were quarantined after that are deleted too. */
static void expire_quarantines(repairs *r, uint64_t forgotten_us, uint64_t cutoff_us) {
        const size_t count = repair_notes_count(&r->notes);
        for (size_t i = 0; i < count && i < EXPIRIES_PER_TICK; i++) {
                const repair_note *note = &repair_notes_of(&r->notes)[r->expiry_position++ % count];
                const uint64_t moved_by_us = note->repaired_us + QUARANTINE_DELAY_US;
                const bool has_missed = forgotten_us >= note->found_us && forgotten_us < moved_by_us;
                char path[2 * DATABASE_DIRECTORY_BYTES];
                RQ_CLEANUP(rq_closep) int fd = -1;
                directory_path(note->database, path);
                if (!note->is_damaged && repairs_open_directory(r, note->database, false, &fd) >= 0)
                        aside_forget(fd, path, has_missed ? moved_by_us : forgotten_us, cutoff_us);
        }
}

void repairs_tick(repairs *r, uint64_t forgotten_us, uint64_t cutoff_us) {
        if (r->is_cancelled)
                return;
        notes_forget_purged(r);
        attempt_tick(r);
        advance(r);
        if (r->has_unsaved_notes)
                (void) notes_save(r);
        if (r->options.objection(r->options.arg) == NULL)
                expire_quarantines(r, forgotten_us, cutoff_us);
}

/* --- from other members ----------------------------------------------------------------------- */

void repairs_set_peers(repairs *r, Rq__RelayPeers *take_peers) {
        const size_t before = r->peers != NULL ? r->peers->n_peers : 0;
        rq__relay_peers__free_unpacked(RQ_TAKE(r->peers, take_peers), NULL);
        if (take_peers == NULL || take_peers->n_peers <= before)
                return;
        EACH_DAMAGED(r, d)
                d->due_us = d->pause_us = 0;
        rq_wake_signal(&r->wake);
}

void repairs_on_message(repairs *r, uint64_t peer, rq_bytes payload) {
        Rq__RepairMessage *m = rq__repair_message__unpack(NULL, payload.size, payload.data);
        if (m != NULL && peer != 0 && !r->is_cancelled) {
                if (m->kind >= RQ__REPAIR_MESSAGE__KIND__CHECK && m->kind <= RQ__REPAIR_MESSAGE__KIND__CLOSE)
                        donations_on_message(r, peer, m);
                else if (peer == r->attempt.peer && m->session == r->attempt.session)
                        attempt_on_message(r, m);
        }
        rq__repair_message__free_unpacked(m, NULL);
}

/* --- life ------------------------------------------------------------------------------------- */

void repairs_cancel(repairs *r) {
        r->is_cancelled = true;
        attempt_cancel(r);
        donations_cancel(r);
}

rq_err repairs_new(const repairs_options *options, repairs **ret_repairs) {
        repairs *r = calloc(1, sizeof *r);
        if (r == NULL)
                return RQ_ENOMEM;
        r->options = *options;
        r->registry = router_registry(options->router);
        r->folder_fd = registry_default(r->registry)->options.folder_fd;
        r->wake.fd = -1;
        r->inspectors = (inspectors) { .router = options->router, .wake = &r->wake };
        rq_list_init(&r->damaged);
        rq_err e = rq_wake_init(&r->wake, options->loop, advance, r);
        if (e >= 0)
                e = rq_timer_init(&r->poll, options->loop, advance, r);
        if (e >= 0)
                e = notes_load(r);
        if (e < 0) {
                (void) repairs_free(r);
                return e;
        }
        *ret_repairs = r;
        return RQ_OK;
}

repairs *repairs_free(repairs *r) {
        if (r == NULL)
                return NULL;
        repairs_cancel(r);
        notes_done(r);
        (void) thread_pool_free(r->inspectors.pool);
        rq__relay_peers__free_unpacked(r->peers, NULL);
        rq_timer_done(&r->poll);
        rq_wake_done(&r->wake);
        free(r);
        return NULL;
}
