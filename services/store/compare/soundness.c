#include "compare/soundness.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "base/cleanup.h"
#include "base/utf8.h"
#include "compare/index_sums.h"
#include "database/integrity.h"
#include "disk/damage.h"
#include "feature_levels.h"
#include "history/history.h"
#include "sqlite/connection.h"
#include "sqlite/math_functions.h"
#include "sqlite/text_functions.h"
#include "sqlite/vector_functions.h"

enum { STEPS_TO_LOOK = 1000, NAME_BYTES_MAX = 120, VERIFIED_BYTES = 2 * 1024 * 1024, NICE = 10 };

typedef struct check {
        sqlite3 *db;
        char damage[DAMAGE_TEXT_BYTES]; /* "": none was found */
} check;

static void check_done(check *c) { (void) sqlite3_close(c->db); }
static void finalize(sqlite3_stmt **stmt) { (void) sqlite3_finalize(*stmt); }

/* Expressions must have the values that the writer has stored in the indexes. Without their modules, SQLite skips
 * virtual tables, but still checks the tables that hold their data. */
static rq_err open_connection(files *f, check *c) {
        static const uint32_t level = SQL_RULES_0_2;
        rq_err r = files_open_snapshot(f, &c->db);
        if (r >= 0)
                r = text_functions_install(c->db, NULL);
        if (r >= 0)
                r = vector_functions_install(c->db);
        if (r >= 0)
                r = math_functions_install(c->db, &level, files_extensions(f));
        if (r >= 0)
                r = connection_error(sqlite3_drop_modules(c->db, NULL));
        if (r >= 0)
                r = connection_error(sqlite3_exec(c->db, "PRAGMA ignore_check_constraints=ON", NULL, NULL, NULL));
        return r;
}

/* SQLite's own words may contain a rowid. */
static void judge(check *c, const char *finding) {
        static const struct {
                const char *before_name, *object, *problem;
        } kinds[] = {
                { " missing from index ", "index", "doesn't match its table" },
                { " values differ from index ", "index", "doesn't match its table" },
                { "wrong # of entries in index ", "index", "doesn't match its table" },
                { "non-unique entry in index ", "index", "has a duplicate entry" },
                { " of index ", "index", "has a malformed entry" },
                { "row not in PRIMARY KEY order for ", "table", "has rows out of order" },
        };
        if (integrity_is_page_damage(finding)) {
                (void) snprintf(c->damage, sizeof c->damage, "a b-tree or the list of free pages is malformed");
                return;
        }
        for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
                const char *name = strstr(finding, kinds[i].before_name);
                if (name == NULL)
                        continue;
                name += strlen(kinds[i].before_name);
                const size_t size = utf8_valid_prefix(rq_bytes_of(name, strnlen(name, NAME_BYTES_MAX)));
                (void) snprintf(c->damage, sizeof c->damage, "%s \"%.*s\" %s", kinds[i].object, (int) size, name,
                                kinds[i].problem);
                return;
        }
}

/* Takes the SQL, which is NULL if memory is out. Returns SQLite's code. */
static int run_pragma(check *c, char *take_sql) {
        RQ_CLEANUP(finalize) sqlite3_stmt *stmt = NULL;
        int code = take_sql != NULL ? sqlite3_prepare_v2(c->db, take_sql, -1, &stmt, NULL) : SQLITE_NOMEM;
        sqlite3_free(take_sql);
        while (code == SQLITE_OK && c->damage[0] == '\0' && (code = sqlite3_step(stmt)) == SQLITE_ROW) {
                const char *finding = (const char *) sqlite3_column_text(stmt, 0);
                code = finding != NULL ? SQLITE_OK : SQLITE_NOMEM;
                if (finding != NULL)
                        judge(c, finding);
        }
        return code == SQLITE_DONE ? SQLITE_OK : code;
}

static bool is_expression_error(int code) { return (code & 0xff) == SQLITE_ERROR || (code & 0xff) == SQLITE_TOOBIG; }

static int check_each_table(check *c) {
        RQ_CLEANUP(finalize) sqlite3_stmt *tables = NULL;
        static const char sql[] = "SELECT name FROM sqlite_schema WHERE type = 'table' AND rootpage > 0";
        int code = sqlite3_prepare_v2(c->db, sql, -1, &tables, NULL);
        while (code == SQLITE_OK && c->damage[0] == '\0' && (code = sqlite3_step(tables)) == SQLITE_ROW) {
                code = run_pragma(c, sqlite3_mprintf("PRAGMA integrity_check(%Q)", sqlite3_column_text(tables, 0)));
                if (is_expression_error(code))
                        code = SQLITE_OK;
        }
        return code == SQLITE_DONE ? SQLITE_OK : code;
}

static rq_err check_content(check *c) {
        if (index_sums_agree(c->db, NULL, NULL, NULL, NULL) || damage_was_met(false))
                return RQ_OK;
        int code = run_pragma(c, sqlite3_mprintf("PRAGMA integrity_check(%d)", INT32_MAX));
        if (is_expression_error(code))
                code = check_each_table(c);
        return code == SQLITE_INTERRUPT ? RQ_ECANCELED : connection_error(code);
}

rq_err soundness_check_paced(files *f, int (*stops)(void *arg), void *arg) {
        RQ_CLEANUP(check_done) check c = {0};
        (void) damage_was_met(true);
        rq_err r = open_connection(f, &c);
        if (r >= 0) {
                sqlite3_progress_handler(c.db, STEPS_TO_LOOK, stops, arg);
                r = check_content(&c);
        }
        if (damage_was_met(true))
                return RQ_ECORRUPT;
        if (stops(arg) != 0)
                return RQ_ECANCELED;
        if (r == RQ_ECORRUPT || (r >= 0 && c.damage[0] != '\0')) {
                damage_report(files_damage(f), DAMAGE_STRUCTURE, "%s",
                              c.damage[0] != '\0' ? c.damage : "a record or the schema is malformed");
                return RQ_ECORRUPT;
        }
        if (r >= 0)
                damage_dismiss(files_damage(f));
        return r;
}

static int is_set(void *stop) { return stop != NULL && atomic_load((const atomic_bool *) stop); }

rq_err soundness_check(files *f, const atomic_bool *stop) {
        return soundness_check_paced(f, is_set, (void *) (uintptr_t) stop);
}

rq_err soundness_verify_some_pages(files *f, uint32_t first_page, uint32_t *ret_next, uint32_t *ret_count) {
        const uint32_t page_size = history_files(files_history(f))->page_size, count = VERIFIED_BYTES / page_size;
        const rq_err r = files_verify_pages(f, first_page, count, ret_next);
        if (r < 0)
                return r;
        files_stats sizes;
        files_stats_get(f, &sizes);
        const uint64_t end = *ret_next != 0 ? *ret_next : sizes.database_bytes / page_size + 1;
        *ret_count = end <= first_page ? 0 : end - first_page < count ? (uint32_t) (end - first_page) : count;
        return RQ_OK;
}

typedef struct thread_start {
        const char *name;
        void *(*run)(void *arg);
        void *arg;
} thread_start;

static void *begin_thread(void *take_start) {
        const thread_start start = *(thread_start *) take_start;
        free(take_start);
        (void) pthread_setname_np(pthread_self(), start.name);
        (void) setpriority(PRIO_PROCESS, 0, NICE); /* on Linux this concerns only this thread */
        return start.run(start.arg);
}

rq_err soundness_start_thread(const char *name, void *(*run)(void *arg), void *arg, pthread_t *ret_thread) {
        pthread_attr_t attributes;
        sigset_t all, before;
        thread_start *start = malloc(sizeof *start);
        if (start == NULL)
                return RQ_ENOMEM;
        *start = (thread_start) { name, run, arg };
        (void) pthread_attr_init(&attributes);
        (void) pthread_attr_setstacksize(&attributes, SOUNDNESS_STACK_BYTES);
        (void) sigfillset(&all); /* the loop handles signals */
        (void) pthread_sigmask(SIG_SETMASK, &all, &before);
        const int e = pthread_create(ret_thread, &attributes, begin_thread, start);
        (void) pthread_sigmask(SIG_SETMASK, &before, NULL);
        (void) pthread_attr_destroy(&attributes);
        if (e != 0)
                free(start);
        return e != 0 ? RQ_ENOMEM : RQ_OK;
}
