/* The gateway's and the proxy's classification of SQL, compared with SQLite's parser. No write may pass for a
 * read, and a statement that begins or ends a transaction must be recognized as that. The outline of a load doesn't
 * depend on how the text arrives. */
#include <sqlite3.h>

#include "../../services/proxy/core/sql_effect.h"
#include "base/cleanup.h"
#include "core/sql_hint.h"
#include "fuzz.h"
#include "load/load_outline.h"
#include "session/cut.h"

/* What SQLite's authorizer was asked for. */
typedef struct actions { bool writes_rows; sql_move move; } actions;

static int note_action(void *arg, int action, const char *verb, const char *name, const char *schema,
                       const char *trigger) {
        actions *seen = arg;
        (void) name;
        (void) schema;
        (void) trigger;
        seen->writes_rows |= action == SQLITE_INSERT || action == SQLITE_DELETE ||
                             (action == SQLITE_UPDATE && strcmp(verb, "t") == 0);
        if (action == SQLITE_TRANSACTION)
                seen->move = verb[0] == 'B' ? SQL_BEGIN : verb[0] == 'C' ? SQL_COMMIT : SQL_ROLLBACK;
        if (action == SQLITE_SAVEPOINT)
                seen->move = verb[0] == 'B' ? SQL_SAVEPOINT : verb[1] == 'E' ? SQL_RELEASE : SQL_ROLLBACK_TO;
        return action == SQLITE_PRAGMA ? SQLITE_IGNORE : SQLITE_OK; /* some pragmas act when they are prepared */
}

/* Prepares the first statement, and runs nothing. False: SQLite rejects it. */
static bool prepare(const char **sql, actions *ret_actions) {
        static sqlite3 *db;
        sqlite3_stmt *statement;
        if (db == NULL)
                rq_assert(sqlite3_open(":memory:", &db) == SQLITE_OK &&
                          sqlite3_exec(db, "CREATE TABLE t(a, b)", NULL, NULL, NULL) == SQLITE_OK);
        *ret_actions = (actions) {0};
        (void) sqlite3_set_authorizer(db, note_action, ret_actions);
        const int code = sqlite3_prepare_v2(db, *sql, -1, &statement, sql);
        if (sqlite3_stmt_isexplain(statement))
                *ret_actions = (actions) {0};
        (void) sqlite3_finalize(statement);
        return code == SQLITE_OK;
}

static void compare_with_sqlite(const char *text) {
        const rq_bytes sql = rq_bytes_text(text);
        rq_bytes name;
        actions seen;
        for (const char *rest = text, *before = text; *rest != '\0' && prepare(&rest, &seen); before = rest) {
                rq_assert(!seen.writes_rows || (!sql_only_reads(sql) && !sql_writes_nothing(sql, false)));
                rq_assert(!seen.writes_rows || !sql_is_empty(sql));
                rq_assert(!seen.writes_rows || before != text || !sql_is_plain_read(sql));
                /* After a byte order mark, such a statement goes to the store, which runs it or returns an error. */
                if (before == text && *rest == '\0' && strstr(text, "\xef\xbb\xbf") == NULL)
                        rq_assert(sql_move_of(sql, &name) == seen.move);
        }
}

static void check_walk(rq_bytes sql) {
        sql_walk walk = { .rest = sql };
        insert_plan plan = {0};
        sql_setting_act act;
        char message[SQL_BEGIN_ERROR_BYTES];
        rq_bytes at, name, first, later;
        sql_move move;
        for (size_t left = sql.size; sql_next_statement(&walk, &at, &move, &name); left = walk.rest.size)
                rq_assert(walk.rest.size < left && fuzz_is_inside(at, sql) && fuzz_is_inside(name, at));
        for (int is_open = 0; is_open < 2; is_open++)
                if (cut_text(sql, is_open, (rq_bytes) {0}, &first, &later))
                        rq_assert(fuzz_is_inside(first, sql) && fuzz_is_inside(later, sql) && later.size < sql.size);
        insert_plan_add(&plan, sql);
        rq_assert(plan.count <= ID_FLOORS_MAX && sql_setting_of(sql, &act) <= SQL_SETTINGS);
        rq_assert(!sql_only_changes_rows(sql) || sql_has_write(sql));
        (void) sql_may_be_read(sql);
        (void) sql_begin_mode_of(sql);
        (void) sql_begin_has_error(sql, message);
        (void) sql_is_refused_pragma(sql);
        (void) sql_may_make_temporary(sql);
        (void) sql_shape_hash(sql);
}

static void append_outline(void *outlines, rq_bytes outline, bool is_cut) {
        rq_assert(!is_cut && rq_buf_append_bytes(outlines, outline) == RQ_OK);
        rq_assert(rq_buf_append(outlines, "", 1) == RQ_OK);
}

static void read_outlines(rq_bytes rest, size_t chunk_max, rq_buf *outlines) {
        static load_outline o;
        rq_rng rng = rq_rng_seeded(rest.size);
        memset(&o, 0, offsetof(load_outline, text));
        o.on_statement = append_outline;
        o.arg = outlines;
        while (rest.size > 0) {
                const rq_bytes chunk = fuzz_take_chunk(&rest, chunk_max, &rng);
                load_outline_take(&o, chunk, rest.size == 0);
        }
        o.arg = NULL;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        RQ_CLEANUP(rq_buf_done) rq_buf whole = {0}, cut = {0};
        const rq_bytes sql = rq_bytes_of(data, size);
        char *text = fuzz_string(sql);
        compare_with_sqlite(text);
        free(text);
        check_walk(sql);
        read_outlines(sql, 0, &whole);
        read_outlines(sql, 5, &cut);
        rq_assert(fuzz_same_content(&whole, &cut));
        return 0;
}
