#include "undo_released/undo_run.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "changes/sqlite_rows.h"
#include "load_changes.h"
#include "undo/undo_keys.h"
#include "undo_released/undo_virtual.h"

enum {
        PIECE_BYTES_KEPT = 1024 * 1024,
        KEPT_MAX         = 4 * 1000 * 1000, /* rows and values that others have changed: 128 MiB */
};

typedef enum pass {
        PASS_LOOK,    /* which tables are there, and what has happened to them */
        PASS_VIRTUAL, /* the tables within virtual ones */
        /* A table of which rows were only deleted gets them in their order: that is quicker, and its file stays
         * smaller. All of them were there at once. */
        PASS_DELETED,
        PASS_OTHERS,
        /* Whether what seems to have been changed by others is only as it was before: the same was taken back already.
         * The last change of a row can't tell that, its first one can. */
        PASS_VIRTUAL_AGAIN,
        PASS_AGAIN,
} pass;

/* A table, by its name. */
typedef struct subject {
        char *name;
        bool is_within;      /* a virtual table */
        bool only_deletes, written, told;
        undo_owner owner;    /* of what is within */
} subject;

/* What a piece calls by a number. */
typedef struct named { uint32_t subject; undo_table *table; } named;

typedef struct undo {
        sqlite3 *db;
        writer_functions *functions;
        const files_io *io;
        int fd;
        uint64_t file_bytes;
        undo_outcome *outcome;
        bool of_branch;
        pass pass;
        bool spoiled;        /* others have written to virtual tables since */
        bool moved;          /* a row has another rowid now */
        subject *subjects;
        uint32_t subject_count;
        undo_table **tables; /* one for each description in the changes */
        size_t table_count;
        rq_table kept, told;
        rq_buf piece, items, numbers; /* numbers: named */
} undo;

static char marked, as_before, changed; /* of rows that are told: nothing more is known yet, or this */

static bool goes_on(const undo *u) {
        const undo_outcome *o = u->outcome;
        return o->error >= 0 && o->code == SQLITE_OK && o->problem[0] == '\0';
}

static void note(undo *u, rq_err r) {
        if (r < 0 && u->outcome->error >= 0)
                u->outcome->error = r == RQ_ENOMEM ? r : RQ_EIO;
}

static void refuse(undo *u, const char *problem) {
        if (goes_on(u))
                (void) snprintf(u->outcome->problem, sizeof u->outcome->problem, "%s", problem);
}

/* A statement of ours has failed. */
static void fail(undo *u, int code) {
        if (code == SQLITE_OK || !goes_on(u))
                return;
        const int last = sqlite3_extended_errcode(u->db);
        refuse(u, sqlite3_errmsg(u->db));
        u->outcome->code = (last & 0xff) == (code & 0xff) ? last : code;
}

/* --- the file ---------------------------------------------------------------------------- */

static bool begins_with(const files_io *io, int fd, const char *magic) {
        uint8_t begin[LOAD_CHANGES_MAGIC_BYTES];
        size_t size;
        return files_io_read_at(io, fd, begin, sizeof begin, 0, &size) >= 0 && size == sizeof begin &&
               memcmp(begin, magic, sizeof begin) == 0;
}

bool undo_is_for(const files_io *io, int fd) {
        return begins_with(io, fd, LOAD_CHANGES_MAGIC) || begins_with(io, fd, LOAD_BRANCH_MAGIC);
}

static bool read_exactly(undo *u, void *data, size_t size, uint64_t at) {
        size_t there = 0;
        const rq_err r = files_io_read_at(u->io, u->fd, data, size, at, &there);
        note(u, r);
        if (r >= 0 && there < size)
                refuse(u, "the changes arrived damaged");
        return r >= 0 && there == size;
}

/* Reads the piece that begins, or, backward, that ends at *at, and moves on. False: there is none, or it can't be. */
static bool read_piece(undo *u, bool backward, uint64_t *at) {
        enum { BOTH_SIZES = 2 * LOAD_CHANGES_SIZE_BYTES };
        uint8_t size_bytes[LOAD_CHANGES_SIZE_BYTES];
        const uint64_t left = backward ? *at - LOAD_CHANGES_MAGIC_BYTES : u->file_bytes - *at;
        if (left == 0 || !goes_on(u))
                return false;
        if (left < BOTH_SIZES) {
                refuse(u, "the changes arrived damaged");
                return false;
        }
        if (!read_exactly(u, size_bytes, sizeof size_bytes, backward ? *at - LOAD_CHANGES_SIZE_BYTES : *at))
                return false;
        const uint32_t size = rq_get_u32(size_bytes);
        if (size > left - BOTH_SIZES) {
                refuse(u, "the changes arrived damaged");
                return false;
        }
        u->piece.size = 0;
        if (u->piece.capacity > PIECE_BYTES_KEPT)
                rq_buf_done(&u->piece);
        note(u, rq_buf_reserve(&u->piece, (size_t) size + 1));
        const uint64_t from = backward ? *at - LOAD_CHANGES_SIZE_BYTES - size : *at + LOAD_CHANGES_SIZE_BYTES;
        if (!goes_on(u) || !read_exactly(u, u->piece.data, size, from))
                return false;
        u->piece.size = size;
        *at = backward ? from - LOAD_CHANGES_SIZE_BYTES : from + size + LOAD_CHANGES_SIZE_BYTES;
        return true;
}

/* --- tables ------------------------------------------------------------------------------- */

static uint32_t find_subject(undo *u, const change_table *described) {
        for (uint32_t i = 0; i < u->subject_count; i++)
                if (rq_bytes_equal(rq_bytes_text(u->subjects[i].name), described->name))
                        return i;
        subject *more = reallocarray(u->subjects, u->subject_count + 1, sizeof *more);
        if (more == NULL) {
                note(u, RQ_ENOMEM);
                return 0;
        }
        u->subjects = more;
        subject *s = &more[u->subject_count];
        *s = (subject) { .name = strndup((const char *) described->name.data, described->name.size),
                         .is_within = (described->flags & SQLITE_TABLE_SHADOW) != 0, .only_deletes = true };
        if (s->name == NULL) {
                note(u, RQ_ENOMEM);
                return 0;
        }
        u->subject_count++;
        if (s->is_within)
                fail(u, undo_virtual_owner(u->db, s->name, &s->owner));
        return u->subject_count - 1;
}

static undo_table *find_table(undo *u, const change_table *described) {
        const rq_bytes piece = rq_buf_bytes(&u->piece);
        for (size_t i = 0; i < u->table_count; i++)
                if (undo_table_is_for(u->tables[i], piece, described))
                        return u->tables[i];
        undo_table **more = reallocarray(u->tables, u->table_count + 1, sizeof *more);
        if (more == NULL) {
                note(u, RQ_ENOMEM);
                return NULL;
        }
        u->tables = more;
        const int code = undo_table_new(u->db, u->functions, piece, described, &more[u->table_count]);
        if (more[u->table_count] == NULL) {
                note(u, RQ_ENOMEM);
                return NULL;
        }
        u->table_count++;
        if (code == SQLITE_NOMEM)
                note(u, RQ_ENOMEM);
        else
                fail(u, code);
        return more[u->table_count - 1];
}

static void forget_tables(undo *u) {
        for (size_t i = 0; i < u->table_count; i++)
                (void) undo_table_free(u->tables[i]);
        u->table_count = 0;
}

/* Whether its changes are taken back in this pass. */
static bool is_due(const undo *u, const subject *s) {
        const bool is_exact = s->is_within && s->owner.is_exact;
        if (u->pass == PASS_VIRTUAL || u->pass == PASS_VIRTUAL_AGAIN)
                return is_exact;
        if (s->is_within && ((is_exact && !u->spoiled) || !s->owner.is_content))
                return false;
        return u->pass == PASS_AGAIN || (u->pass == PASS_DELETED) == s->only_deletes;
}

/* --- what stays ---------------------------------------------------------------------------- */

static void tell(undo *u, const char *table, const char *row, const char *why, uint64_t key) {
        undo_outcome *o = u->outcome;
        if (o->left == NULL)
                o->left = calloc(UNDO_LISTED_MAX, sizeof *o->left);
        if (o->left == NULL) {
                note(u, RQ_ENOMEM);
                return;
        }
        if (o->left_count < UNDO_LISTED_MAX) {
                undo_left *one = &o->left[o->left_count];
                (void) snprintf(one->table, sizeof one->table, "%s", table);
                (void) snprintf(one->row, sizeof one->row, "%s", row);
                (void) snprintf(one->why, sizeof one->why, "%s", why);
                one->key = key;
        }
        o->left_count++;
}

/* Once for each table. */
static void tell_table(undo *u, subject *s, const char *name, const char *why) {
        if (!s->told)
                tell(u, name, "", why, 0);
        s->told = true;
}

static void tell_row(undo *u, const undo_table *t) {
        char row[UNDO_ROW_BYTES];
        if (rq_table_get(&u->told, undo_table_key(t)) != NULL)
                return;
        note(u, rq_table_put(&u->told, undo_table_key(t), &marked));
        undo_table_row(t, row);
        tell(u, undo_table_name(t), row, undo_table_why(t), undo_table_key(t));
        if (u->told.count + u->kept.count > KEPT_MAX)
                refuse(u, "millions of these rows were changed since: choose some tables, or fewer requests");
}

/* The row is as it was before all of these changes. */
static void untell(undo *u, uint64_t key) {
        undo_outcome *o = u->outcome;
        const size_t listed = o->left_count < UNDO_LISTED_MAX ? (size_t) o->left_count : UNDO_LISTED_MAX;
        size_t at = 0;
        while (at < listed && o->left[at].key != key)
                at++;
        if (at < listed)
                memmove(&o->left[at], &o->left[at + 1], (listed - at - 1) * sizeof *o->left);
        o->left_count--;
}

/* --- changes ---------------------------------------------------------------------------------- */

static void settle(undo *u, rq_table *rows, uint64_t key, bool is_as_before) {
        const void *known = rq_table_get(rows, key);
        if (u->pass == PASS_AGAIN && known != &marked)
                return;
        note(u, rq_table_put(rows, key, is_as_before ? &as_before : &changed));
        if (u->pass == PASS_AGAIN && is_as_before)
                untell(u, key);
}

/* Looks at the first change of each row. What it finds holds under later keys of the row, too. */
static void look_again(undo *u, const change_item *item, undo_table *t) {
        rq_table *rows = u->pass == PASS_AGAIN ? &u->told : &u->kept;
        uint64_t later;
        if (!undo_table_choose(t, rq_buf_bytes(&u->piece), item, &later)) {
                refuse(u, "the changes arrived damaged");
                return;
        }
        const uint64_t key = undo_table_key(t);
        const void *known = rq_table_get(rows, key);
        bool is_as_before = known == &as_before;
        if (u->pass == PASS_AGAIN && known == NULL && rq_table_get(rows, later) == NULL)
                return;
        if (known == NULL || known == &marked) {
                const undo_result r = undo_table_look(t, item);
                if (r == UNDO_FAILED)
                        fail(u, undo_table_code(t));
                is_as_before = r == UNDO_WAS_SO;
                settle(u, rows, key, is_as_before);
        }
        settle(u, rows, later, is_as_before);
        if (u->pass == PASS_VIRTUAL_AGAIN)
                u->spoiled |= !is_as_before || rows->count > KEPT_MAX;
}

static void take_row(undo *u, const change_item *item, subject *s, undo_table *t) {
        const undo_result r = undo_table_take_back(t, rq_buf_bytes(&u->piece), item, &u->kept);
        switch (r) {
        case UNDO_DONE:
        case UNDO_IN_PART:
        case UNDO_MOVED:
                u->outcome->done += u->pass != PASS_VIRTUAL && !s->is_within;
                s->written = true;
                u->moved |= r == UNDO_MOVED;
                break;
        case UNDO_WAS_SO:
                return;
        case UNDO_LEFT:
                break;
        case UNDO_FAILED:
                fail(u, undo_table_code(t));
                return;
        case UNDO_DAMAGED:
                refuse(u, "the changes arrived damaged");
                return;
        case UNDO_NO_MEMORY:
                note(u, RQ_ENOMEM);
                return;
        }
        if (u->pass == PASS_VIRTUAL)
                u->spoiled |= r != UNDO_DONE;
        else if (r == UNDO_LEFT || r == UNDO_IN_PART)
                tell_row(u, t);
}

static void take_change(undo *u, const change_walk *walk, const change_item *item, named *by_number) {
        if (item->kind < CHANGE_INSERT || item->kind > CHANGE_DELETE)
                return;
        named *n = &by_number[item->table];
        subject *s = &u->subjects[n->subject];
        if (!is_due(u, s))
                return;
        if (n->table == NULL)
                n->table = find_table(u, change_walk_table(walk, item->table));
        if (!goes_on(u))
                return;
        const char *problem = undo_table_problem(n->table);
        const bool again = u->pass == PASS_AGAIN || u->pass == PASS_VIRTUAL_AGAIN;
        if (problem == NULL && again)
                look_again(u, item, n->table);
        else if (problem == NULL)
                take_row(u, item, s, n->table);
        else if (u->pass == PASS_VIRTUAL || u->pass == PASS_VIRTUAL_AGAIN)
                u->spoiled = true;
        else if (!again)
                tell_table(u, s, s->name, problem);
}

/* The table's rows are others, and nothing tells which: a function has written to values in place, or it is within a
 * virtual table whose changes aren't taken back with those of others. */
static void look_at_reload(undo *u, const change_item *item) {
        const change_table described = { .name = item->text, .flags = SQLITE_TABLE_SHADOW };
        const uint32_t number = find_subject(u, &described); /* which may move them */
        if (!goes_on(u))
                return;
        subject *s = &u->subjects[number];
        s->is_within = s->owner.name != NULL;
        u->spoiled |= s->is_within;
        if (!s->is_within)
                tell_table(u, s, s->name, "values were written in place, which isn't recorded");
}

static void look_at(undo *u, const change_item *item, const named *by_number) {
        if (item->kind == CHANGE_RELOAD)
                look_at_reload(u, item);
        else if (item->kind == CHANGE_INSERT || item->kind == CHANGE_UPDATE)
                u->subjects[by_number[item->table].subject].only_deletes = false;
}

/* Finds the subjects of the piece's tables. */
static void number_tables(undo *u, const change_walk *walk) {
        u->numbers.size = 0;
        for (uint32_t i = 0; i < change_walk_tables(walk) && goes_on(u); i++) {
                const named n = { .subject = find_subject(u, change_walk_table(walk, i)) };
                note(u, rq_buf_append(&u->numbers, &n, sizeof n));
        }
}

static bool is_decided(const undo *u) {
        return u->spoiled && (u->pass == PASS_VIRTUAL || u->pass == PASS_VIRTUAL_AGAIN);
}

static void take_piece(undo *u, bool backward) {
        RQ_CLEANUP(change_walk_done) change_walk walk = { .in = { .bytes = rq_buf_bytes(&u->piece) } };
        change_item item;
        rq_err r;
        u->items.size = 0;
        while ((r = change_walk_next(&walk, &item)) == RQ_OK) {
                if (u->of_branch)
                        change_item_invert(&item);
                note(u, rq_buf_append(&u->items, &item, sizeof item));
        }
        if (r == RQ_ENOMEM)
                note(u, r);
        else if (r != RQ_EAGAIN)
                refuse(u, "the changes arrived damaged");
        number_tables(u, &walk);
        const size_t count = u->items.size / sizeof item;
        for (size_t i = 0; i < count && goes_on(u) && !is_decided(u); i++) {
                const change_item *items = (const change_item *) (const void *) u->items.data,
                                  *one = &items[backward ? count - 1 - i : i];
                named *by_number = (named *) (void *) u->numbers.data;
                if (u->pass == PASS_LOOK)
                        look_at(u, one, by_number);
                else
                        take_change(u, &walk, one, by_number);
        }
}

static void go_through(undo *u, pass which) {
        const bool backward = u->of_branch ? which == PASS_VIRTUAL_AGAIN || which == PASS_AGAIN
                                           : which == PASS_VIRTUAL || which == PASS_OTHERS;
        uint64_t at = backward ? u->file_bytes : LOAD_CHANGES_MAGIC_BYTES;
        u->pass = which;
        while (!is_decided(u) && read_piece(u, backward, &at))
                take_piece(u, backward);
        forget_tables(u);
}

/* --- virtual tables ------------------------------------------------------------------------------ */

static void run(undo *u, const char *sql) {
        if (goes_on(u))
                fail(u, sqlite3_exec(u->db, sql, NULL, NULL, NULL));
}

/* All that is within them is taken back, or nothing of it. */
static void take_virtual(undo *u) {
        bool any = false;
        u->pass = PASS_VIRTUAL;
        for (uint32_t i = 0; i < u->subject_count; i++)
                any |= is_due(u, &u->subjects[i]);
        if (!any || u->spoiled)
                return;
        run(u, "SAVEPOINT undo");
        go_through(u, PASS_VIRTUAL);
        rq_table_done(&u->kept);
        if (u->spoiled) {
                run(u, "ROLLBACK TO undo");
                u->spoiled = false;
                go_through(u, PASS_VIRTUAL_AGAIN);
                rq_table_done(&u->kept);
        }
        run(u, "RELEASE undo");
}

/* Full-text indexes whose own tables couldn't be taken back, or that know a row by a rowid that it hasn't any more. */
static void rebuild(undo *u) {
        for (uint32_t i = 0; i < u->subject_count && goes_on(u); i++) {
                subject *s = &u->subjects[i];
                bool is_first = s->is_within && s->owner.name != NULL;
                for (uint32_t k = 0; k < i && is_first; k++)
                        is_first = u->subjects[k].owner.name == NULL ||
                                   strcasecmp(u->subjects[k].owner.name, s->owner.name) != 0;
                if (!is_first || (s->owner.is_exact && !u->spoiled && !u->moved))
                        continue;
                if (!s->owner.is_text) {
                        if (u->spoiled)
                                tell_table(u, s, s->owner.name,
                                           "this virtual table may not fit the rows any more: fill it anew");
                        continue;
                }
                const int code = undo_virtual_rebuild(u->db, s->owner.name);
                if ((code & 0xff) == SQLITE_ERROR)
                        tell_table(u, s, s->owner.name, "this full-text index keeps no rows: fill it anew");
                else
                        fail(u, code);
        }
}

/* --- all of it ------------------------------------------------------------------------------------ */

static void check_keys(undo *u) {
        char problem[UNDO_PROBLEM_BYTES / 2], text[UNDO_PROBLEM_BYTES];
        const char **names = calloc(u->subject_count + 1, sizeof *names);
        size_t count = 0;
        if (names == NULL) {
                note(u, RQ_ENOMEM);
                return;
        }
        for (uint32_t i = 0; i < u->subject_count; i++)
                if (u->subjects[i].written)
                        names[count++] = u->subjects[i].name;
        fail(u, undo_keys_check(u->db, names, count, NULL, problem, sizeof problem));
        free(names);
        (void) snprintf(text, sizeof text, "%s. Take the requests behind it back, too, or only other tables", problem);
        if (problem[0] != '\0')
                refuse(u, text);
}

static void refuse_branch(undo *u) {
        const undo_left *first = u->outcome->left;
        char text[UNDO_PROBLEM_BYTES];
        (void) snprintf(text, sizeof text, "nothing was applied: the database has moved on in %llu of these rows. "
                        "%.80s%s%.80s: %.120s", (unsigned long long) u->outcome->left_count, first->table,
                        first->row[0] != '\0' ? ", row " : "", first->row, first->why);
        refuse(u, text);
}

static void undo_done(undo *u) {
        forget_tables(u);
        free(u->tables);
        for (uint32_t i = 0; i < u->subject_count; i++) {
                free(u->subjects[i].name);
                free(u->subjects[i].owner.name);
        }
        free(u->subjects);
        rq_table_done(&u->kept);
        rq_table_done(&u->told);
        rq_buf_done(&u->piece);
        rq_buf_done(&u->items);
        rq_buf_done(&u->numbers);
}

/* Triggers would do again what they did when the changes were made. */
static int enable_triggers(sqlite3 *db, int enabled) {
        int before = 0;
        (void) sqlite3_db_config(db, SQLITE_DBCONFIG_ENABLE_TRIGGER, -1, &before);
        (void) sqlite3_db_config(db, SQLITE_DBCONFIG_ENABLE_TRIGGER, enabled, NULL);
        return before;
}

void undo_run(sqlite3 *db, writer_functions *functions, const files_io *io, int fd, bool foreign_keys,
              undo_outcome *ret_outcome) {
        RQ_CLEANUP(undo_done) undo u = { .db = db, .functions = functions, .io = io, .fd = fd,
                                         .outcome = ret_outcome };
        struct stat st;
        *ret_outcome = (undo_outcome) {0};
        if (fstat(fd, &st) < 0) {
                note(&u, RQ_EIO);
                return;
        }
        u.file_bytes = (uint64_t) st.st_size;
        u.of_branch = begins_with(io, fd, LOAD_BRANCH_MAGIC);
        const int triggers = enable_triggers(db, 0);
        go_through(&u, PASS_LOOK);
        take_virtual(&u);
        go_through(&u, PASS_DELETED);
        go_through(&u, PASS_OTHERS);
        if (u.told.count > 0)
                go_through(&u, PASS_AGAIN);
        rebuild(&u);
        if (u.of_branch && goes_on(&u) && ret_outcome->left_count > 0)
                refuse_branch(&u);
        if (foreign_keys && goes_on(&u))
                check_keys(&u);
        (void) enable_triggers(db, triggers);
        ret_outcome->listed = (uint32_t) (ret_outcome->left_count < UNDO_LISTED_MAX ? ret_outcome->left_count
                                                                                    : UNDO_LISTED_MAX);
}
