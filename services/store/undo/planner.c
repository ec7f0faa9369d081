#include "undo/planner.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "core/sql_start.h"
#include "load_changes.h"
#include "log/log.h"
#include "size_limit.h"
#include "undo/later_changes.h"
#include "undo/lineage.h"
#include "undo/plan_format.h"

enum {
        STEP_READ_BYTES   = 4 * 1024 * 1024,
        FACTS_BYTES       = 256 * 1024, /* of one section, which is less than a chunk */
        PIECE_BYTES_KEPT  = 1024 * 1024,
};

/* The phases in their order. Each reads one range of one log. */
typedef enum phase { SURVEY_PATCH, SURVEY_LATER, COPY_PATCH, CONDENSE } phase;

/* A table of the current piece. */
typedef struct piece_table {
        lineage_version *version;
        uint64_t statements;  /* when `version` was looked up */
        uint32_t copy_number; /* in the section being written, plus 1; 0: it is not there yet */
} piece_table;

struct planner {
        planner_request request;
        change_origin origin;
        phase phase;
        planner_state failure; /* PLANNER_WORKING: none */
        uint64_t failed_index;

        /* The range of the phase. */
        change_log *log;
        change_place place;
        uint64_t first, last;
        uint64_t position;     /* the entry to read next */
        uint64_t statements;   /* schema changes since the patch began */
        uint64_t surveyed;     /* the last entry that the lineage knows */
        uint64_t patch_rows;
        uint64_t added_bytes, removed_bytes; /* by executing the plan */

        rq_buf piece, tables;  /* tables: piece_table */
        uint32_t copied_tables;
        lineage *lineage;
        catalog now;
        later_changes *later;
        const change_filter *filter; /* during a step */
        omissions omitted;
};

static bool is_branch(const planner *p) { return p->request.branch != NULL; }

static bool in_patch(const planner *p, uint64_t index) {
        return is_branch(p) ? p->log == p->request.branch : index <= p->request.last;
}

static void fail(planner *p, planner_state why, uint64_t index) {
        if (p->failure != PLANNER_WORKING)
                return;
        p->failure = why;
        p->failed_index = index;
}

static void note(planner *p, rq_err r) {
        if (r >= 0 || p->failure != PLANNER_WORKING)
                return;
        if (r != RQ_EFULL)
                (void) rq_log_error(r, "Cannot prepare an undo or the changes of a branch");
        fail(p, r == RQ_EFULL ? PLANNER_TOO_MANY : PLANNER_RETRY, 0);
}

static void begin_phase(planner *p, phase next) {
        const planner_request *r = &p->request;
        const bool of_patch = next == SURVEY_PATCH || next == COPY_PATCH;
        p->phase = next;
        p->log = of_patch && is_branch(p) ? r->branch : r->database;
        p->place = (change_place) {0};
        /* Changes that an undo keeps, because they are in other tables, lie within its own range. */
        p->first = !of_patch && is_branch(p) ? r->branch_base + 1 : next == SURVEY_LATER ? r->last + 1 : r->first;
        p->position = p->first;
        p->last = of_patch ? r->last : change_log_span_get(r->database).newest;
        if (next == COPY_PATCH && lineage_last_restore(p->lineage) > p->last)
                p->last = lineage_last_restore(p->lineage);
        if (next != SURVEY_LATER)
                p->statements = 0;
}

planner *planner_new(const planner_request *request) {
        planner *p = calloc(1, sizeof *p);
        if (p == NULL)
                return NULL;
        p->request = *request;
        p->request.branch_id = (rq_bytes) {0};
        p->origin = (change_origin) { .first = request->first, .last = request->last };
        for (size_t i = 0; i < request->branch_id.size; i++)
                p->origin.branch = rq_hash_mix(p->origin.branch, request->branch_id.data[i]) | 1;
        p->lineage = lineage_new(request->branch != NULL ? 0 : request->first - 1);
        begin_phase(p, SURVEY_PATCH);
        return p->lineage != NULL ? p : planner_free(p);
}

planner *planner_free(planner *p) {
        if (p == NULL)
                return NULL;
        (void) later_changes_free(p->later);
        (void) lineage_free(p->lineage);
        omissions_done(&p->omitted);
        catalog_clear(&p->now);
        rq_buf_done(&p->piece);
        rq_buf_done(&p->tables);
        free(p);
        return NULL;
}

uint64_t planner_index(const planner *p) { return p->failed_index; }

uint64_t planner_growth_bytes(const planner *p) {
        return p->phase == CONDENSE && p->added_bytes > p->removed_bytes ? p->added_bytes - p->removed_bytes : 0;
}

static uint64_t stored_bytes(const catalog_table *t, const row_image *row) {
        uint64_t bytes = STORED_ROW_BYTES;
        if (row->cells == NULL)
                return 0;
        for (const change_cell *c = row->cells; c < row->cells + t->column_count; c++)
                bytes += STORED_VALUE_BYTES + (c->kind == VALUE_TEXT || c->kind == VALUE_BLOB ? c->bytes.size : 0);
        return bytes;
}

static void count_growth(planner *p, const row_change *recorded) {
        const row_change change = is_branch(p) ? *recorded : row_change_inverse(recorded);
        p->added_bytes += stored_bytes(change.layout->table, &change.to);
        p->removed_bytes += stored_bytes(change.layout->table, &change.from);
}

/* --- sections ------------------------------------------------------------------------------ */

static size_t begin_section(planner *p, plan_section kind, rq_buf *out) {
        const size_t start = out->size;
        const uint8_t head[LOAD_CHANGES_SIZE_BYTES + 1] = { [LOAD_CHANGES_SIZE_BYTES] = (uint8_t) kind };
        note(p, rq_buf_append(out, head, sizeof head));
        return start;
}

/* An empty section is dropped. */
static void end_section(planner *p, size_t start, rq_buf *out) {
        uint8_t size[LOAD_CHANGES_SIZE_BYTES];
        if (p->failure != PLANNER_WORKING || out->size == start + sizeof size + 1) {
                out->size = start;
                return;
        }
        rq_put_u32(size, (uint32_t) (out->size - start - sizeof size));
        memcpy(out->data + start, size, sizeof size);
        note(p, rq_buf_append(out, size, sizeof size));
}

static void put_numbers(planner *p, plan_section kind, const uint64_t *numbers, size_t count, rq_buf *out) {
        const size_t start = begin_section(p, kind, out);
        for (size_t i = 0; i < count; i++)
                note(p, change_put_number(out, numbers[i]));
        end_section(p, start, out);
}

static void put_table(planner *p, const row_layout *layout, const change_table *recorded, rq_buf *out) {
        RQ_CLEANUP(rq_buf_done) rq_buf reference = {0};
        note(p, change_put_kind(out, CHANGE_TABLE));
        note(p, change_put_number(out, recorded->flags | (layout->converts ? PLAN_TABLE_CONVERTS : 0) |
                                               (p->phase == CONDENSE ? PLAN_TABLE_RECHECKS : 0)));
        note(p, change_put_bytes(out, rq_bytes_text(layout->table->name)));
        note(p, change_put_number(out, layout->count));
        for (uint32_t i = 0; i < layout->count; i++) {
                const int position = layout->positions[i];
                const uint64_t flags = position >= 0 && layout->stable[position] ? PLAN_COLUMN_STABLE : 0;
                reference.size = 0;
                note(p, change_put_number(&reference, (uint64_t) (position + 1) * 2 + flags));
                note(p, change_put_bytes(out, rq_buf_bytes(&reference)));
        }
}

/* Copies the change, with the number that its table has in the plan. */
static void put_row(planner *p, const change_walk *walk, const change_item *item, change_kind kind, piece_table *t,
                    rq_buf *out) {
        change_reader values = { .bytes = walk->in.bytes, .at = item->at + 1 };
        uint64_t recorded_number;
        if (t->copy_number == 0) {
                put_table(p, lineage_layout(t->version), change_walk_table(walk, item->table), out);
                t->copy_number = ++p->copied_tables;
        }
        (void) change_get_number(&values, &recorded_number);
        note(p, change_put_kind(out, kind));
        note(p, change_put_number(out, t->copy_number - 1));
        note(p, rq_buf_append(out, values.bytes.data + values.at, item->end - values.at));
}

static void put_notes(planner *p, rq_buf *out) {
        RQ_CLEANUP(rq_table_done) rq_table named = {0};
        lineage_result t;
        for (size_t cursor = 0; lineage_next(p->lineage, &cursor, &t);) {
                if (t.is_new && t.table != NULL && t.table->kind == CATALOG_VIRTUAL)
                        note(p, later_changes_mark_stale(p->later, t.table,
                                                         t.is_restored ? INDEX_RESTORED : INDEX_UNRELATED));
                const unsigned states = (t.is_new ? TABLE_REBUILT : 0U) | (t.has_predecessor ? TABLE_REPLACED : 0U);
                if (t.table != NULL && t.table->kind == CATALOG_ORDINARY)
                        note(p, later_changes_mark_table(p->later, t.table, states));
                const char *suffix = t.is_shadow ? strrchr(t.name, '_') : NULL;
                const rq_bytes name = rq_bytes_of(t.name, suffix != NULL ? (size_t) (suffix - t.name) : strlen(t.name));
                const uint64_t key = row_cell_hash(0, &(change_cell) { .kind = VALUE_TEXT, .bytes = name });
                if (t.problem == NULL || rq_table_get(&named, key) != NULL)
                        continue;
                note(p, rq_table_put(&named, key, p));
                const size_t start = begin_section(p, PLAN_NOTE, out);
                note(p, change_put_bytes(out, name));
                note(p, change_put_bytes(out, rq_bytes_text(t.problem)));
                end_section(p, start, out);
        }
}

static void put_rules(planner *p, rq_buf *out) {
        put_numbers(p, PLAN_RULES, (const uint64_t[]) { p->request.is_strict ? PLAN_STRICT : 0 }, 1, out);
        omissions_end(&p->omitted);
        note(p, p->omitted.error);
        for (size_t i = 0; i < omissions_count(&p->omitted); i++) {
                const omission one = omissions_at(&p->omitted, i);
                const size_t start = begin_section(p, PLAN_OMISSION, out);
                note(p, change_put_number(out, one.index));
                note(p, change_put_state(out, one.name, (change_state) { one.kind, one.detail }));
                end_section(p, start, out);
        }
}

/* --- changes ---------------------------------------------------------------------------------- */

static bool is_surveying(const planner *p) { return p->phase == SURVEY_PATCH || p->phase == SURVEY_LATER; }

static void take_statement(planner *p, const change_item *item) {
        const bool is_sql = item->kind == CHANGE_SCHEMA, of_patch = in_patch(p, item->index);
        p->statements += is_sql;
        if (is_branch(p) && of_patch && (is_sql || item->text.size == 0))
                fail(p, PLANNER_BRANCH_SCHEMA, item->index);
        else if (!is_sql && item->text.size == 0)
                fail(p, PLANNER_REPLACED, item->index);
        else if (is_surveying(p))
                note(p, is_sql ? lineage_add_statement(p->lineage, item, of_patch)
                               : lineage_add_reload(p->lineage, item, of_patch));
        else if (is_sql && !of_patch && item->index > p->surveyed)
                fail(p, PLANNER_RETRY, item->index);
}

/* A change that is not of a row. */
static void take_other(planner *p, const change_item *item) {
        if (item->kind != CHANGE_STATE)
                take_statement(p, item);
        if (p->phase != COPY_PATCH || !in_patch(p, item->index))
                return;
        omissions_visit_other(&p->omitted, item, p->filter);
        if (item->kind == CHANGE_SCHEMA && !lineage_is_reverted(p->lineage, p->statements))
                omissions_add(&p->omitted, (omission) { .kind = OMITTED_SCHEMA, .index = item->index,
                                                        .name = sql_start(item->text) });
}

/* NULL: a failure. */
static piece_table *table_of(planner *p, const change_walk *walk, const change_item *item) {
        static const piece_table unknown = {0};
        while (p->failure == PLANNER_WORKING && p->tables.size / sizeof unknown <= item->table)
                note(p, rq_buf_append(&p->tables, &unknown, sizeof unknown));
        if (p->failure != PLANNER_WORKING)
                return NULL;
        piece_table *t = (piece_table *) (void *) p->tables.data + item->table;
        const change_table *recorded = change_walk_table(walk, item->table);
        if (t->version != NULL && t->statements == p->statements)
                return t;
        *t = (piece_table) { .statements = p->statements };
        if (is_surveying(p))
                note(p, lineage_add_table(p->lineage, walk->in.bytes, recorded, &t->version));
        else
                note(p, lineage_find(p->lineage, p->statements, walk->in.bytes, recorded, &t->version));
        return t->version != NULL ? t : NULL;
}

static void take_row(planner *p, const change_walk *walk, const change_item *item, rq_buf *out) {
        const bool of_patch = in_patch(p, item->index);
        piece_table *t = table_of(p, walk, item);
        row_change change;
        if (t == NULL)
                return;
        if (is_surveying(p)) {
                lineage_add_row(t->version, item->index, of_patch);
                p->patch_rows += of_patch;
                return;
        }
        const lineage_role role = lineage_role_of(t->version, item->index, of_patch);
        const row_layout *layout = lineage_layout(t->version);
        if (p->phase == COPY_PATCH && of_patch)
                lineage_check_selection(t->version, item->index, &p->omitted);
        if (layout->table == NULL)
                return;
        const bool is_restored = role == LINEAGE_RESTORED && item->kind == CHANGE_INSERT && layout->table->is_linked;
        if (of_patch && role != LINEAGE_PATCH)
                note(p, layout->table->owner != NULL
                                ? later_changes_mark_stale(p->later, layout->table->owner, INDEX_UNRELATED)
                                : later_changes_mark_table(p->later, layout->table, TABLE_PARTIAL));
        if (!is_restored && role != (p->phase == COPY_PATCH ? LINEAGE_PATCH : LINEAGE_KEEP))
                return;
        if (!row_change_read(layout, walk->in.bytes, item, &change)) {
                note(p, RQ_ECORRUPT);
                return;
        }
        if (p->phase == COPY_PATCH)
                later_changes_watch(p->later, item, &change);
        if (role == LINEAGE_PATCH) {
                lineage_check_values(p->lineage, t->version, item, &p->omitted);
                put_row(p, walk, item, item->kind, t, out);
                count_growth(p, &change);
        } else if (role == LINEAGE_KEEP) {
                note(p, later_changes_add(p->later, item, &change));
                if (layout->table->owner != NULL)
                        note(p, later_changes_mark_table(p->later, layout->table->owner, TABLE_WRITTEN));
        } else if (p->phase == CONDENSE && later_changes_is_orphan(p->later, &change)) {
                /* The load has restored it unchecked. Undoing these two deletes it, and restores it by the rules. */
                put_row(p, walk, item, CHANGE_DELETE, t, out);
                put_row(p, walk, item, CHANGE_INSERT, t, out);
        }
}

/* False: the piece continues beyond the range. */
static bool take_piece(planner *p, rq_buf *out) {
        RQ_CLEANUP(change_walk_done) change_walk walk = { .in = { .bytes = rq_buf_bytes(&p->piece) } };
        const size_t start = begin_section(p, PLAN_ROWS, out);
        change_item item;
        rq_err r = RQ_OK;
        p->tables.size = 0;
        p->copied_tables = 0;
        while (p->failure == PLANNER_WORKING && (r = change_walk_next(&walk, &item)) == RQ_OK &&
               item.index <= p->last) {
                if (item.index < p->position)
                        continue;
                if (item.kind > CHANGE_DELETE)
                        take_other(p, &item);
                else
                        take_row(p, &walk, &item, out);
        }
        note(p, r == RQ_EAGAIN ? RQ_OK : r);
        end_section(p, start, out);
        return r == RQ_EAGAIN;
}

static void fail_as_gone(planner *p) {
        fail(p, is_branch(p) && p->log == p->request.database ? PLANNER_BASE_GONE : PLANNER_GONE, p->position);
}

/* Reads one piece. False: the range is at its end. */
static bool read_piece(planner *p, rq_buf *out) {
        change_place next;
        change_span span;
        p->piece.size = 0;
        if (p->piece.capacity > PIECE_BYTES_KEPT)
                rq_buf_done(&p->piece);
        if (p->position > p->last)
                return false;
        const rq_err r = change_log_read(p->log, p->position, &p->place, &next, &p->piece, &span);
        if (r == RQ_ENOENT)
                fail_as_gone(p);
        else if (r != RQ_EAGAIN)
                note(p, r);
        if (r < 0 || !take_piece(p, out)) {
                p->position = p->last + 1;
                return false;
        }
        p->place = next;
        if (span.last > p->position)
                p->position = span.last <= p->last ? span.last : p->last;
        return true;
}

/* --- phases -------------------------------------------------------------------------------------- */

static void read_catalog(planner *p) {
        sqlite3 *db = NULL;
        note(p, files_open_reader(p->request.files, &db));
        if (db == NULL)
                return;
        int code = sqlite3_exec(db, "BEGIN", NULL, NULL, NULL);
        if (code == SQLITE_OK)
                code = catalog_read(db, &p->now);
        note(p, code == SQLITE_OK ? RQ_OK : code == SQLITE_NOMEM ? RQ_ENOMEM : RQ_EIO);
        (void) sqlite3_close(db);
}

/* The catalog may be newer than the survey. The last pass then meets the schema change, and fails. */
static void end_survey(planner *p, rq_buf *out) {
        p->surveyed = p->last;
        read_catalog(p);
        if (p->failure == PLANNER_WORKING)
                note(p, lineage_resolve(p->lineage, &p->now, p->filter));
        if (p->failure != PLANNER_WORKING)
                return;
        p->later = later_changes_new(&p->now, &p->origin, p->patch_rows, p->request.has_rules);
        if (p->later == NULL) {
                note(p, RQ_ENOMEM);
                return;
        }
        put_numbers(p, PLAN_ORIGIN, (const uint64_t[]) { p->origin.first, p->origin.last, p->origin.branch }, 3, out);
}

static planner_state put_facts(planner *p, bool finish, rq_buf *out) {
        const bool ends = finish && out->size == 0 && later_changes_pending_bytes(p->later) <= FACTS_BYTES;
        const size_t start = begin_section(p, PLAN_FACTS, out);
        note(p, later_changes_take(p->later, FACTS_BYTES, out));
        end_section(p, start, out);
        if (ends)
                put_numbers(p, PLAN_END, &p->last, 1, out);
        if (later_changes_pending_bytes(p->later) > 0)
                return PLANNER_WORKING;
        return ends ? PLANNER_FINISHED : PLANNER_CAUGHT_UP;
}

planner_state planner_step(planner *p, const change_filter *filter, bool finish, rq_buf *out) {
        planner_state state = PLANNER_WORKING;
        p->filter = filter;
        if (p->phase == CONDENSE && p->position > p->last)
                p->last = change_log_span_get(p->log).newest;
        for (size_t bytes = 0; p->failure == PLANNER_WORKING && state == PLANNER_WORKING && bytes < STEP_READ_BYTES &&
                               out->size < filter->bytes_max; bytes += p->piece.size) {
                if (read_piece(p, out) || p->failure != PLANNER_WORKING)
                        continue;
                if (p->phase == CONDENSE) {
                        state = put_facts(p, finish, out);
                        continue;
                }
                if (p->phase == SURVEY_LATER)
                        end_survey(p, out);
                else if (p->phase == COPY_PATCH)
                        put_notes(p, out);
                if (p->phase == COPY_PATCH && p->request.has_rules)
                        put_rules(p, out);
                begin_phase(p, (phase) (p->phase + 1));
        }
        return p->failure != PLANNER_WORKING ? p->failure : state;
}
