#include "undo/planner.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/checksum.h"
#include "core/sql_start.h"
#include "load_changes.h"
#include "log/log.h"
#include "size_limit.h"
#include "sqlite/connection.h"
#include "undo/decision.h"
#include "undo/lineage.h"
#include "undo/migration_records.h"
#include "undo/preview.h"
#include "undo/virtual_tables.h"

enum { STEP_READ_BYTES = 2 * 1024 * 1024, LAST_CHUNK_BYTES = 256 * 1024, COLUMNS_MAX = 32767, ATTEMPTS_MAX = 100 };

/* The passes in their order. Each reads one range of one log. An undo's steps run backward, except in tables from which
 * the requests only deleted: in recorded order, their rows fill pages. */
typedef enum pass {
        SURVEY_PATCH, SURVEY_LATER, DRAFT_FORWARD, DRAFT_BACKWARD, FOLLOW, DECIDE_FORWARD, DECIDE_BACKWARD, CONFIRM
} pass;

/* Where a piece begins. */
typedef struct position {
        change_place place;
        uint64_t index;      /* the entry to read next */
        uint64_t statements; /* schema changes since the patch began */
} position;

typedef struct row_item { change_item item; lineage_version *version; } row_item;
typedef struct piece_table { lineage_version *version; uint64_t statements; } piece_table;

struct planner {
        planner_request request;
        change_origin origin;
        planner_state failure; /* PLANNER_WORKING: none */
        uint64_t failed_index;
        const change_filter *filter; /* during a step */

        pass pass;
        change_log *log;
        position at, followed;
        uint64_t last, surveyed; /* entries: of the pass; the last that the lineage knows */
        rq_buf marks;            /* position: of each piece of the patch */
        size_t marks_left;       /* in a backward pass */
        rq_buf piece, tables, rows; /* the latter two: piece_table, row_item */

        lineage *lineage;
        planning planning;
        effects effects;
        plan_writer draft;
        decision decision;
        preview *preview;
        loss refusal;
        uint64_t patch_rows, added_bytes, removed_bytes;
        uint64_t written_bytes, flushed_bytes, script_at, result_at; /* in the plan */
        uint32_t attempts;
        bool has_migrations, has_steps[2]; /* the latter: backward, forward */
};

static bool is_branch(const planner *p) { return p->request.branch != NULL; }
static bool is_backward(const planner *p) { return p->pass == DRAFT_BACKWARD || p->pass == DECIDE_BACKWARD; }
static bool is_well(const planner *p) { return p->failure == PLANNER_WORKING && p->planning.outcome.error >= 0; }
static void note(planner *p, rq_err r) { planning_note(&p->planning, r); }

static bool in_patch(const planner *p, uint64_t index) {
        return is_branch(p) ? p->log == p->request.branch : index <= p->request.last;
}

static void fail(planner *p, planner_state why, uint64_t index) {
        if (!is_well(p))
                return;
        p->failure = why;
        p->failed_index = index;
}

static void begin_pass(planner *p, pass next) {
        const planner_request *r = &p->request;
        const bool of_later = next == SURVEY_LATER || next == FOLLOW || next == CONFIRM;
        /* Changes that an undo keeps, because they are in other tables, lie within its own range. */
        const uint64_t first = of_later && is_branch(p) ? r->branch_base + 1 : next == SURVEY_LATER ? r->last + 1
                                                                                                    : r->first;
        p->pass = next;
        p->log = !of_later && is_branch(p) ? r->branch : r->database;
        p->at = (position) { .index = first, .statements = next == SURVEY_LATER ? p->at.statements : 0 };
        if (next == CONFIRM)
                p->at = p->followed;
        p->last = of_later ? change_log_span_get(r->database).newest : r->last;
        if (!of_later && next != SURVEY_PATCH && lineage_last_restore(p->lineage) > p->last)
                p->last = lineage_last_restore(p->lineage);
        p->marks_left = p->has_steps[0] ? p->marks.size / sizeof(position) : 0;
        if (next == DECIDE_FORWARD && !p->has_steps[1])
                p->last = 0;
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
        p->planning = (planning) { .is_branch = is_branch(p), .foreign_keys = request->foreign_keys,
                                   .outcome.left = calloc(UNDO_LISTED_MAX, sizeof(undo_left)) };
        p->draft.planning = &p->planning;
        bool *columns = calloc(3, COLUMNS_MAX + 1);
        p->decision = (decision) { .planning = &p->planning, .effects = &p->effects, .pending = columns };
        p->lineage = lineage_new(is_branch(p) ? 0 : request->first - 1);
        p->written_bytes = LOAD_CHANGES_MAGIC_BYTES;
        p->preview = request->is_preview ? preview_new(&p->planning, request->files) : NULL;
        if (p->lineage == NULL || columns == NULL || p->planning.outcome.left == NULL || !is_well(p))
                return planner_free(p);
        p->decision.kept = columns + COLUMNS_MAX + 1;
        p->decision.step.uses = (uint8_t *) p->decision.kept + COLUMNS_MAX + 1;
        begin_pass(p, SURVEY_PATCH);
        return p;
}

planner *planner_free(planner *p) {
        if (p == NULL)
                return NULL;
        (void) trial_free(p->decision.trial);
        (void) losses_free(p->decision.losses);
        (void) preview_free(p->preview);
        free(p->decision.pending);
        effects_done(&p->effects);
        (void) lineage_free(p->lineage);
        omissions_done(&p->planning.outcome.omitted);
        free(p->planning.outcome.left);
        free(p->planning.subjects);
        catalog_clear(&p->planning.now);
        rq_buf *const buffers[] = { &p->marks, &p->piece, &p->tables, &p->rows, &p->decision.halfway,
                                    &p->planning.schema_requests };
        for (size_t i = 0; i < sizeof buffers / sizeof buffers[0]; i++)
                rq_buf_done(buffers[i]);
        free(p);
        return NULL;
}

uint64_t planner_index(const planner *p) { return p->failed_index; }

uint64_t planner_growth_bytes(const planner *p) {
        return p->pass >= FOLLOW && p->added_bytes > p->removed_bytes ? p->added_bytes - p->removed_bytes : 0;
}

static uint64_t stored_bytes(const catalog_table *t, const row_image *row) {
        uint64_t bytes = STORED_ROW_BYTES;
        if (row->cells == NULL)
                return 0;
        for (const change_cell *c = row->cells; c < row->cells + t->column_count; c++)
                bytes += STORED_VALUE_BYTES + c->bytes.size;
        return bytes;
}

/* --- changes ---------------------------------------------------------------------------------- */

/* A change that is not of a row. */
static void take_other(planner *p, const change_item *item) {
        const bool is_sql = item->kind == CHANGE_SCHEMA, of_patch = in_patch(p, item->index),
                   is_load = item->kind == CHANGE_RELOAD && item->text.size == 0;
        omissions *omitted = &p->planning.outcome.omitted;
        p->at.statements += is_sql;
        if (is_branch(p) && of_patch && (is_sql || is_load))
                fail(p, PLANNER_BRANCH_SCHEMA, item->index);
        else if (is_load)
                fail(p, PLANNER_REPLACED, item->index);
        else if (item->kind != CHANGE_STATE && p->pass <= SURVEY_LATER)
                note(p, (is_sql ? lineage_add_statement : lineage_add_reload)(p->lineage, item, of_patch));
        else if (item->kind != CHANGE_STATE && !of_patch && item->index > p->surveyed)
                fail(p, PLANNER_RETRY, item->index);
        if (p->pass != DRAFT_FORWARD || !of_patch)
                return;
        omissions_visit_other(omitted, item, p->filter);
        if (!is_sql || lineage_is_reverted(p->lineage, p->at.statements))
                return;
        omissions_add(omitted, (omission) { .kind = OMITTED_SCHEMA, .index = item->index,
                                            .name = sql_start(item->text) });
        migration_records_note_statement(&p->planning, item);
}

static uint64_t name_of(const planner *p, const change_item *item) {
        const uint64_t source = p->log == p->request.branch ? p->origin.branch : 0;
        return item->crossing ?: rq_hash_mix(source, item->index) + item->sequence;
}

/* False: a failure. */
static bool read_row(planner *p, const row_item *row, crossing *ret_change) {
        const change_item *item = &row->item;
        *ret_change = (crossing) { .name = name_of(p, item), .index = item->index, .age = lineage_age(row->version),
                                   .is_by_plan = item->crossing != 0 };
        if (!row_change_read(lineage_layout(row->version), rq_buf_bytes(&p->piece), item, &ret_change->change))
                note(p, RQ_ECORRUPT);
        return is_well(p);
}

static void draft(planner *p, const row_item *row, const crossing *planned) {
        const row_change *c = &planned->change;
        const catalog_table *t = c->layout->table;
        subject *s = subject_of(&p->planning, t);
        if (!step_describe(&p->decision.step, planned))
                return;
        effects_watch(&p->effects, planned, p->decision.step.uses);
        s->needs_trial |= c->layout->converts || p->has_migrations || t->owner != NULL || is_migration_table(t);
        s->in_patch = subject_of(&p->planning, t->owner ?: t)->in_patch = true;
        if (planned->is_restored)
                return;
        if (step_is_possible(c))
                plan_put_step(&p->draft, &p->decision.step);
        if (p->decision.losses != NULL)
                losses_watch(p->decision.losses, planned, lineage_is_new_place(row->version, row->item.kind));
        s->has_inserts |= row->item.kind == CHANGE_INSERT;
        s->ages |= column_bit(planned->age);
        p->added_bytes += stored_bytes(t, &c->to);
        p->removed_bytes += stored_bytes(t, &c->from);
}

static void take_step(planner *p, const row_item *row, bool is_restored) {
        const row_layout *layout = lineage_layout(row->version);
        const bool runs_forward = is_branch(p) || is_restored || subject_of(&p->planning, layout->table)->only_inserts,
                   is_due = runs_forward != is_backward(p),
                   checks_values = p->pass == DRAFT_FORWARD && !is_restored && lineage_lacks_columns(row->version);
        crossing planned;
        p->has_steps[runs_forward] = true;
        if ((!is_due && !checks_values) || !read_row(p, row, &planned))
                return;
        if (checks_values)
                lineage_check_values(p->lineage, row->version, &row->item, &p->planning.outcome.omitted);
        planned.is_restored = is_restored;
        if (!is_branch(p) && !is_restored)
                planned.change = row_change_inverse(&planned.change);
        if (is_due && p->pass < FOLLOW)
                draft(p, row, &planned);
        else if (is_due)
                decision_take(&p->decision, &planned);
}

static void follow(planner *p, const row_item *row, const catalog_table *t) {
        subject *s = subject_of(&p->planning, t->owner ?: t);
        const bool may_conflict = s->in_patch || t->is_linked, is_of_undo = row->item.origin.last != 0,
                   may_be_source = p->decision.losses != NULL && losses_have_sample(p->decision.losses) &&
                                   row->item.kind != CHANGE_INSERT && (!is_of_undo || row->item.origin.branch != 0);
        crossing later;
        if ((!may_conflict && !may_be_source) || !read_row(p, row, &later))
                return;
        if (may_be_source)
                losses_check_change(p->decision.losses, &later.change, later.index);
        if (!may_conflict)
                return;
        s->is_written_later = subject_of(&p->planning, t)->needs_trial = true;
        effects_follow(&p->effects, &later, is_of_undo);
}

static void take_row(planner *p, const row_item *row) {
        const change_item *item = &row->item;
        const bool of_patch = in_patch(p, item->index);
        const lineage_role role = lineage_role_of(row->version, item->index, of_patch);
        const catalog_table *t = lineage_layout(row->version)->table;
        if (p->pass == DRAFT_FORWARD && of_patch)
                lineage_check_selection(row->version, item->index, &p->planning.outcome.omitted);
        if (t == NULL || role == LINEAGE_IDLE)
                return;
        subject *s = subject_of(&p->planning, t->owner ?: t);
        s->is_partial |= of_patch && role != LINEAGE_PATCH;
        if (p->pass == CONFIRM) {
                if (s->in_patch || t->is_linked)
                        fail(p, PLANNER_RETRY, item->index);
        } else if (p->pass != FOLLOW) {
                if (role == LINEAGE_PATCH || (role == LINEAGE_RESTORED && item->kind == CHANGE_INSERT && !t->owner))
                        take_step(p, row, role == LINEAGE_RESTORED);
        } else if (role == LINEAGE_KEEP) {
                follow(p, row, t);
        }
}

/* NULL: a failure. */
static lineage_version *version_of(planner *p, const change_walk *walk, const change_item *item) {
        while (is_well(p) && p->tables.size / sizeof(piece_table) <= item->table)
                note(p, rq_buf_append(&p->tables, &(piece_table) {0}, sizeof(piece_table)));
        if (!is_well(p))
                return NULL;
        piece_table *t = (piece_table *) (void *) p->tables.data + item->table;
        const change_table *recorded = change_walk_table(walk, item->table);
        if (t->version != NULL && t->statements == p->at.statements)
                return t->version;
        *t = (piece_table) { .statements = p->at.statements };
        note(p, lineage_find(p->lineage, t->statements, walk->in.bytes, recorded, &t->version));
        return t->version;
}

/* False: the piece continues beyond the range. */
static bool take_piece(planner *p) {
        RQ_CLEANUP(change_walk_done) change_walk walk = { .in = { .bytes = rq_buf_bytes(&p->piece) } };
        row_item row;
        rq_err r = RQ_OK;
        p->tables.size = p->rows.size = 0;
        while (is_well(p) && (r = change_walk_next(&walk, &row.item)) == RQ_OK && row.item.index <= p->last) {
                if (row.item.index < p->at.index)
                        continue;
                if (row.item.kind > CHANGE_DELETE) {
                        take_other(p, &row.item);
                } else if ((row.version = version_of(p, &walk, &row.item)) == NULL) {
                        break;
                } else if (p->pass <= SURVEY_LATER) {
                        p->patch_rows += lineage_add_row(row.version, walk.in.bytes, &row.item, name_of(p, &row.item),
                                                         p->pass == SURVEY_PATCH);
                } else if (is_backward(p)) {
                        note(p, rq_buf_append(&p->rows, &row, sizeof row));
                } else {
                        take_row(p, &row);
                }
        }
        note(p, r == RQ_EAGAIN ? RQ_OK : r);
        for (size_t i = p->rows.size / sizeof row; i-- > 0 && is_well(p);)
                take_row(p, (const row_item *) (const void *) p->rows.data + i);
        return r == RQ_EAGAIN;
}

/* False: the pass is at its end. */
static bool read_piece(planner *p) {
        change_place next;
        change_span span;
        p->piece.size = 0;
        if (is_backward(p) ? p->marks_left == 0 : p->at.index > p->last)
                return false;
        if (is_backward(p))
                p->at = ((const position *) (const void *) p->marks.data)[--p->marks_left];
        const rq_err r = change_log_read(p->log, p->at.index, &p->at.place, &next, &p->piece, &span);
        if (r == RQ_ENOENT)
                fail(p, is_branch(p) && p->log == p->request.database ? PLANNER_BASE_GONE : PLANNER_GONE, p->at.index);
        else if (r != RQ_EAGAIN || is_backward(p))
                note(p, r);
        if (r >= 0 && p->pass == DRAFT_FORWARD)
                note(p, rq_buf_append(&p->marks, &p->at, sizeof p->at));
        if (r < 0 || !take_piece(p)) {
                p->at.index = p->last + 1;
                return is_backward(p);
        }
        p->at.place = next;
        if (span.last > p->at.index)
                p->at.index = span.last <= p->last ? span.last : p->last;
        return true;
}

/* --- between the passes ---------------------------------------------------------------------------- */

/* The catalog may be newer than the survey. A later pass then meets the schema change, and fails. */
static void end_survey(planner *p) {
        planning *all = &p->planning;
        sqlite3 *db = NULL;
        p->surveyed = p->last;
        p->has_migrations = p->at.statements > 0;
        note(p, files_open_snapshot(p->request.files, &db));
        if (db != NULL)
                note(p, connection_error(undo_catalog_read(db, &all->now)));
        (void) sqlite3_close(db);
        all->subjects = calloc((size_t) all->now.table_count + 1, sizeof *all->subjects);
        note(p, all->subjects == NULL ? RQ_ENOMEM : is_well(p) ? lineage_resolve(p->lineage, &all->now, p->filter) : 0);
        effects_init(&p->effects, all, p->patch_rows);
        if (!is_branch(p) && !p->request.is_forced && (p->decision.losses = losses_new(all)) == NULL)
                note(p, RQ_ENOMEM);
        for (lineage_result t = {0}; is_well(p) && lineage_next(p->lineage, &t);)
                if (t.table != NULL)
                        *subject_of(all, t.table) = (subject) {
                                .only_inserts = !is_branch(p) && t.only_deletes, .is_rebuilt = t.is_rebuilt,
                                .is_new = t.is_new, .is_replaced = t.has_predecessor, .dropped_at = t.dropped_at,
                                .named_at = t.named_at,
                        };
}

static void list_tables(planner *p) {
        const undo_outcome *o = &p->planning.outcome;
        for (lineage_result t = {0}; lineage_next(p->lineage, &t);) {
                const char *suffix = t.is_shadow ? strrchr(t.name, '_') : NULL;
                char name[UNDO_NAME_BYTES + 1];
                (void) snprintf(name, sizeof name, "%.*s", suffix != NULL ? (int) (suffix - t.name) : -1, t.name);
                for (uint32_t i = 0; i < o->listed && t.problem != NULL; i++)
                        t.problem = strcmp(o->left[i].table, name) != 0 ? t.problem : NULL;
                if (t.problem != NULL)
                        (void) planning_report(&p->planning, name, NULL, NULL, t.problem);
        }
}

static void begin_attempt(planner *p, const rq_buf *out) {
        undo_outcome *o = &p->planning.outcome;
        p->attempts++;
        o->left_count = o->listed = 0;
        list_tables(p);
        decision_begin_attempt(&p->decision);
        p->script_at = p->written_bytes + out->size;
        begin_pass(p, DECIDE_FORWARD);
}

/* AUTOINCREMENT promises never to reuse an id, so even a strict undo keeps its counters. */
static void name_counters(planning *p, sqlite3 *db) {
        for (const catalog_table *t = p->now.tables; t < p->now.tables + p->now.table_count; t++) {
                const subject *s = subject_of(p, t);
                int counts = 0;
                for (uint32_t i = 0; s->has_inserts && s->attempt.is_written && i < t->column_count; i++)
                        if (t->columns[i].in_key && t->rowid_is_key && t->owner == NULL)
                                (void) sqlite3_table_column_metadata(db, "main", t->name, t->columns[i].name, NULL,
                                                                     NULL, NULL, NULL, &counts);
                if (counts != 0)
                        omissions_add(&p->outcome.omitted,
                                      (omission) { .kind = OMITTED_AUTOINCREMENT, .name = rq_bytes_text(t->name) });
        }
}

static void conclude(planner *p, bool is_decided) {
        undo_outcome *o = &p->planning.outcome;
        sqlite3 *db = trial_connection(p->decision.trial);
        char others[64] = "";
        if (!is_branch(p) || o->left_count == 0)
                virtual_tables_finish(&p->planning, db, &p->decision.script);
        if (is_branch(p))
                omissions_done(&o->omitted);
        if (o->left_count > 1)
                (void) snprintf(others, sizeof others, " (and %" PRIu64 " more)", o->left_count - 1);
        o->is_incomplete = p->request.is_strict && !is_branch(p) && o->left_count + omissions_count(&o->omitted) > 0;
        if (o->is_incomplete)
                (void) snprintf(o->problem, sizeof o->problem, "the listed changes cannot be reverted, and the undo is "
                                "strict. Resolve them, or repeat the undo without strict");
        else if (is_branch(p) && o->left_count > 0)
                (void) snprintf(o->problem, sizeof o->problem, "the branch conflicts with the database: %.80s%s%.100s: "
                                "%.160s%s. Repeat the work on a new branch", o->left->table,
                                o->left->row[0] != '\0' ? ", row " : "", o->left->row, o->left->why, others);
        else if (!is_decided)
                (void) snprintf(o->problem, sizeof o->problem, "skipped rows have too many levels of children");
        else if (p->decision.losses != NULL)
                p->refusal = losses_conclude(p->decision.losses, p->request.first - 1, o->problem);
        o->is_incomplete |= p->refusal != LOSS_NONE;
        if (!is_branch(p) && o->problem[0] == '\0')
                name_counters(&p->planning, db);
        p->result_at = p->written_bytes + plan_put_result(&p->decision.script, &p->origin, p->script_at);
        note(p, o->omitted.error);
        begin_pass(p, CONFIRM);
        if (p->preview != NULL)
                p->last = 0; /* it shows the database as its copy has it */
        else
                p->decision.trial = trial_free(p->decision.trial);
}

static planner_state end_following(planner *p, bool finish, const rq_buf *out) {
        if (!finish && p->preview == NULL)
                return PLANNER_CAUGHT_UP;
        const bool has_copy = p->decision.trial != NULL;
        if (!has_copy && (p->decision.trial = trial_new(p->request.files, &p->effects)) == NULL)
                return PLANNER_WORKING;
        if (!has_copy && p->preview != NULL) { /* without the lock, the copy may have further changes */
                p->last = change_log_span_get(p->log).newest;
                return PLANNER_WORKING;
        }
        p->followed = p->at;
        virtual_tables_begin(&p->planning, trial_connection(p->decision.trial));
        begin_attempt(p, out);
        return PLANNER_WORKING;
}

static planner_state end_pass(planner *p, bool finish, rq_buf *out) {
        if (p->pass == SURVEY_LATER)
                end_survey(p);
        if (p->pass == DRAFT_FORWARD)
                omissions_end(&p->planning.outcome.omitted);
        if (p->pass == DRAFT_BACKWARD && p->decision.losses != NULL)
                losses_check_schema(p->decision.losses, p->lineage, p->request.files);
        if (p->pass == FOLLOW)
                return end_following(p, finish, out);
        if (p->pass == DECIDE_BACKWARD) {
                const bool is_decided = decision_end_attempt(&p->decision);
                if (is_decided || p->attempts == ATTEMPTS_MAX)
                        conclude(p, is_decided);
                else
                        begin_attempt(p, out);
        } else if (p->pass == CONFIRM) {
                if (p->preview == NULL && p->written_bytes + out->size - p->flushed_bytes > LAST_CHUNK_BYTES)
                        return PLANNER_CAUGHT_UP;
                note(p, change_put_word(out, p->result_at) ?: change_put_word(out, p->last));
                return PLANNER_FINISHED;
        } else {
                begin_pass(p, (pass) (p->pass + 1));
        }
        return PLANNER_WORKING;
}

planner_state planner_step(planner *p, const change_filter *filter, bool finish, rq_buf *out) {
        planner_state state = PLANNER_WORKING;
        const rq_err before = p->planning.outcome.error;
        p->filter = filter;
        p->draft.out = p->decision.script.out = out;
        if ((p->pass == FOLLOW || p->pass == CONFIRM) && p->at.index > p->last && p->preview == NULL)
                p->last = change_log_span_get(p->log).newest;
        for (size_t bytes = 0; is_well(p) && state == PLANNER_WORKING && bytes < STEP_READ_BYTES &&
                               out->size < filter->bytes_max; bytes += p->piece.size)
                if (!read_piece(p) && is_well(p))
                        state = end_pass(p, finish, out);
        p->written_bytes += out->size;
        if (state == PLANNER_CAUGHT_UP)
                p->flushed_bytes = p->written_bytes;
        if (p->preview != NULL)
                preview_take(p->preview, out);
        if (p->preview != NULL && state == PLANNER_FINISHED && is_well(p) &&
            !preview_run(p->preview, p->decision.trial, p->refusal, out))
                fail(p, PLANNER_RETRY, 0);
        const rq_err r = p->planning.outcome.error;
        if (r < 0 && r != RQ_EFULL && before >= 0)
                (void) rq_log_error(r, "Cannot prepare an undo or the changes of a branch");
        return r == RQ_EFULL ? PLANNER_TOO_MANY : r < 0 ? PLANNER_RETRY : p->failure ?: state;
}
