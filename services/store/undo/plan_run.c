#include "undo/plan_run.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "load_changes.h"
#include "undo/step_runner.h"
#include "undo/undo_keys.h"

enum { READ_BYTES = 256 * 1024 };

/* Reads the records of a part of the file. */
typedef struct cursor { uint64_t at, end, buffered_at; rq_buf buffer; } cursor;

typedef struct run {
        const plan_input *input;
        undo_outcome *outcome;
        step_runner steps;
        cursor draft, script, result;
        uint64_t numbers[PLAN_NUMBERS];
        change_origin origin;
        rq_buf written, violations; /* the names of tables; of foreign keys, before the first step */
} run;

bool plan_is_in(const files_io *io, int fd) {
        char magic[LOAD_CHANGES_MAGIC_BYTES];
        size_t size = 0;
        return files_io_read_at(io, fd, magic, sizeof magic, 0, &size) >= 0 && size == sizeof magic &&
               memcmp(magic, LOAD_PLAN_MAGIC, size) == 0;
}

static bool continues(const run *r) { return r->outcome->error >= 0 && r->outcome->problem[0] == '\0'; }

static void refuse(const run *r, const char *why) {
        if (continues(r))
                (void) snprintf(r->outcome->problem, sizeof r->outcome->problem, "%s", why);
}

static void check(const run *r, int code) {
        sqlite3 *db = r->input->functions->db;
        if (code == SQLITE_OK || !continues(r))
                return;
        if (code == SQLITE_NOMEM) {
                r->outcome->error = RQ_ENOMEM;
        } else if (code == SQLITE_FORMAT || code == SQLITE_NOTFOUND) {
                refuse(r, code == SQLITE_FORMAT ? "the changes arrived damaged" : PLAN_MISMATCH_TEXT);
        } else {
                const bool is_last = sqlite3_errcode(db) % 256 == code % 256;
                refuse(r, is_last ? sqlite3_errmsg(db) : sqlite3_errstr(code));
                r->outcome->code = is_last ? sqlite3_extended_errcode(db) : code;
        }
}

static bool expect(const run *r, bool is_intact) {
        check(r, is_intact ? SQLITE_OK : SQLITE_FORMAT);
        return continues(r);
}

/* The bytes are borrowed until the next call. NULL: a failure. */
static const uint8_t *take(const run *r, cursor *c, size_t size) {
        if (!expect(r, c->at <= c->end && size <= c->end - c->at))
                return NULL;
        if (c->at + size > c->buffered_at + c->buffer.size) {
                c->buffered_at = c->at;
                c->buffer.size = 0;
                check(r, rq_buf_reserve(&c->buffer, size + READ_BYTES) < 0 ? SQLITE_NOMEM : SQLITE_OK);
                if (continues(r) && files_io_read_at(r->input->io, r->input->fd, c->buffer.data, size + READ_BYTES,
                                                     c->at, &c->buffer.size) < 0)
                        r->outcome->error = RQ_EIO;
                if (!expect(r, c->buffer.size >= size))
                        return NULL;
        }
        c->at += size;
        return c->buffer.data + (c->at - size - c->buffered_at);
}

/* Returns the record's kind; after a failure, 0. */
static uint8_t next_record(const run *r, cursor *c, change_reader *ret_record) {
        const uint8_t *head = take(r, c, PLAN_SIZE_BYTES);
        const uint32_t size = head != NULL ? rq_get_u32(head) : 0;
        const uint8_t *data = expect(r, size > 0) ? take(r, c, size) : NULL;
        *ret_record = (change_reader) { .bytes = rq_bytes_of(data, data != NULL ? size : 0), .at = 1 };
        return data != NULL ? data[0] : 0;
}

static bool get_text(change_reader *in, char *to, size_t size) {
        rq_bytes text;
        return change_get_bytes(in, &text) &&
               snprintf(to, size, "%.*s", (int) text.size, (const char *) text.data) >= 0;
}

static void take_detail(run *r, uint8_t kind, change_reader *in) {
        undo_outcome *o = r->outcome;
        omission one = {0};
        change_state state;
        if (kind == PLAN_SKIPPED && o->listed < UNDO_LISTED_MAX) {
                undo_left *entry = &o->left[o->listed];
                o->listed += expect(r, get_text(in, entry->table, sizeof entry->table) &&
                                       get_text(in, entry->row, sizeof entry->row) &&
                                       get_text(in, entry->why, sizeof entry->why));
        } else if (kind == PLAN_OMISSION && change_get_number(in, &one.index) &&
                   change_get_state(in, &one.name, &state)) {
                omissions_add(&o->omitted, (omission) { state.kind, one.index, one.name, state.detail });
                check(r, o->omitted.error < 0 ? SQLITE_NOMEM : SQLITE_OK);
        } else if (kind != PLAN_WRITTEN || !change_get_bytes(in, &one.name)) {
                check(r, SQLITE_FORMAT);
        } else {
                char *name = strndup((const char *) one.name.data, one.name.size);
                if (name != NULL && rq_buf_append(&r->written, (const void *) &name, sizeof name) >= 0)
                        return;
                free(name);
                check(r, SQLITE_NOMEM);
        }
}

static void read_result(run *r) {
        undo_outcome *o = r->outcome;
        char refusal[UNDO_PROBLEM_BYTES] = "";
        change_reader in;
        struct stat st = {0};
        o->left = calloc(UNDO_LISTED_MAX, sizeof *o->left);
        o->error = o->left == NULL ? RQ_ENOMEM : fstat(r->input->fd, &st) < 0 ? RQ_EIO : RQ_OK;
        const uint64_t end = (uint64_t) st.st_size - PLAN_END_BYTES;
        r->result = (cursor) { .at = end, .end = (uint64_t) st.st_size };
        const uint8_t *last = take(r, &r->result, PLAN_END_BYTES);
        const uint64_t known_index = last != NULL ? rq_get_u64(last + sizeof known_index) : 0;
        r->script.end = last != NULL ? rq_get_u64(last) : 0;
        rq_buf_done(&r->result.buffer);
        r->result = (cursor) { .at = r->script.end, .end = end };
        (void) expect(r, next_record(r, &r->result, &in) == PLAN_RESULT);
        for (size_t i = 0; i < PLAN_NUMBERS; i++)
                (void) expect(r, change_get_number(&in, &r->numbers[i]));
        (void) expect(r, change_get_origin(&in, &r->origin) && get_text(&in, refusal, sizeof refusal));
        while (continues(r) && r->result.at < end)
                take_detail(r, next_record(r, &r->result, &in), &in);
        r->draft = (cursor) { .at = LOAD_CHANGES_MAGIC_BYTES, .end = r->script.at = r->numbers[PLAN_SCRIPT_AT] };
        o->is_transient = continues(r) && (known_index < r->input->last_write ||
                                           r->numbers[PLAN_FOREIGN_KEYS] != r->input->foreign_keys);
        o->done = r->numbers[PLAN_DONE];
        o->left_count = r->numbers[PLAN_SKIPPED_COUNT];
        o->wrote_virtual = r->numbers[PLAN_WROTE_VIRTUAL] != 0;
        o->is_incomplete = continues(r) && !o->is_transient && refusal[0] != '\0' && r->numbers[PLAN_IS_INCOMPLETE];
        refuse(r, o->is_transient ? "another write came in between, try again" : refusal);
}

static void take_from_draft(run *r, uint64_t count, bool makes) {
        change_reader in;
        while (count > 0 && continues(r)) {
                const uint8_t kind = next_record(r, &r->draft, &in);
                count -= kind == PLAN_STEP;
                if (kind != 0 && (makes || kind != PLAN_STEP))
                        check(r, step_runner_take(&r->steps, in.bytes));
        }
}

static void follow_script(run *r) {
        change_reader in;
        uint64_t passed = 0, made = 0;
        while (continues(r) && r->script.at != r->script.end) {
                if (next_record(r, &r->script, &in) != PLAN_DRAFT) {
                        check(r, step_runner_take(&r->steps, in.bytes));
                } else if (expect(r, change_get_number(&in, &passed) && change_get_number(&in, &made))) {
                        take_from_draft(r, passed, false);
                        take_from_draft(r, made, true);
                }
        }
}

static void run_done(run *r) {
        step_runner_done(&r->steps);
        for (size_t i = 0; i < r->written.size / sizeof(char *); i++)
                free(((char **) (void *) r->written.data)[i]);
        rq_buf *const buffers[] = { &r->draft.buffer, &r->script.buffer, &r->result.buffer, &r->written,
                                    &r->violations };
        for (size_t i = 0; i < sizeof buffers / sizeof buffers[0]; i++)
                rq_buf_done(buffers[i]);
}

void plan_run(const plan_input *input, undo_outcome *ret_outcome) {
        RQ_CLEANUP(run_done) run r = { .input = input, .outcome = ret_outcome,
                                       .steps = { .functions = input->functions, .capture = input->capture } };
        sqlite3 *db = input->functions->db;
        char violation[UNDO_PROBLEM_BYTES / 2 + UNDO_NAME_BYTES] = "";
        int triggers = 0;
        *ret_outcome = (undo_outcome) {0};
        read_result(&r);
        const char *const *tables = (const char *const *) (void *) r.written.data;
        const size_t count = r.written.size / sizeof *tables;
        if (continues(&r) && input->foreign_keys)
                check(&r, undo_keys_survey(db, tables, count, &r.violations));
        if (input->capture != NULL)
                capture_origin(input->capture, &r.origin);
        (void) sqlite3_db_config(db, SQLITE_DBCONFIG_ENABLE_TRIGGER, -1, &triggers);
        (void) sqlite3_db_config(db, SQLITE_DBCONFIG_ENABLE_TRIGGER, 0, NULL);
        follow_script(&r);
        (void) sqlite3_db_config(db, SQLITE_DBCONFIG_ENABLE_TRIGGER, triggers, NULL);
        if (input->capture != NULL)
                capture_crossing(input->capture, 0);
        const int code = continues(&r) && input->foreign_keys
                                 ? undo_keys_check(db, tables, count, &r.violations, violation, sizeof violation) : 0;
        if (code == SQLITE_ERROR)
                refuse(&r, "foreign key mismatch: a parent table lacks the key that its children refer to. PRAGMA "
                           "foreign_key_check names it. Correct it, or run rqctl foreign-keys off");
        check(&r, code);
        if (continues(&r) && violation[0] != '\0')
                (void) snprintf(ret_outcome->problem, sizeof ret_outcome->problem,
                                "%.320s. %s. If the row had no parent before, add one, or run rqctl foreign-keys off",
                                violation, r.origin.branch != 0 ? "Repeat the work on a new branch"
                                : "Include the later requests in the undo, or choose other tables");
}
