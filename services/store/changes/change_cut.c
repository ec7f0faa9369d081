#include "changes/change_cut.h"

#include "base/cleanup.h"
#include "changes/change_walk.h"
#include "changes/sqlite_rows.h"
#include "load_changes.h"

enum { TOLD_MAX = 256 };

static rq_err copy(rq_buf *out, rq_bytes piece, size_t from, size_t until) {
        return rq_buf_append(out, piece.data + from, until - from);
}

static rq_err put_size(rq_buf *out, size_t size) {
        uint8_t bytes[LOAD_CHANGES_SIZE_BYTES];
        rq_put_u32(bytes, (uint32_t) size);
        return rq_buf_append(out, bytes, sizeof bytes);
}

/* Of some tables only: a virtual table that keeps an index of them won't fit them behind that. So it is told as one
 * whose rows are others now. */
static rq_err tell_virtual(const change_table *t, uint32_t number, bool told[static TOLD_MAX], rq_buf *out) {
        if ((t->flags & SQLITE_TABLE_SHADOW) == 0 || (number < TOLD_MAX && told[number]))
                return RQ_OK;
        if (number < TOLD_MAX)
                told[number] = true;
        const rq_err r = change_put_kind(out, CHANGE_RELOAD);
        return r < 0 ? r : change_put_bytes(out, t->name);
}

/* Copies what is wanted, and the tables that it calls by their numbers. */
static rq_err copy_wanted(change_walk *walk, const change_filter *filter, const change_cursor *from, bool *ret_any,
                          rq_buf *out) {
        const rq_bytes piece = walk->in.bytes;
        uint32_t tables = 0;
        bool told[TOLD_MAX] = {0};
        change_item item;
        rq_err r = RQ_OK;
        while (r >= 0 && (r = change_walk_next(walk, &item)) == RQ_OK) {
                if (item.index < from->index || (item.index == from->index && item.sequence < from->sequence) ||
                    (item.kind == CHANGE_SCHEMA && !filter->rows_only) ||
                    (filter->last_index > 0 && item.index > filter->last_index))
                        continue;
                const bool is_reload = item.kind == CHANGE_RELOAD;
                /* Whatever the database holds is other rows, or what follows may need the new schema. */
                if ((is_reload && item.text.size == 0) || item.kind == CHANGE_SCHEMA)
                        return RQ_EDIVERGED;
                if (!change_filter_has(filter, is_reload ? item.text : change_walk_table(walk, item.table)->name)) {
                        if (!is_reload)
                                r = tell_virtual(change_walk_table(walk, item.table), item.table, told, out);
                        continue;
                }
                for (; r >= 0 && tables < change_walk_tables(walk); tables++)
                        r = copy(out, piece, change_walk_table(walk, tables)->at, change_walk_table(walk, tables)->end);
                if (r >= 0)
                        r = copy(out, piece, item.at, item.end);
                *ret_any = true;
        }
        return r == RQ_EAGAIN ? RQ_OK : r;
}

rq_err change_cut(rq_bytes piece, bool goes_on, const change_filter *filter, change_cursor *cursor, rq_buf *out) {
        RQ_CLEANUP(change_walk_done) change_walk walk = { .in = { .bytes = piece } };
        const size_t begin = out->size;
        bool any = false;
        rq_err r = put_size(out, 0);
        if (r >= 0)
                r = copy_wanted(&walk, filter, cursor, &any, out);
        const size_t size = out->size - begin - LOAD_CHANGES_SIZE_BYTES;
        if (r >= 0 && any)
                r = put_size(out, size);
        if (r < 0 || !any)
                out->size = begin;
        else
                rq_put_u32(out->data + begin, (uint32_t) size);
        if (r == RQ_EDIVERGED)
                *cursor = (change_cursor) { .index = walk.index };
        else if (r >= 0 && goes_on)
                *cursor = (change_cursor) { .index = walk.index, .sequence = walk.sequence };
        else if (r >= 0)
                *cursor = (change_cursor) { .index = walk.index + 1 };
        return r;
}
