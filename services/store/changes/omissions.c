/* The JSON is part of an undo's idempotency record, which nodes compare: rewording it needs a feature level. */
#include "changes/omissions.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/cleanup.h"
#include "base/json_text.h"
#include "core/sql_ddl.h"

typedef struct stored {
        omission_kind kind;
        uint64_t index;
        char name[OMISSION_TEXT_BYTES + 1], detail[OMISSION_TEXT_BYTES + 1];
} stored;

/* The reason is `before`, the detail, and `after`. */
static const struct { const char *name, *before, *after; } kinds[OMISSION_KINDS] = {
        [OMITTED_TABLE] = { "table", "the same requests changed it, but it is not among the selected tables", "" },
        [OMITTED_COLUMN] = { "column", "it was dropped since, and copies of its values are not reverted. "
                                       "rqsql --as-of ", " reads the old values" },
        [OMITTED_SCHEMA] = { "schema", "schema changes are not reverted", "" },
        [OMITTED_PRAGMA] = { "pragma", "it was ", " before. Set it with PRAGMA" },
        [OMITTED_SEQUENCE] = { "sequence", "its counter in sqlite_sequence was ", " before. Correct it with SQL" },
        [OMITTED_STATISTICS] = { "statistics", "statistics are not reverted. Run ANALYZE", "" },
        [OMITTED_SETTING] = { "setting", "rqctl ", " restores it" },
        [OMITTED_AUTOINCREMENT] = { "autoincrement", "its counter in sqlite_sequence is not lowered, so that no id is "
                                                     "used twice", "" },
};

static stored *stored_at(const omissions *o, size_t i) { return (stored *) (void *) o->listed.data + i; }

size_t omissions_count(const omissions *o) { return o->listed.size / sizeof(stored); }

omission omissions_at(const omissions *o, size_t i) {
        const stored *s = stored_at(o, i);
        return (omission) { s->kind, s->index, rq_bytes_text(s->name), rq_bytes_text(s->detail) };
}

void omissions_done(omissions *o) { rq_buf_done(&o->listed); }

static void note(omissions *o, rq_err r) {
        if (r < 0 && o->error >= 0)
                o->error = r;
}

static void copy_text(char to[static OMISSION_TEXT_BYTES + 1], rq_bytes text) {
        const char *end = text.size > OMISSION_TEXT_BYTES ? "..." : "";
        size_t size = text.size > OMISSION_TEXT_BYTES ? OMISSION_TEXT_BYTES - strlen(end) : text.size;
        while (size < text.size && size > 0 && (text.data[size] & 0xC0) == 0x80) /* don't cut a character */
                size--;
        if (size > 0)
                memcpy(to, text.data, size);
        memcpy(to + size, end, strlen(end) + 1);
}

/* One more than the maximum is stored, which stands for all the rest. */
void omissions_add(omissions *o, omission one) {
        stored new = { .kind = one.kind, .index = one.index };
        size_t of_kind = 0;
        copy_text(new.name, one.name);
        copy_text(new.detail, one.detail);
        for (size_t i = 0; i < omissions_count(o); i++)
                if (stored_at(o, i)->kind == one.kind &&
                    (++of_kind > OMISSIONS_MAX || strcmp(stored_at(o, i)->name, new.name) == 0))
                        return;
        note(o, rq_buf_append(&o->listed, &new, sizeof new));
}

void omissions_remove(omissions *o, omission_kind kind, rq_bytes name) {
        size_t of_kind = 0, found = SIZE_MAX;
        for (size_t i = 0; i < omissions_count(o); i++) {
                of_kind += stored_at(o, i)->kind == kind;
                if (stored_at(o, i)->kind == kind && rq_bytes_equal(omissions_at(o, i).name, name))
                        found = i;
        }
        if (found == SIZE_MAX || of_kind > OMISSIONS_MAX) /* a truncated list must not look complete */
                return;
        o->listed.size -= sizeof(stored);
        memmove(stored_at(o, found), stored_at(o, found + 1), o->listed.size - found * sizeof(stored));
}

void omissions_end(omissions *o) {
        if (o->is_selected)
                o->selected = omissions_count(o);
        o->listed.size = o->selected * sizeof(stored);
        o->is_selected = false;
}

void omissions_visit(omissions *o, uint64_t index, bool is_wanted) {
        if (index != o->index)
                omissions_end(o);
        o->index = index;
        o->is_selected |= is_wanted;
}

void omissions_visit_other(omissions *o, const change_item *item, const change_filter *filter) {
        RQ_CLEANUP(rq_freep) char *subject = NULL;
        if (item->kind == CHANGE_SCHEMA) { /* DROP INDEX and DROP TRIGGER don't name their table */
                note(o, sql_ddl_read_subject(item->text, &subject));
                omissions_visit(o, item->index, subject == NULL || change_filter_has(filter, rq_bytes_text(subject)));
                return;
        }
        const bool is_wanted = item->text.size == 0 || change_filter_has(filter, item->text);
        omissions_visit(o, item->index, is_wanted);
        if (item->kind == CHANGE_STATE)
                omissions_add(o, (omission) { item->state.kind, item->index, item->text, item->state.detail });
        else if (!is_wanted)
                omissions_add(o, (omission) { .kind = OMITTED_TABLE, .index = item->index, .name = item->text });
}

static rq_err write_one(const stored *s, bool is_rest, rq_buf *out) {
        char why[2 * OMISSION_TEXT_BYTES];
        (void) snprintf(why, sizeof why, "%s%s%s", kinds[s->kind].before, s->detail, kinds[s->kind].after);
        rq_err r = rq_buf_printf(out, "{\"kind\":\"%s\",\"name\":", kinds[s->kind].name);
        if (r >= 0)
                r = is_rest ? rq_buf_append_text(out, "null") : json_text_append(out, rq_bytes_text(s->name));
        if (r >= 0 && s->index != 0)
                r = rq_buf_printf(out, ",\"index\":%" PRIu64, s->index);
        if (r >= 0)
                r = rq_buf_append_text(out, ",\"why\":");
        if (r >= 0)
                r = json_text_append(out, rq_bytes_text(is_rest ? "there are more of this kind" : why));
        return r < 0 ? r : rq_buf_append_text(out, "}");
}

rq_err omissions_write(const omissions *o, rq_buf *out) {
        size_t of_kind[OMISSION_KINDS] = {0};
        rq_err r = o->error;
        for (size_t i = 0; i < omissions_count(o) && r >= 0; i++) {
                r = rq_buf_append_text(out, i == 0 ? ",\"omitted\":[" : ",");
                if (r >= 0)
                        r = write_one(stored_at(o, i), ++of_kind[stored_at(o, i)->kind] > OMISSIONS_MAX, out);
        }
        return r < 0 || omissions_count(o) == 0 ? r : rq_buf_append_text(out, "]");
}
