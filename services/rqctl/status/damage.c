#include "status/damage.h"

#include <inttypes.h>
#include <string.h>

#include "base/clock.h"
#include "client/show/text.h"
#include "client/show/value.h"
#include "status/disk_use.h"

enum { MINUTE_S = 60, HOUR_S = 3600, DAY_S = 24 * HOUR_S, RECENT_S = 7 * DAY_S };

static rq_bytes text_at(const json_value *object, const char *path) {
        const json_value *value = document_find(object, path);
        return value != NULL ? value->text : rq_bytes_text("");
}

static bool is_recent(const json_value *ms) {
        return document_number(ms) / 1000 + RECENT_S > rq_clock_wall_us() / 1000000;
}

/* "  n2: database shop EVENT TIME" */
static void put_event(rq_buf *out, rq_bytes node_id, const json_value *note, const char *event, const json_value *ms) {
        const rq_bytes name = text_at(note, "name"), shown = name.size > 0 ? name : text_at(note, "id");
        char when[SIZE_TEXT_BYTES];
        (void) rq_buf_printf(out, "  %.*s: database %s%.*s %s %s", TEXT_OF(node_id), name.size > 0 ? "" : "id ",
                             TEXT_OF(shown), event, status_time_text(ms, when) ? when : "an unknown time");
}

static void put_cause(rq_buf *out, const json_value *note) {
        const rq_bytes detail = text_at(note, "detail"), shown = detail.size > 0 ? detail : text_at(note, "cause");
        (void) rq_buf_printf(out, "\n    Cause: %.*s\n", TEXT_OF(shown));
}

static void note_damaged(rq_buf *out, rq_bytes node_id, const json_value *note) {
        const rq_bytes problem = text_at(note, "problem");
        put_event(out, node_id, note, "has been damaged since", json_member(note, "found_timestamp"));
        put_cause(out, note);
        if (document_is(json_member(note, "state"), "repairing"))
                (void) rq_buf_append_text(out, "    The repair is in progress\n");
        else if (problem.size > 0)
                (void) rq_buf_printf(out, "    Not repaired yet: %.*s\n", TEXT_OF(problem));
}

static void note_repaired(rq_buf *out, rq_bytes node_id, const json_value *note) {
        const rq_bytes source = text_at(note, "last_repair.source");
        const uint64_t count = document_number(json_member(note, "repaired"));
        put_event(out, node_id, note, "was repaired at", document_find(note, "last_repair.timestamp"));
        (void) rq_buf_printf(out, " from %s%.*s", source.size > 0 ? "" : "a snapshot", TEXT_OF(source));
        if (count > 1)
                (void) rq_buf_printf(out, " (%" PRIu64 " repairs so far)", count);
        put_cause(out, note);
}

/* Returns whether the database is still damaged. */
static bool note_database(damage_view *v, rq_bytes node_id, const json_value *note) {
        const json_value *state = json_member(note, "state"), *found = json_member(note, "found_timestamp");
        if (document_is(state, "repaired")) {
                if (is_recent(document_find(note, "last_repair.timestamp")))
                        note_repaired(&v->past, node_id, note);
                return false;
        }
        if (!document_is(state, "resolved")) {
                note_damaged(&v->damaged, node_id, note);
                return true;
        }
        if (is_recent(found)) {
                put_event(&v->past, node_id, note, "passes all checks again, after damage at", found);
                put_cause(&v->past, note);
        }
        return false;
}

static void describe_scrub(const json_value *scrub, char text[static SCRUB_TEXT_BYTES]) {
        const json_value *age = json_member(scrub, "age_seconds");
        const uint64_t age_s = document_number(age), skipped = document_number(json_member(scrub, "skipped_databases")),
                       unit_s = age_s < 2 * HOUR_S ? MINUTE_S : age_s < 2 * DAY_S ? HOUR_S : DAY_S;
        char when[40] = "none yet", gap[48] = "";
        if (age != NULL)
                (void) snprintf(when, sizeof when, "%" PRIu64 " %s ago", age_s / unit_s,
                                unit_s == MINUTE_S ? "min" : unit_s == HOUR_S ? "h" : "days");
        if (document_number(json_member(scrub, "interval_seconds")) == 0)
                (void) snprintf(gap, sizeof gap, " (turned off)");
        else if (skipped > 0)
                (void) snprintf(gap, sizeof gap, " (%" PRIu64 " database%s not checked)", skipped,
                                skipped > 1 ? "s" : "");
        (void) snprintf(text, SCRUB_TEXT_BYTES, "%s%s", when, gap);
}

static void note_scrub(damage_view *v, rq_bytes node_id, const json_value *scrub) {
        char text[SCRUB_TEXT_BYTES];
        describe_scrub(scrub, text);
        if (v->scrubs.size == 0)
                memcpy(v->first_scrub, text, sizeof text);
        v->scrubs_differ = v->scrubs_differ || strcmp(text, v->first_scrub) != 0;
        (void) rq_buf_printf(&v->scrubs, "%s%.*s %s", v->scrubs.size > 0 ? ", " : "", TEXT_OF(node_id), text);
}

void damage_note(damage_view *v, rq_bytes node_id, const json_value *status) {
        const json_value *repairs = document_find(status, "store.repairs"),
                         *scrub = document_find(status, "store.scrub");
        const uint64_t damaged_count = document_number(json_member(repairs, "damaged"));
        uint64_t listed_count = 0;
        for (const json_value *note = document_first(repairs, "databases"); note != NULL; note = note->next)
                listed_count += note_database(v, node_id, note);
        if (damaged_count > listed_count)
                (void) rq_buf_printf(&v->damaged, "  %.*s: %" PRIu64 " more; see its log\n", TEXT_OF(node_id),
                                     damaged_count - listed_count);
        if (scrub != NULL)
                note_scrub(v, node_id, scrub);
}

static void show_lines(FILE *out, const char *title, const rq_buf *lines) {
        if (lines->size == 0)
                return;
        (void) fputs(title, out);
        text_put_shown(out, rq_buf_bytes(lines), true);
}

void damage_show(const damage_view *v, FILE *out) {
        if (v->scrubs.size > 0) {
                (void) fputs("Last complete scrub: ", out);
                text_put_shown(out, v->scrubs_differ ? rq_buf_bytes(&v->scrubs) : rq_bytes_text(v->first_scrub), true);
                (void) fputs(".\n", out);
        }
        show_lines(out, "Damaged databases:\n", &v->damaged);
        show_lines(out, "Repairs in the last 7 days:\n", &v->past);
}

void damage_done(damage_view *v) {
        rq_buf_done(&v->damaged);
        rq_buf_done(&v->past);
        rq_buf_done(&v->scrubs);
}

void damage_put_cells(rq_buf *row, const json_value *status) {
        const json_value *notes = document_find(status, "store.repairs.databases");
        cell_put(row, document_find(status, "store.scrub.age_seconds"));
        cell_put(row, document_find(status, "store.scrub.skipped_databases"));
        if (notes == NULL)
                cell_put(row, NULL);
        else if (rq_buf_append_text(row, ",") >= 0)
                (void) value_append(row, &(row_style) { .form = ROWS_JSON }, notes, false);
}
