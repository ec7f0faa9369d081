#include "changes/change_walk.h"

#include "changes/sqlite_rows.h"

enum { REAL_BYTES = 8 };

void change_walk_done(change_walk *w) { rq_buf_done(&w->tables); }

static bool skip_row(change_reader *in, uint64_t columns) {
        uint8_t kind;
        int64_t integer;
        rq_bytes bytes;
        bool good = true;
        for (uint64_t i = 0; i < columns && good; i++) {
                good = change_get_byte(in, &kind);
                if (good && kind == VALUE_INTEGER) {
                        good = change_get_signed(in, &integer);
                } else if (good && (kind == VALUE_TEXT || kind == VALUE_BLOB)) {
                        good = change_get_bytes(in, &bytes);
                } else if (good && kind == VALUE_REAL) {
                        good = in->bytes.size - in->at >= REAL_BYTES;
                        in->at += good ? REAL_BYTES : 0;
                } else {
                        good = good && kind <= VALUE_SAME;
                }
        }
        return good;
}

static rq_err read_table(change_walk *w, size_t at) {
        change_table t = { .at = at };
        rq_bytes column;
        bool good = change_get_number(&w->in, &t.flags) && change_get_bytes(&w->in, &t.name) &&
                    change_get_number(&w->in, &t.columns);
        t.names_at = w->in.at;
        for (uint64_t i = 0; good && i < t.columns; i++)
                good = change_get_bytes(&w->in, &column);
        t.end = w->in.at;
        return good ? rq_buf_append(&w->tables, &t, sizeof t) : RQ_ECORRUPT;
}

static rq_err read_row_change(change_walk *w, change_item *item) {
        uint64_t number;
        if (!change_get_number(&w->in, &number) || number >= change_walk_tables(w))
                return RQ_ECORRUPT;
        const change_table *t = change_walk_table(w, (uint32_t) number);
        const bool has_old = item->kind != CHANGE_INSERT, has_new = item->kind != CHANGE_DELETE,
                   has_ids = (t->flags & SQLITE_TABLE_NO_ROWID) == 0;
        item->table = (uint32_t) number;
        bool good = (!has_old || !has_ids || change_get_signed(&w->in, &item->old_id)) &&
                    (!has_new || !has_ids || change_get_signed(&w->in, &item->new_id));
        item->old_at = w->in.at;
        good = good && (!has_old || skip_row(&w->in, t->columns));
        item->new_at = w->in.at;
        good = good && (!has_new || skip_row(&w->in, t->columns));
        return good ? RQ_OK : RQ_ECORRUPT;
}

rq_err change_walk_next(change_walk *w, change_item *ret_item) {
        uint64_t crossing = 0;
        uint8_t kind = 0;
        for (;;) {
                const size_t at = w->in.at;
                rq_err r = RQ_OK;
                if (!change_get_byte(&w->in, &kind))
                        return RQ_EAGAIN;
                *ret_item = (change_item) { .kind = (change_kind) kind, .at = at, .index = w->index,
                                            .clock_us = w->clock_us, .sequence = w->sequence, .origin = w->origin,
                                            .crossing = crossing };
                switch (kind) {
                case CHANGE_ENTRY:
                        if (!change_get_number(&w->in, &w->index) || !change_get_number(&w->in, &w->clock_us) ||
                            !change_get_number(&w->in, &w->sequence))
                                return RQ_ECORRUPT;
                        w->origin = (change_origin) {0};
                        continue;
                case CHANGE_ORIGIN:
                        if (!change_get_origin(&w->in, &w->origin))
                                return RQ_ECORRUPT;
                        continue;
                case CHANGE_CROSSING:
                        if (!change_get_word(&w->in, &crossing))
                                return RQ_ECORRUPT;
                        continue;
                case CHANGE_TABLE:
                        r = read_table(w, at);
                        if (r < 0)
                                return r;
                        continue;
                case CHANGE_INSERT:
                case CHANGE_UPDATE:
                case CHANGE_DELETE:
                        r = read_row_change(w, ret_item);
                        break;
                case CHANGE_SCHEMA:
                case CHANGE_RELOAD:
                        r = change_get_bytes(&w->in, &ret_item->text) ? RQ_OK : RQ_ECORRUPT;
                        break;
                case CHANGE_STATE:
                        r = change_get_state(&w->in, &ret_item->text, &ret_item->state) ? RQ_OK : RQ_ECORRUPT;
                        break;
                default:
                        r = RQ_ECORRUPT;
                }
                ret_item->end = w->in.at;
                w->sequence += kind != CHANGE_STATE;
                return r;
        }
}

void change_item_invert(change_item *item) {
        const change_item was = *item;
        item->kind = was.kind == CHANGE_INSERT ? CHANGE_DELETE : was.kind == CHANGE_DELETE ? CHANGE_INSERT : was.kind;
        item->old_id = was.new_id;
        item->new_id = was.old_id;
        item->old_at = was.new_at;
        item->new_at = was.old_at;
        item->inverted = !was.inverted;
}

bool change_get_cell(change_reader *in, const change_cell *before, change_cell *ret_cell) {
        uint64_t bits;
        uint8_t kind;
        if (!change_get_byte(in, &kind) || kind > VALUE_SAME || (kind == VALUE_SAME && before == NULL))
                return false;
        *ret_cell = kind == VALUE_SAME ? *before : (change_cell) { .kind = (change_value) kind };
        if (kind == VALUE_INTEGER)
                return change_get_signed(in, &ret_cell->integer);
        if (kind == VALUE_TEXT || kind == VALUE_BLOB)
                return change_get_bytes(in, &ret_cell->bytes);
        if (kind == VALUE_REAL && !change_get_word(in, &bits))
                return false;
        if (kind == VALUE_REAL)
                memcpy(&ret_cell->real, &bits, sizeof bits);
        return true;
}

rq_err change_put_cell(rq_buf *buf, const change_cell *cell) {
        const rq_err r = change_put_number(buf, cell->kind);
        uint64_t bits;
        memcpy(&bits, &cell->real, sizeof bits);
        switch (r < 0 ? VALUE_NULL : cell->kind) {
        case VALUE_INTEGER: return change_put_signed(buf, cell->integer);
        case VALUE_REAL: return change_put_word(buf, bits);
        case VALUE_TEXT:
        case VALUE_BLOB: return change_put_bytes(buf, cell->bytes);
        default: return r;
        }
}

bool change_cells_read(rq_bytes piece, size_t at, uint64_t count, const change_cell *before, change_cell *ret_cells) {
        change_reader in = { .bytes = piece, .at = at };
        for (uint64_t i = 0; i < count; i++)
                if (!change_get_cell(&in, before != NULL ? &before[i] : NULL, &ret_cells[i]))
                        return false;
        return true;
}
