#include "changes/change_json.h"

#include <inttypes.h>
#include <math.h>
#include <string.h>
#include <strings.h>

#include "base/cleanup.h"
#include "base/json_text.h"
#include "base/table_list.h"
#include "base/utf8.h"
#include "changes/change_items.h"
#include "changes/sqlite_rows.h"
#include "core/number_text.h"
#include "core/sql_ddl.h"
#include "core/sql_start.h"

#define NOT_YET SIZE_MAX

typedef struct table {
        rq_bytes name;
        uint64_t flags, columns;
        size_t names_at; /* of the columns, in the piece */
        size_t keys_at;  /* its name and theirs as JSON, in writer.keys; NOT_YET: none of its changes was told */
} table;

typedef struct writer {
        change_reader in;
        const change_filter *filter;
        rq_buf *out;
        rq_err error;
        rq_buf tables;        /* table */
        rq_buf keys;          /* each behind its size */
        rq_buf types;         /* of the values of the row at hand that don't show them */
        uint64_t index, clock_us, sequence;
        uint64_t first_sequence; /* where the entry at hand was entered */
        bool open;            /* a line is */
        rq_bytes topic;       /* by_table: of that line, and where it begins */
        size_t topic_at;
} writer;

static void note(writer *w, rq_err r) {
        if (r < 0 && w->error >= 0)
                w->error = r;
}

/* Where the next bytes of the output go; NULL: there is no room. */
static inline uint8_t *room(writer *w, size_t size) {
        if (w->out->capacity - w->out->size < size) {
                note(w, rq_buf_reserve(w->out, size));
                if (w->error < 0)
                        return NULL;
        }
        return w->out->data + w->out->size;
}

static inline void put_all(writer *w, rq_bytes bytes) {
        uint8_t *at = room(w, bytes.size);
        if (at == NULL)
                return;
        memcpy(at, bytes.data, bytes.size);
        w->out->size += bytes.size;
}

static inline void put(writer *w, const char *text) { put_all(w, rq_bytes_text(text)); }

static inline void put_integer(writer *w, int64_t value) {
        uint8_t *at = room(w, JSON_INTEGER_ROOM);
        if (at != NULL)
                w->out->size += (size_t) (json_integer_put(at, value) - at);
}

static inline void check(writer *w, bool good) {
        if (!good)
                note(w, RQ_ECORRUPT);
}

/* --- names ----------------------------------------------------------------------------- */

static void add_key(writer *w, rq_bytes name, const char *behind) {
        const size_t at = w->keys.size;
        size_t size = 0;
        note(w, rq_buf_append(&w->keys, &size, sizeof size));
        note(w, json_text_append(&w->keys, name));
        note(w, rq_buf_append_text(&w->keys, behind));
        if (w->error < 0)
                return;
        size = w->keys.size - at - sizeof size;
        memcpy(w->keys.data + at, &size, sizeof size);
}

/* Once for all changes of the table in this piece. */
static void add_keys(writer *w, table *t) {
        change_reader names = { .bytes = w->in.bytes, .at = t->names_at };
        rq_bytes column = {0};
        t->keys_at = w->keys.size;
        add_key(w, t->name, "");
        for (uint64_t i = 0; i < t->columns && w->error >= 0; i++) {
                check(w, change_get_bytes(&names, &column));
                add_key(w, column, ":");
        }
}

static rq_bytes next_key(const writer *w, size_t *at) {
        size_t size;
        memcpy(&size, w->keys.data + *at, sizeof size);
        const rq_bytes key = rq_bytes_of(w->keys.data + *at + sizeof size, size);
        *at += sizeof size + size;
        return key;
}

/* --- values ---------------------------------------------------------------------------- */

/* key: of the column, as in all that follow. */
static void put_type(writer *w, rq_bytes key, const char *type) {
        note(w, rq_buf_append_text(&w->types, w->types.size == 0 ? "{" : ","));
        note(w, rq_buf_append_bytes(&w->types, key));
        note(w, rq_buf_printf(&w->types, "\"%s\"", type));
}

static void put_real(writer *w, rq_bytes key, double value) {
        uint8_t text[JSON_REAL_ROOM];
        const size_t size = (size_t) (json_real_put(text, value) - text);
        note(w, rq_buf_append(w->out, text, size));
        if (w->filter->as_rqlite)
                return;
        if (!isfinite(value))
                put_type(w, key, "real");
        else if (memchr(text, '.', size) == NULL && memchr(text, 'e', size) == NULL)
                put(w, ".0"); /* so that it isn't taken for an INTEGER */
}

static void put_bytes(writer *w, rq_bytes key, uint8_t kind, rq_bytes bytes) {
        const bool typed = !w->filter->as_rqlite;
        if (kind == VALUE_TEXT && utf8_valid_prefix(bytes) == bytes.size) {
                note(w, json_text_append(w->out, bytes));
                return;
        }
        if (kind == VALUE_TEXT && !typed) { /* as in a query's result; base64 would look like text */
                for (size_t i = 0; i < bytes.size; i++)
                        note(w, rq_buf_printf(w->out, "%c%u", i == 0 ? '[' : ',', bytes.data[i]));
                put(w, "]");
                return;
        }
        note(w, json_base64_append(w->out, bytes));
        if (typed)
                put_type(w, key, kind == VALUE_TEXT ? "text" : "blob");
}

/* One value of a row, or of the row before if it is the same. Moves `in` behind it. */
static void put_value(writer *w, change_reader *in, rq_bytes key) {
        uint8_t kind = 0;
        int64_t integer = 0;
        rq_bytes bytes = {0};
        check(w, change_get_byte(in, &kind));
        switch (kind) {
        case VALUE_NULL:
                put(w, "null");
                return;
        case VALUE_INTEGER:
                check(w, change_get_signed(in, &integer));
                put_integer(w, integer);
                return;
        case VALUE_REAL:
                if (in->bytes.size - in->at < 8) {
                        check(w, false);
                        return;
                }
                const uint64_t bits = rq_get_u64(in->bytes.data + in->at);
                double real;
                memcpy(&real, &bits, sizeof real);
                in->at += 8;
                put_real(w, key, real);
                return;
        case VALUE_TEXT:
        case VALUE_BLOB:
                check(w, change_get_bytes(in, &bytes));
                if (w->error >= 0)
                        put_bytes(w, key, kind, bytes);
                return;
        default:
                check(w, false);
        }
}

static void skip_value(writer *w, change_reader *in) {
        uint8_t kind = 0;
        int64_t integer;
        rq_bytes bytes;
        check(w, change_get_byte(in, &kind));
        if (kind == VALUE_INTEGER)
                check(w, change_get_signed(in, &integer));
        else if (kind == VALUE_TEXT || kind == VALUE_BLOB)
                check(w, change_get_bytes(in, &bytes));
        else if (kind == VALUE_REAL && in->bytes.size - in->at >= 8)
                in->at += 8;
        else
                check(w, kind == VALUE_NULL || kind == VALUE_ABSENT || kind == VALUE_SAME);
}

static void skip_row(writer *w, const table *t) {
        for (uint64_t i = 0; i < t->columns && w->error >= 0; i++)
                skip_value(w, &w->in);
}

/* Writes the row that comes next. keys_at: of its columns. old: where the row before begins, from which this one takes
 * what is the same; NULL: there is none. */
static void put_row(writer *w, const table *t, size_t keys_at, change_reader *old) {
        bool any = false;
        w->types.size = 0;
        for (uint64_t i = 0; i < t->columns && w->error >= 0; i++) {
                const rq_bytes key = next_key(w, &keys_at);
                check(w, w->in.at < w->in.bytes.size);
                if (w->error < 0)
                        return;
                const uint8_t kind = w->in.bytes.data[w->in.at];
                if (kind != VALUE_ABSENT) {
                        if (any)
                                put(w, ",");
                        put_all(w, key);
                        any = true;
                }
                if (kind == VALUE_ABSENT || kind == VALUE_SAME)
                        w->in.at++;
                else
                        put_value(w, &w->in, key);
                if (kind == VALUE_SAME && old != NULL)
                        put_value(w, old, key);
                else if (old != NULL)
                        skip_value(w, old);
        }
        put(w, "}");
}

static inline void put_types(writer *w, const char *name) {
        if (w->types.size == 0)
                return;
        put(w, name);
        note(w, rq_buf_append_bytes(w->out, rq_buf_bytes(&w->types)));
        put(w, "}");
}

/* --- lines --------------------------------------------------------------------------------- */

static void open_topic(writer *w, rq_bytes name) {
        const change_topic topic = { .index = w->index, .name_bytes = name.size };
        w->topic = name;
        w->topic_at = w->out->size;
        note(w, rq_buf_append(w->out, &topic, sizeof topic));
        note(w, rq_buf_append_bytes(w->out, name));
}

static void close_topic(writer *w) {
        change_topic topic;
        if (w->error < 0)
                return;
        memcpy(&topic, w->out->data + w->topic_at, sizeof topic);
        topic.line_bytes = w->out->size - w->topic_at - sizeof topic - topic.name_bytes;
        memcpy(w->out->data + w->topic_at, &topic, sizeof topic);
}

static void put_line_start(writer *w) {
        if (w->filter->server_sent)
                put(w, "data: ");
        note(w, rq_buf_printf(w->out, "{\"index\":%" PRIu64, w->index));
        if (w->filter->database != NULL)
                note(w, rq_buf_printf(w->out, ",\"database\":\"%s\"", w->filter->database));
}

/* whole: the entry has no more changes. */
static void close_line(writer *w, bool whole) {
        if (!w->open)
                return;
        w->open = false;
        if (w->filter->with_position)
                note(w, rq_buf_printf(w->out, "],\"position\":\"%" PRIu64 ".%" PRIu64 "\"}\n", w->index + whole,
                                      whole ? 0 : w->sequence));
        else
                put(w, "]}\n");
        if (w->filter->by_table)
                close_topic(w);
        if (!w->filter->server_sent)
                return;
        if (whole)
                note(w, rq_buf_printf(w->out, "id: %" PRIu64 "\n\n", w->index));
        else
                note(w, rq_buf_printf(w->out, "id: %" PRIu64 ".%" PRIu64 "\n\n", w->index, w->sequence));
}

rq_err change_json_put_line(const change_filter *filter, uint64_t index, const char *events, change_cursor next,
                            rq_buf *out) {
        writer w = { .filter = filter, .out = out, .index = index, .open = true };
        put_line_start(&w);
        note(&w, rq_buf_printf(out, ",\"events\":[%s", events));
        w.index = next.index;
        w.sequence = next.sequence;
        close_line(&w, false);
        return w.error;
}

static bool reads_all(const change_filter *filter) {
        return (rights_on_database(&filter->reader) & PRIVILEGE_SELECT) != 0;
}

/* name: of its table; empty if it is of none. */
static void open_event(writer *w, rq_bytes name) {
        if (w->open && w->filter->by_table && !rq_bytes_equal(name, w->topic))
                close_line(w, false);
        if (w->open) {
                put(w, ",");
                return;
        }
        w->open = true;
        if (w->filter->by_table)
                open_topic(w, name);
        put_line_start(w);
        /* The position of the first event would tell how many hidden ones precede it. */
        const uint64_t sequence = reads_all(w->filter) ? w->sequence : w->first_sequence;
        if (sequence > 0 && !w->filter->as_rqlite)
                note(w, rq_buf_printf(w->out, ",\"sequence\":%" PRIu64, sequence));
        note(w, rq_buf_printf(w->out, ",\"commit_timestamp\":%" PRIu64 ",\"events\":[", w->clock_us / 1000));
}

/* --- items ----------------------------------------------------------------------------------- */

static void read_table(writer *w) {
        table t;
        rq_bytes column;
        check(w, change_get_number(&w->in, &t.flags) && change_get_bytes(&w->in, &t.name) &&
                         change_get_number(&w->in, &t.columns));
        t.names_at = w->in.at;
        t.keys_at = NOT_YET;
        for (uint64_t i = 0; w->error >= 0 && i < t.columns; i++)
                check(w, change_get_bytes(&w->in, &column));
        if (w->error >= 0)
                note(w, rq_buf_append(&w->tables, &t, sizeof t));
}

static bool begins_with(rq_bytes name, rq_bytes what) {
        return what.size == 0 || (what.size <= name.size && memcmp(what.data, name.data, what.size) == 0);
}

static bool may_read(const change_filter *filter, rq_bytes name) {
        return reads_all(filter) || (rights_on_table(&filter->reader, name) & PRIVILEGE_SELECT) != 0;
}

bool change_filter_has(const change_filter *filter, rq_bytes name) {
        bool found = filter->table_count == 0;
        if (!may_read(filter, name))
                return false;
        for (size_t i = 0; i < filter->table_count && !found; i++)
                found = table_list_item_is(filter->tables[i], name);
        return found;
}

static inline bool is_wanted(const writer *w, rq_bytes name) {
        const change_filter *f = w->filter;
        bool found = f->table_count == 0;
        if (!f->by_table)
                return change_filter_has(f, name);
        for (size_t i = 0; i < f->table_count && !found; i++)
                found = begins_with(name, f->tables[i]);
        return found;
}

/* The changes of a virtual table are those of its shadow tables, so a grant on it covers them here. Only FTS and R*Tree
 * are known to keep nothing else there. */
static bool is_wanted_as_shadow(const writer *w, const table *t) {
        static const char *const suffixes[] = { "_config", "_content", "_data", "_docsize", "_idx", "_node", "_parent",
                                                "_rowid", "_segdir", "_segments", "_stat" };
        if ((t->flags & SQLITE_TABLE_SHADOW) == 0 || reads_all(w->filter))
                return false;
        for (size_t i = 0; i < sizeof suffixes / sizeof suffixes[0]; i++) {
                const rq_bytes suffix = rq_bytes_text(suffixes[i]);
                const size_t size = t->name.size - suffix.size;
                if (t->name.size > suffix.size &&
                    table_name_compare(rq_bytes_of(t->name.data + size, suffix.size), suffix) == 0)
                        return change_filter_has(w->filter, rq_bytes_of(t->name.data, size));
        }
        return false;
}

static inline void put_row_id(writer *w, const char *name, int64_t id) {
        if (id == 0 && w->filter->as_rqlite)
                return;
        put(w, name);
        put_integer(w, id);
}

static void row_change(writer *w, change_kind kind, bool told) {
        uint64_t number = 0;
        int64_t old_id = 0, new_id = 0;
        check(w, change_get_number(&w->in, &number) && number < w->tables.size / sizeof(table));
        if (w->error < 0)
                return;
        table *t = (table *) (void *) w->tables.data + number;
        const bool has_old = kind != CHANGE_INSERT, has_new = kind != CHANGE_DELETE,
                   has_ids = (t->flags & SQLITE_TABLE_NO_ROWID) == 0;
        if (has_old && has_ids)
                check(w, change_get_signed(&w->in, &old_id));
        if (has_new && has_ids)
                check(w, change_get_signed(&w->in, &new_id));
        if (w->error < 0)
                return;
        if (!told || !(is_wanted(w, t->name) || is_wanted_as_shadow(w, t))) {
                if (has_old)
                        skip_row(w, t);
                if (has_new)
                        skip_row(w, t);
                return;
        }
        if (t->keys_at == NOT_YET)
                add_keys(w, t);
        open_event(w, t->name);
        if (w->error < 0)
                return;
        size_t columns_at = t->keys_at;
        if (kind == CHANGE_INSERT)
                put(w, "{\"op\":\"INSERT\",\"table\":");
        else if (kind == CHANGE_UPDATE)
                put(w, "{\"op\":\"UPDATE\",\"table\":");
        else
                put(w, "{\"op\":\"DELETE\",\"table\":");
        put_all(w, next_key(w, &columns_at));
        if (has_new && has_ids)
                put_row_id(w, ",\"new_row_id\":", new_id);
        if (has_old && has_ids)
                put_row_id(w, ",\"old_row_id\":", old_id);
        change_reader old = w->in;
        if (has_old && w->filter->row_ids_only) {
                skip_row(w, t);
        } else if (has_old) {
                put(w, ",\"before\":{");
                put_row(w, t, columns_at, NULL);
                put_types(w, ",\"before_types\":");
        }
        if (has_new && w->filter->row_ids_only) {
                skip_row(w, t);
        } else if (has_new) {
                put(w, ",\"after\":{");
                put_row(w, t, columns_at, has_old ? &old : NULL);
                put_types(w, ",\"after_types\":");
        }
        put(w, "}");
}

static void put_member(writer *w, const char *key, rq_bytes text) {
        put(w, key);
        note(w, json_text_append(w->out, text));
}

/* For a reader with table grants. A hidden table that is renamed to one of them brings rows that it has not seen. This
 * writes exactly one event, because clients compute their position by counting. */
static void put_filtered_schema_change(writer *w, rq_bytes sql) {
        RQ_CLEANUP(sql_ddl_done) sql_ddl ddl = {0};
        RQ_CLEANUP(rq_freep) char *subject = NULL;
        note(w, sql_ddl_read(sql, &ddl));
        note(w, sql_ddl_read_subject(sql, &subject));
        if (subject != NULL && may_read(w->filter, rq_bytes_text(subject))) {
                put_member(w, "{\"op\":\"SCHEMA\",\"table\":", rq_bytes_text(subject));
                put_member(w, ",\"sql\":", sql_start(sql)); /* a comment before it may be about something else */
        } else if (w->error >= 0 && ddl.kind == DDL_RENAME_TABLE && is_wanted(w, rq_bytes_text(ddl.new_name))) {
                put_member(w, "{\"op\":\"RELOAD\",\"table\":", rq_bytes_text(ddl.new_name));
        } else {
                put(w, "{\"op\":\"SCHEMA\"");
        }
}

static void text_change(writer *w, change_kind kind, bool told) {
        rq_bytes text = {0};
        check(w, change_get_bytes(&w->in, &text));
        if (w->error < 0 || !told || w->filter->as_rqlite ||
            (kind == CHANGE_RELOAD && text.size > 0 && !is_wanted(w, text)))
                return;
        open_event(w, kind == CHANGE_RELOAD ? text : (rq_bytes) {0});
        if (kind == CHANGE_SCHEMA && !reads_all(w->filter)) {
                put_filtered_schema_change(w, text);
        } else {
                put(w, kind == CHANGE_SCHEMA ? "{\"op\":\"SCHEMA\"" : "{\"op\":\"RELOAD\"");
                if (text.size > 0)
                        put_member(w, kind == CHANGE_SCHEMA ? ",\"sql\":" : ",\"table\":", text);
        }
        put(w, "}");
}

static void read_entry(writer *w, const change_cursor *from) {
        uint64_t index = 0, clock_us = 0, sequence = 0;
        check(w, change_get_number(&w->in, &index) && change_get_number(&w->in, &clock_us) &&
                         change_get_number(&w->in, &sequence));
        if (w->error >= 0 && index != w->index)
                close_line(w, true);
        w->first_sequence = index == from->index && from->sequence > sequence ? from->sequence : sequence;
        w->index = index;
        w->clock_us = clock_us;
        w->sequence = sequence;
}

static void writer_done(writer *w) {
        rq_buf_done(&w->tables);
        rq_buf_done(&w->keys);
        rq_buf_done(&w->types);
}

rq_err change_json_write(rq_bytes piece, bool goes_on, const change_filter *filter, change_cursor *cursor,
                         rq_buf *out) {
        RQ_CLEANUP(writer_done) writer w = { .in = { .bytes = piece }, .filter = filter, .out = out };
        const size_t size_before = out->size;
        while (w.in.at < piece.size && w.error >= 0) {
                uint8_t kind = 0;
                const size_t at = w.in.at;
                check(&w, change_get_byte(&w.in, &kind));
                if (kind == CHANGE_ENTRY) {
                        read_entry(&w, cursor);
                        if (filter->database == NULL || w.index <= filter->last_index || w.error < 0)
                                continue;
                        *cursor = (change_cursor) { .index = w.index };
                        return RQ_OK;
                }
                if (kind == CHANGE_ORIGIN) {
                        check(&w, change_get_origin(&w.in, &(change_origin) {0}));
                        continue;
                }
                if (kind == CHANGE_CROSSING) {
                        check(&w, change_get_word(&w.in, &(uint64_t) {0}));
                        continue;
                }
                if (kind == CHANGE_STATE) {
                        check(&w, change_get_state(&w.in, &(rq_bytes) {0}, &(change_state) {0}));
                        continue;
                }
                if (kind == CHANGE_TABLE) {
                        read_table(&w);
                        continue;
                }
                check(&w, at > 0 && kind >= CHANGE_INSERT && kind <= CHANGE_RELOAD);
                if (w.error < 0)
                        break;
                const bool told = w.index > cursor->index ||
                                  (w.index == cursor->index && w.sequence >= cursor->sequence);
                if (told && out->size >= filter->bytes_max) {
                        close_line(&w, false);
                        *cursor = (change_cursor) { .index = w.index, .sequence = w.sequence };
                        return w.error;
                }
                if (kind == CHANGE_SCHEMA || kind == CHANGE_RELOAD)
                        text_change(&w, (change_kind) kind, told);
                else
                        row_change(&w, (change_kind) kind, told);
                w.sequence++;
        }
        if (w.error < 0) {
                out->size = size_before; /* it may end amid a change */
                return w.error;
        }
        close_line(&w, !goes_on);
        if (!goes_on && w.index >= cursor->index)
                *cursor = (change_cursor) { .index = w.index + 1 };
        else if (w.index > cursor->index || (w.index == cursor->index && w.sequence > cursor->sequence))
                *cursor = (change_cursor) { .index = w.index, .sequence = w.sequence };
        return w.error;
}
