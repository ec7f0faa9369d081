/* Describes damage and repairs, for consensus and for /status. */
#include "repair/repair_parts.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"

enum { LISTED_MAX = 20, STOPPED_MAX = 32 };
#define RECENT_US (UINT64_C(6) * 3600 * 1000 * 1000)

/* Each note is a RepairState of its own. A receiver merges them. */
static rq_err describe_note(const repairs *r, const repair_note *note, size_t *stopped_count, rq_buf *out) {
        const damaged_database *d = rq_table_get(&r->damaged_by_number, note->database);
        Rq__RepairState state = RQ__REPAIR_STATE__INIT;
        Rq__RepairedCopy copy = RQ__REPAIRED_COPY__INIT, *copies[] = { &copy };
        Rq__RepairState__Stopped details = RQ__REPAIR_STATE__STOPPED__INIT, *stopped[] = { &details };
        details.database = copy.database = note->database;
        details.name = (char *) (uintptr_t) (note->database != DEFAULT_DATABASE ? note_name(r, note->database) : "");
        details.cause = (char *) (uintptr_t) note->detail;
        details.is_disabled = d != NULL && d->is_out;
        copy.source = note->copy_source;
        copy.index = note->copy_index;
        state.unwritable = &copy.database;
        state.n_unwritable = (d != NULL && d->is_unwritable) || registry_refuses(r->registry, note->database);
        state.stopped = stopped;
        state.n_stopped = state.n_unwritable > 0 && (*stopped_count)++ < STOPPED_MAX;
        state.copies = copies;
        state.n_copies = note->copy_source != 0 || note->is_suspected;
        const size_t size = rq__repair_state__get_packed_size(&state);
        const rq_err e = rq_buf_reserve(out, size);
        if (e >= 0 && size > 0)
                out->size += rq__repair_state__pack(&state, out->data + out->size);
        return e;
}

rq_err repairs_describe(const repairs *r, rq_buf *out) {
        size_t stopped_count = 0;
        rq_err e = RQ_OK;
        for (size_t i = 0; i < repair_notes_count(&r->notes) && e >= 0; i++)
                e = describe_note(r, &repair_notes_of(&r->notes)[i], &stopped_count, out);
        return e;
}

static const char *state_of(const repairs *r, const repair_note *note) {
        const damaged_database *d = rq_table_get(&r->damaged_by_number, note->database);
        const attempt *a = &r->attempt;
        if (d == NULL)
                return note->repaired_us >= note->found_us ? "repaired" : "resolved";
        if (a->database == d && a->stage >= ATTEMPT_HALTING && a->stage <= ATTEMPT_STAGED)
                return "repairing";
        return d->is_out ? "out_of_service" : "damaged";
}

static const char *unless_empty(const char *text) { return text[0] != '\0' ? text : NULL; }

static json_t *note_json(const repairs *r, const repair_note *note) {
        static const char *const causes[DAMAGE_KINDS] = {
                [DAMAGE_STRUCTURE] = "index", [DAMAGE_PAGE] = "page", [DAMAGE_FILES] = "files",
                [DAMAGE_DIVERGED] = "diverged",
        };
        const damaged_database *d = rq_table_get(&r->damaged_by_number, note->database);
        /* A text that was cut inside a character is left out. */
        json_t *o = json_pack("{s:I, s:s, s:s, s:s, s:o*, s:I, s:I, s:I, s:o*}", "id", (json_int_t) note->database,
                              "name", note_name(r, note->database), "state", state_of(r, note), "cause",
                              causes[note->cause], "detail", json_string(note->detail), "found_timestamp",
                              (json_int_t) (note->found_us / 1000), "found", (json_int_t) note->found_count,
                              "repaired", (json_int_t) note->repair_count, "problem",
                              json_string(d != NULL ? unless_empty(d->problem) : NULL));
        const catalog_entry *entry = registry_entry(r->registry, note->database);
        if (entry != NULL && entry->state == DATABASE_DROPPED)
                (void) json_object_set_new(o, "dropped", json_true());
        if (note->repair_count > 0)
                (void) json_object_set_new(
                        o, "last_repair",
                        json_pack("{s:I, s:o*, s:I, s:b}", "timestamp", (json_int_t) (note->repaired_us / 1000),
                                  "source", json_string(unless_empty(note->source_node)), "bytes",
                                  (json_int_t) note->received_bytes, "confirmed", note->copy_source == 0));
        return o;
}

json_t *repairs_status_of(const repairs *r, uint64_t number) {
        const repair_note *note = note_of(r, number);
        return note != NULL && note->found_count > 0 ? note_json(r, note) : json_pack("{s:s}", "state", "none");
}

/* A clock that was set far back must not prolong the time. */
void repairs_visit_recent(const repairs *r, void (*visit)(void *arg, uint64_t number), void *arg) {
        const uint64_t now_us = rq_clock_wall_us();
        for (size_t i = 0; i < repair_notes_count(&r->notes); i++) {
                const repair_note *note = &repair_notes_of(&r->notes)[i];
                if (note->repair_count > 0 && now_us < note->repaired_us + RECENT_US &&
                    note->repaired_us < now_us + RECENT_US)
                        visit(arg, note->database);
        }
}

static uint64_t latest_us(const repair_note *note) {
        return note->repaired_us > note->found_us ? note->repaired_us : note->found_us;
}

/* Damaged ones first, and then the latest. */
static int by_urgency(const void *a, const void *b) {
        const repair_note *x = *(const repair_note *const *) a, *y = *(const repair_note *const *) b;
        if (x->is_damaged != y->is_damaged)
                return x->is_damaged ? -1 : 1;
        return (latest_us(x) < latest_us(y)) - (latest_us(x) > latest_us(y));
}

json_t *repairs_status(const repairs *r) {
        const size_t note_count = repair_notes_count(&r->notes);
        RQ_CLEANUP(rq_freep) const repair_note **order = calloc(note_count + 1, sizeof(const repair_note *));
        size_t count = 0;
        json_int_t found = 0, repaired = 0;
        if (order == NULL)
                return NULL;
        for (size_t i = 0; i < note_count; i++) {
                const repair_note *note = &repair_notes_of(&r->notes)[i];
                if (note->found_count > 0) /* else it was only suspected */
                        order[count++] = note;
                found += note->found_count;
                repaired += note->repair_count;
        }
        qsort(order, count, sizeof(const repair_note *), by_urgency);
        json_t *databases = json_array();
        for (size_t i = 0; i < count && i < LISTED_MAX; i++)
                (void) json_array_append_new(databases, note_json(r, order[i]));
        return json_pack("{s:I, s:I, s:I, s:o}", "damaged", (json_int_t) repairs_damaged_count(r), "found", found,
                         "repaired", repaired, "databases", databases);
}
