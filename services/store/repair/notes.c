/* Which databases are damaged, and which were repaired: in memory, in the file *repairs*, and in the log. */
#include "repair/repair_parts.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "disk/repaired_files.h"
#include "log/log.h"
#include "log/log_fields.h"

static size_t position_of(const repairs *r, uint64_t number) {
        size_t low = 0, high = repair_notes_count(&r->notes);
        while (low < high) {
                const size_t middle = low + (high - low) / 2;
                if (repair_notes_of(&r->notes)[middle].database < number)
                        low = middle + 1;
                else
                        high = middle;
        }
        return low;
}

repair_note *note_of(const repairs *r, uint64_t number) {
        const size_t at = position_of(r, number);
        repair_note *notes = repair_notes_of(&r->notes);
        return at < repair_notes_count(&r->notes) && notes[at].database == number ? &notes[at] : NULL;
}

/* NULL: out of memory. */
static repair_note *note_for(repairs *r, uint64_t number) {
        if (note_of(r, number) != NULL || rq_buf_reserve(&r->notes, sizeof(repair_note)) < 0)
                return note_of(r, number);
        const size_t at = position_of(r, number);
        repair_note *note = repair_notes_of(&r->notes) + at;
        memmove(note + 1, note, r->notes.size - at * sizeof *note);
        r->notes.size += sizeof *note;
        *note = (repair_note) { .database = number, .cause = DAMAGE_FILES };
        return note;
}

const char *note_name(const repairs *r, uint64_t number) {
        const catalog_entry *entry = registry_entry(r->registry, number);
        return entry != NULL ? entry->name : "";
}

rq_err notes_save(repairs *r) {
        static rq_log_limit limit = { .interval_ms = 60000, .burst = 1 };
        uint32_t suppressed;
        const rq_err e = repairs_file_write(&files_io_kernel, r->folder_fd, &r->notes);
        r->has_unsaved_notes = e < 0;
        if (e < 0 && rq_log_allowed(&limit, &suppressed))
                (void) rq_log_error(e, "Cannot write %s/" REPAIRS_FILE_NAME "; trying again until it works",
                                    registry_default(r->registry)->options.folder_path);
        return e;
}

/* NULL: out of memory. */
static damaged_database *damaged_for(repairs *r, uint64_t number) {
        damaged_database *d = rq_table_get(&r->damaged_by_number, number);
        if (d != NULL || (d = calloc(1, sizeof *d)) == NULL)
                return d;
        if (rq_table_put(&r->damaged_by_number, number, d) < 0) {
                free(d);
                return NULL;
        }
        d->number = number;
        rq_list_append(&r->damaged, &d->node);
        return d;
}

static void damaged_free(repairs *r, damaged_database *d) {
        (void) registry_refuse(r->registry, d->number, false);
        (void) rq_table_remove(&r->damaged_by_number, d->number);
        rq_list_remove(&d->node);
        free(d);
}

static void log_about(const repairs *r, const repair_note *note, int priority, const char *event, const char *what,
                      const char *sequel) {
        char id[48];
        const char *fields[] = { event, rq_log_field_u64(id, sizeof id, RQ_FIELD_DATABASE_ID, note->database), NULL };
        rq_log_write(priority, fields, "The database \"%s\" %s: %s. %s", note_name(r, note->database), what,
                     note->detail, sequel);
}

static void log_found(const repairs *r, const repair_note *note) {
        if (note->cause == DAMAGE_DIVERGED)
                log_about(r, note, LOG_ERR, RQ_MSG_DIVERGED, "has diverged on this node",
                          "This node refuses its requests until another node has sent its copy");
        else if (note->cause == DAMAGE_FILES)
                log_about(r, note, LOG_ERR, RQ_MSG_DATABASE_DAMAGED, "is damaged on this node",
                          "This node refuses its requests until it is repaired. The log grows meanwhile");
        else
                log_about(r, note, LOG_ERR, RQ_MSG_DATABASE_DAMAGED, "is damaged on this node",
                          "Check the disk. If another node has a good copy, this one will fetch it");
}

static bool may_be_wrong(const repair_note *note) {
        return note != NULL && (note->is_suspected || (note->is_damaged && note->cause == DAMAGE_DIVERGED));
}

/* Forks may have copied this database's wrong rows, also through a fork that is purged by now. Consensus compares them.
 * Without memory, that is left to the background comparison. */
static void suspect_forks(repairs *r, uint64_t number) {
        const database_catalog *c = router_catalog(r->options.router);
        for (size_t i = 0; i < c->count; i++) {
                const catalog_entry *fork = &c->entries[i];
                if (!fork->is_fork || fork->source < number ||
                    (registry_entry(r->registry, fork->source) != NULL && !may_be_wrong(note_of(r, fork->source))))
                        continue;
                repair_note *note = note_for(r, fork->number);
                if (note != NULL)
                        note->is_suspected = true;
        }
}

/* Without memory nothing is noted, and the damage is found again later. */
void repairs_note_damage(repairs *r, uint64_t number, damage_kind kind, const char *detail) {
        repair_note *note = note_for(r, number);
        damaged_database *d = note != NULL ? damaged_for(r, number) : NULL;
        if (d == NULL || (note->is_damaged && note->cause >= kind) ||
            registry_refuse(r->registry, number, kind == DAMAGE_DIVERGED) < 0)
                return;
        if (!RQ_TAKE(note->is_damaged, true)) {
                note->found_count++;
                note->found_us = rq_clock_wall_us();
        }
        note->cause = kind;
        (void) snprintf(note->detail, sizeof note->detail, "%s", detail);
        d->due_us = d->pause_us = 0;
        log_found(r, note);
        if (kind == DAMAGE_DIVERGED)
                suspect_forks(r, number);
        (void) notes_save(r);
        rq_wake_signal(&r->wake);
}

static void count_repair(repair_note *note) {
        note->repair_count++;
        note->repaired_us = rq_clock_wall_us();
}

void notes_close(repairs *r, damaged_database *d, bool was_repaired) {
        char sequel[REPAIR_NODE_BYTES + 128] = "A snapshot has replaced all databases";
        repair_note *note = note_of(r, d->number);
        note->is_damaged = false;
        if (note->source_node[0] != '\0')
                (void) snprintf(sequel, sizeof sequel, "Node \"%s\" has sent its copy (%" PRIu64 " bytes). Its history "
                                "on this node begins again", note->source_node, note->received_bytes);
        if (was_repaired) {
                count_repair(note);
                log_about(r, note, LOG_WARNING, RQ_MSG_DATABASE_REPAIRED, "was repaired on this node. Its damage",
                          sequel);
        } else {
                log_about(r, note, LOG_NOTICE, RQ_MSG_DATABASE_REPAIRED, "is no longer damaged. Its damage",
                          "It passes all checks now");
        }
        damaged_free(r, d);
        r->has_unsaved_notes = true;
        rq_wake_signal(&r->wake);
}

static void confirm(repair_note *note) {
        note->copy_source = note->copy_index = 0;
        note->is_suspected = false;
}

void repairs_note_snapshot(repairs *r) {
        r->is_cancelled = false;
        for (size_t i = 0; i < repair_notes_count(&r->notes); i++) {
                repair_note *note = &repair_notes_of(&r->notes)[i];
                damaged_database *d = rq_table_get(&r->damaged_by_number, note->database);
                confirm(note);
                if (d == NULL)
                        continue;
                note->source_node[0] = '\0';
                note->received_bytes = 0;
                notes_close(r, d, true);
        }
        r->wants_snapshot = r->is_stuck = false;
        if (r->notes.size > 0)
                (void) notes_save(r);
}

void repairs_confirm(repairs *r, const Rq__RepairedCopy *copy) {
        repair_note *note = note_of(r, copy->database);
        if (note == NULL || note->copy_source != copy->source || note->copy_index != copy->index)
                return;
        confirm(note);
        r->has_unsaved_notes = true;
        r->options.on_change(r->options.arg);
}

void notes_forget_purged(repairs *r) {
        const uint64_t routed = router_catalog(r->options.router)->index;
        repair_note *notes = repair_notes_of(&r->notes);
        size_t kept = 0;
        uint64_t first_wrong = UINT64_MAX;
        for (size_t i = 0; i < repair_notes_count(&r->notes); i++) {
                const uint64_t number = notes[i].database;
                damaged_database *d = rq_table_get(&r->damaged_by_number, number);
                if (number > routed || registry_entry(r->registry, number) != NULL) {
                        notes[kept++] = notes[i];
                        continue;
                }
                if (may_be_wrong(&notes[i]) && number < first_wrong)
                        first_wrong = number;
                if (d != NULL && r->attempt.database == d)
                        attempt_cancel(r);
                if (d != NULL)
                        damaged_free(r, d);
        }
        if (kept == repair_notes_count(&r->notes))
                return;
        r->notes.size = kept * sizeof *notes;
        suspect_forks(r, first_wrong); /* those that were made after the suspicion arose */
        r->has_unsaved_notes = true;
        r->options.on_change(r->options.arg);
}

/* The last run may have ended between the commit of a repair and its note. */
static rq_err restore(repairs *r, repair_note *note) {
        RQ_CLEANUP(rq_closep) int fd = -1;
        if (repairs_open_directory(r, note->database, false, &fd) >= 0)
                repaired_files_discard(fd);
        if (fd >= 0 && note->copy_index != 0 && repaired_files_are_committed(fd)) {
                note->is_damaged = false;
                count_repair(note);
                r->has_unsaved_notes = true;
                return RQ_OK;
        }
        return damaged_for(r, note->database) == NULL
                       ? RQ_ENOMEM
                       : registry_refuse(r->registry, note->database, note->cause == DAMAGE_DIVERGED);
}

rq_err notes_load(repairs *r) {
        rq_err e = repairs_file_read(&files_io_kernel, r->folder_fd, &r->notes);
        if (e == RQ_ENOMEM)
                return e;
        if (e < 0 && e != RQ_ENOENT)
                rq_log_warning("Cannot read %s/" REPAIRS_FILE_NAME ": %s. Run rqctl consistency to find any damage "
                               "again", registry_default(r->registry)->options.folder_path, rq_err_text(e));
        e = RQ_OK;
        for (size_t i = 0; i < repair_notes_count(&r->notes) && e >= 0; i++)
                if (repair_notes_of(&r->notes)[i].is_damaged)
                        e = restore(r, &repair_notes_of(&r->notes)[i]);
        if (r->has_unsaved_notes)
                (void) notes_save(r);
        return e;
}

void notes_done(repairs *r) {
        if (r->has_unsaved_notes)
                (void) notes_save(r);
        while (!rq_list_empty(&r->damaged))
                damaged_free(r, RQ_LIST_ENTRY(r->damaged.next, damaged_database, node));
        rq_table_done(&r->damaged_by_number);
        rq_buf_done(&r->notes);
}
