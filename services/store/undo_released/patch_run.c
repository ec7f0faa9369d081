#include "undo_released/patch_run.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "undo_released/patch_links.h"
#include "undo_released/patch_step.h"
#include "undo_released/patch_virtual.h"
#include "undo_released/plan_file.h"
#include "undo/undo_keys.h"

/* Each attempt reaches one more level of children whose parents were left out. */
enum { ATTEMPTS_MAX = 32, COLUMNS_MAX = 32767 };

/* Which tables a pass over the plan handles. */
typedef enum pass {
        PASS_SURVEY,
        PASS_EXACT,   /* the shadow tables of virtual tables that are patched exactly */
        PASS_DELETED, /* tables from which the undone requests only deleted. In recorded order, their rows fill pages */
        PASS_OTHERS,
} pass;

typedef struct run {
        patch patch;
        plan_file file;
        pass pass;
        bool knows_rules;
        rq_table tables;  /* patch_table, by the hash of its description */
        rq_buf items;     /* change_item: of the current section */
        rq_buf numbered;  /* patch_table *: by their numbers in it */
} run;

/* --- tables ----------------------------------------------------------------------------------- */

static rq_err read_layout(const patch *p, rq_bytes section, const change_table *recorded, row_layout *ret_layout) {
        const catalog_table *t = catalog_named(&p->catalog, recorded->name);
        change_reader in = { .bytes = section, .at = recorded->names_at };
        if (t == NULL || t->kind == CATALOG_VIRTUAL || recorded->columns > COLUMNS_MAX)
                return RQ_EPROTO;
        const rq_err r = row_layout_init(ret_layout, t, recorded);
        ret_layout->converts = (recorded->flags & PLAN_TABLE_CONVERTS) != 0;
        ret_layout->rechecks = (recorded->flags & PLAN_TABLE_RECHECKS) != 0;
        for (uint32_t i = 0; r >= 0 && i < ret_layout->count; i++) {
                change_reader text = {0};
                uint64_t reference;
                if (!change_get_bytes(&in, &text.bytes) || !change_get_number(&text, &reference) ||
                    reference / 2 > t->column_count) {
                        row_layout_done(ret_layout);
                        return RQ_EPROTO;
                }
                ret_layout->positions[i] = (int) (reference / 2) - 1;
                if (reference / 2 > 0)
                        ret_layout->stable[reference / 2 - 1] = (reference & PLAN_COLUMN_STABLE) != 0;
        }
        return r;
}

/* NULL: a failure. */
static patch_table *table_for(run *r, rq_bytes section, const change_table *recorded) {
        patch *p = &r->patch;
        const rq_bytes description = rq_bytes_of(section.data + recorded->at, recorded->end - recorded->at);
        const uint64_t key = row_cell_hash(0, &(change_cell) { .kind = VALUE_BLOB, .bytes = description });
        patch_table *t = rq_table_get(&r->tables, key);
        row_layout layout;
        if (t != NULL)
                return t;
        const rq_err e = read_layout(p, section, recorded, &layout);
        patch_check(p, e);
        if (e < 0)
                return NULL;
        t = patch_table_new(p->functions, &layout, &patch_subject_of(p, layout.table)->index);
        if (t != NULL && rq_table_put(&r->tables, key, t) >= 0)
                return t;
        patch_check(p, RQ_ENOMEM);
        return patch_table_free(t);
}

static void close_tables(run *r) {
        uint64_t key;
        size_t cursor = 0;
        for (patch_table *t; (t = rq_table_next(&r->tables, &cursor, &key)) != NULL;)
                (void) patch_table_free(t);
        rq_table_done(&r->tables);
}

static pass pass_of(const patch *p, const catalog_table *t) {
        if (t->owner != NULL && patch_subject_of(p, t->owner)->is_exact)
                return PASS_EXACT;
        if (t->owner != NULL && !patch_virtual_is_content(t))
                return PASS_SURVEY;
        return patch_subject_of(p, t)->only_deletes && !patch_is_branch(p) ? PASS_DELETED : PASS_OTHERS;
}

/* --- sections ----------------------------------------------------------------------------------- */

static void survey_row(patch *p, const catalog_table *t, change_kind kind) {
        patch_subject *subject = patch_subject_of(p, t);
        subject->only_deletes = (subject->only_deletes || !subject->in_patch) && kind == CHANGE_DELETE;
        subject->has_inserts |= kind == CHANGE_INSERT;
        subject->has_deletes |= kind == CHANGE_DELETE;
        subject->in_patch = true;
        if (t->owner != NULL)
                patch_subject_of(p, t->owner)->in_patch = true;
}

static void take_row(run *r, rq_bytes section, const change_item *item, patch_table *table) {
        patch *p = &r->patch;
        const row_layout *layout = patch_table_layout(table);
        row_change change;
        if (r->pass == PASS_SURVEY) {
                survey_row(p, layout->table, item->kind);
                return;
        }
        if (pass_of(p, layout->table) != r->pass)
                return;
        if (!row_change_read(layout, section, item, &change)) {
                patch_check(p, RQ_EPROTO);
                return;
        }
        if (!patch_is_branch(p))
                change = row_change_inverse(&change);
        patch_step_take(p, table, &change);
        if (r->pass == PASS_EXACT && patch_subject_of(p, layout->table)->has_conflicts) {
                patch_subject_of(p, layout->table->owner)->is_exact = false;
                p->must_repeat = true;
        }
}

static void take_rows(run *r, rq_bytes section) {
        RQ_CLEANUP(change_walk_done) change_walk walk = { .in = { .bytes = section } };
        patch *p = &r->patch;
        change_item item;
        rq_err e;
        r->items.size = r->numbered.size = 0;
        while ((e = change_walk_next(&walk, &item)) == RQ_OK && item.kind <= CHANGE_DELETE)
                patch_check(p, rq_buf_append(&r->items, &item, sizeof item));
        patch_check(p, e == RQ_EAGAIN ? RQ_OK : e == RQ_ENOMEM ? e : RQ_EPROTO);
        for (uint32_t i = 0; i < change_walk_tables(&walk) && patch_continues(p); i++) {
                const patch_table *t = table_for(r, section, change_walk_table(&walk, i));
                patch_check(p, rq_buf_append(&r->numbered, (const void *) &t, sizeof(patch_table *)));
        }
        const change_item *items = (const change_item *) (const void *) r->items.data;
        patch_table **tables = (patch_table **) (void *) r->numbered.data;
        const size_t count = r->items.size / sizeof item;
        for (size_t i = 0; i < count && patch_continues(p); i++) {
                const change_item *next = &items[r->file.backward ? count - 1 - i : i];
                take_row(r, section, next, tables[next->table]);
        }
}

static void take_facts(patch *p, rq_bytes section) {
        for (size_t at = 0; at + PLAN_FACT_BYTES <= section.size; at += PLAN_FACT_BYTES)
                (void) facts_set(&p->planned, rq_get_u64(section.data + at),
                                 rq_get_u64(section.data + at + sizeof(uint64_t)) & INT64_MAX);
        patch_check(p, p->planned.error);
}

static void take_note(patch *p, rq_bytes section) {
        change_reader in = { .bytes = section };
        rq_bytes table, why;
        if (!change_get_bytes(&in, &table) || !change_get_bytes(&in, &why)) {
                patch_check(p, RQ_EPROTO);
                return;
        }
        char *name = strndup((const char *) table.data, table.size), *text = strndup((const char *) why.data, why.size);
        patch_check(p, name != NULL && text != NULL ? RQ_OK : RQ_ENOMEM);
        if (name != NULL && text != NULL)
                patch_report_table(p, name, text);
        free(name);
        free(text);
}

static void take_rules(patch *p, change_reader *in) {
        uint64_t flags = 0;
        patch_check(p, change_get_number(in, &flags) && flags <= PLAN_STRICT ? RQ_OK : RQ_EPROTO);
        p->has_rules = true;
        p->is_strict = flags == PLAN_STRICT;
}

static void take_omission(patch *p, change_reader *in) {
        uint64_t index;
        rq_bytes name;
        change_state state;
        if (change_get_number(in, &index) && change_get_state(in, &name, &state))
                omissions_add(&p->outcome->omitted, (omission) { state.kind, index, name, state.detail });
        else
                patch_check(p, RQ_EPROTO);
        patch_check(p, p->outcome->omitted.error);
}

static void take_section(run *r, plan_section kind, rq_bytes section) {
        patch *p = &r->patch;
        change_reader in = { .bytes = section };
        if (kind == PLAN_ROWS)
                take_rows(r, section);
        else if (r->pass != PASS_SURVEY)
                return;
        else if (kind == PLAN_FACTS)
                take_facts(p, section);
        else if (kind == PLAN_NOTE)
                take_note(p, section);
        else if (kind == PLAN_RULES && r->knows_rules)
                take_rules(p, &in);
        else if (kind == PLAN_OMISSION && r->knows_rules)
                take_omission(p, &in);
        else if (kind != PLAN_END && (kind != PLAN_ORIGIN || !change_get_origin(&in, &p->origin)))
                patch_check(p, RQ_EPROTO);
}

static void make_pass(run *r, pass which) {
        patch *p = &r->patch;
        plan_section kind;
        rq_bytes section;
        bool is_needed = which == PASS_SURVEY;
        for (uint32_t i = 0; i < p->catalog.table_count; i++)
                is_needed |= p->catalog.tables[i].kind != CATALOG_VIRTUAL && p->subjects[i].in_patch &&
                             pass_of(p, &p->catalog.tables[i]) == which;
        if (!is_needed)
                return;
        r->pass = which;
        rq_err e = plan_file_rewind(&r->file, !patch_is_branch(p) && (which == PASS_EXACT || which == PASS_OTHERS));
        while (e >= 0 && patch_continues(p) && (e = plan_file_next(&r->file, &kind, &section)) == RQ_OK)
                take_section(r, kind, section);
        patch_check(p, e == RQ_EAGAIN ? RQ_OK : e);
        close_tables(r);
}

/* --- attempts --------------------------------------------------------------------------------------- */

static void execute(patch *p, const char *sql) {
        if (patch_continues(p))
                patch_check_sqlite(p, sqlite3_exec(p->db, sql, NULL, NULL, NULL));
}

/* Forgets what an attempt has found out about the tables of one pass, or of the others. */
static void reset_subjects(patch *p, bool exact_ones) {
        for (uint32_t i = 0; i < p->catalog.table_count; i++) {
                const catalog_table *t = &p->catalog.tables[i];
                patch_subject *s = &p->subjects[i];
                if (!exact_ones && pass_of(p, t) == PASS_EXACT)
                        continue;
                content_index_done(&s->index);
                if (s->updated != NULL)
                        memset(s->updated, 0, t->column_count * sizeof *s->updated);
                *s = (patch_subject) { .in_patch = s->in_patch, .has_deletes = s->has_deletes,
                                       .only_deletes = s->only_deletes, .is_exact = s->is_exact,
                                       .has_inserts = s->has_inserts, .updated = s->updated };
        }
}

/* Repeats the passes from the same state until they learn nothing new. */
static void attempt(run *r, pass first, pass last) {
        patch *p = &r->patch;
        const undo_outcome before = *p->outcome;
        execute(p, "SAVEPOINT patch");
        for (int attempts = 1; patch_continues(p); attempts++) {
                p->must_repeat = false;
                for (pass which = first; which <= last; which++)
                        make_pass(r, which);
                patch_links_review(p);
                if (!p->must_repeat || !patch_continues(p))
                        break;
                if (attempts == ATTEMPTS_MAX)
                        patch_refuse(p, "rows that were left out have more than %d levels of children", ATTEMPTS_MAX);
                execute(p, "ROLLBACK TO patch");
                facts_done(&p->facts);
                memset(p->written, 0, WRITTEN_BITS / 8);
                reset_subjects(p, first == PASS_EXACT);
                p->outcome->done = before.done;
                p->outcome->left_count = before.left_count;
                p->outcome->listed = before.listed;
        }
        execute(p, "RELEASE patch");
}

/* --- the whole run ------------------------------------------------------------------------------------ */

/* Facts that miss a write could attach a child to another parent. */
static void check_is_current(run *r, uint64_t last_write) {
        plan_section kind = PLAN_ORIGIN;
        change_reader in = {0};
        uint64_t known = 0;
        rq_err e = plan_file_rewind(&r->file, true);
        if (e >= 0)
                e = plan_file_next(&r->file, &kind, &in.bytes);
        if (e == RQ_EAGAIN || (e >= 0 && (kind != PLAN_END || !change_get_number(&in, &known))))
                e = RQ_EPROTO;
        patch_check(&r->patch, e);
        r->patch.outcome->is_transient = e >= 0 && known < last_write;
        if (r->patch.outcome->is_transient)
                patch_refuse(&r->patch, "another write came in between, try again");
}

static void read_catalog(patch *p) {
        patch_check_sqlite(p, undo_catalog_read(p->db, &p->catalog));
        p->subjects = calloc((size_t) p->catalog.table_count + 1, sizeof *p->subjects);
        p->written = calloc(WRITTEN_BITS / 8, 1);
        patch_check(p, p->subjects != NULL && p->written != NULL ? RQ_OK : RQ_ENOMEM);
        for (uint32_t i = 0; p->subjects != NULL && i < p->catalog.table_count; i++) {
                p->subjects[i].updated = calloc(3 * (size_t) p->catalog.tables[i].column_count + 1, sizeof(bool));
                patch_check(p, p->subjects[i].updated != NULL ? RQ_OK : RQ_ENOMEM);
        }
}

static void refuse_conflicts(patch *p) {
        const undo_outcome *o = p->outcome;
        char others[64] = "";
        if (o->left_count == 0)
                return;
        if (o->left_count > 1)
                (void) snprintf(others, sizeof others, " (and %" PRIu64 " more)", o->left_count - 1);
        patch_refuse(p, "the branch conflicts with the database: %.80s%s%.100s: %.160s%s. Repeat the work on a new "
                        "branch", o->left->table, o->left->row[0] != '\0' ? ", row " : "", o->left->row, o->left->why,
                     others);
}

static void refuse_incomplete(patch *p) {
        p->outcome->is_incomplete = p->outcome->left_count > 0 || omissions_count(&p->outcome->omitted) > 0;
        if (p->outcome->is_incomplete)
                patch_refuse(p, "the listed changes cannot be reverted, and the undo is strict. Resolve them, or "
                                "repeat the undo without strict");
}

/* AUTOINCREMENT promises never to reuse an id, so even a strict undo keeps its counters. */
static void name_counters(patch *p) {
        for (uint32_t i = 0; i < p->catalog.table_count; i++) {
                const catalog_table *t = &p->catalog.tables[i];
                int counts = 0;
                if (!p->subjects[i].has_inserts || !p->subjects[i].is_written || !t->rowid_is_key || t->owner != NULL)
                        continue;
                for (const catalog_column *c = t->columns; c < t->columns + t->column_count; c++)
                        if (c->in_key)
                                patch_check_sqlite(p, sqlite3_table_column_metadata(p->db, "main", t->name, c->name,
                                                                                    NULL, NULL, NULL, NULL, &counts));
                if (counts != 0)
                        omissions_add(&p->outcome->omitted,
                                      (omission) { .kind = OMITTED_AUTOINCREMENT, .name = rq_bytes_text(t->name) });
        }
        patch_check(p, p->outcome->omitted.error);
}

static void survey_foreign_keys(patch *p, rq_buf *violations) {
        RQ_CLEANUP(rq_buf_done) rq_buf names = {0};
        for (uint32_t i = 0; i < p->catalog.table_count; i++)
                if (p->subjects[i].in_patch)
                        patch_check(p, rq_buf_append(&names, (void *) &p->catalog.tables[i].name, sizeof(char *)));
        if (patch_continues(p))
                patch_check_sqlite(p, undo_keys_survey(p->db, (const char *const *) (void *) names.data,
                                                       names.size / sizeof(char *), violations));
}

static void check_foreign_keys(patch *p, const rq_buf *old_violations) {
        RQ_CLEANUP(rq_buf_done) rq_buf names = {0};
        char problem[UNDO_PROBLEM_BYTES / 2 + UNDO_NAME_BYTES] = "";
        for (uint32_t i = 0; i < p->catalog.table_count; i++)
                if (p->subjects[i].is_written)
                        patch_check(p, rq_buf_append(&names, (void *) &p->catalog.tables[i].name, sizeof(char *)));
        if (patch_continues(p))
                patch_check_sqlite(p, undo_keys_check(p->db, (const char *const *) (void *) names.data,
                                                      names.size / sizeof(char *), old_violations, problem,
                                                      sizeof problem));
        if (problem[0] != '\0')
                patch_refuse(p, "%s. %s. If the row had no parent before, add one, or run rqctl foreign-keys off",
                             problem,
                             patch_is_branch(p) ? "Repeat the work on a new branch"
                                                : "Include the later requests in the undo, or choose other tables");
}

static void run_done(run *r) {
        patch *p = &r->patch;
        close_tables(r);
        for (uint32_t i = 0; p->subjects != NULL && i < p->catalog.table_count; i++) {
                content_index_done(&p->subjects[i].index);
                free(p->subjects[i].updated);
        }
        free(p->subjects);
        free(p->written);
        catalog_clear(&p->catalog);
        facts_done(&p->facts);
        facts_done(&p->planned);
        rq_buf_done(&p->suspects);
        rq_buf_done(&r->file.section);
        rq_buf_done(&r->items);
        rq_buf_done(&r->numbered);
}

static void write_rows(run *r, const plan_input *input) {
        patch *p = &r->patch;
        int triggers = 0;
        (void) sqlite3_db_config(p->db, SQLITE_DBCONFIG_ENABLE_TRIGGER, -1, &triggers);
        (void) sqlite3_db_config(p->db, SQLITE_DBCONFIG_ENABLE_TRIGGER, 0, NULL);
        if (input->capture != NULL)
                capture_origin(input->capture, &p->origin);
        patch_virtual_begin(p);
        attempt(r, PASS_EXACT, PASS_EXACT);
        attempt(r, PASS_DELETED, PASS_OTHERS);
        if (patch_continues(p) && (!patch_is_branch(p) || p->outcome->left_count == 0))
                patch_virtual_finish(p);
        (void) sqlite3_db_config(p->db, SQLITE_DBCONFIG_ENABLE_TRIGGER, triggers, NULL);
}

void patch_run(const plan_input *input, bool knows_rules, undo_outcome *ret_outcome) {
        RQ_CLEANUP(run_done) run r = {
                .patch = { .db = input->functions->db, .functions = input->functions, .outcome = ret_outcome,
                           .foreign_keys = input->foreign_keys },
                .file = { .io = input->io, .fd = input->fd }, .knows_rules = knows_rules,
        };
        RQ_CLEANUP(rq_buf_done) rq_buf old_violations = {0};
        patch *p = &r.patch;
        p->facts.base = &p->planned;
        *ret_outcome = (undo_outcome) {0};
        check_is_current(&r, input->last_write);
        if (patch_continues(p))
                read_catalog(p);
        if (patch_continues(p))
                make_pass(&r, PASS_SURVEY);
        if (patch_continues(p) && p->foreign_keys)
                survey_foreign_keys(p, &old_violations);
        if (patch_continues(p))
                write_rows(&r, input);
        if (patch_continues(p) && patch_is_branch(p))
                refuse_conflicts(p);
        if (patch_continues(p) && p->is_strict)
                refuse_incomplete(p);
        if (patch_continues(p) && p->has_rules)
                name_counters(p);
        if (patch_continues(p) && p->foreign_keys)
                check_foreign_keys(p, &old_violations);
}
