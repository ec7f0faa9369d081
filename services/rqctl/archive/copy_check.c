/* The check of a SQLite file that rqctl backup has downloaded. rqsql has no SQLite, and so no such check. */
#include "archive/tasks.h"
#include "base/cleanup.h"
#include "database/integrity.h"
#include "task/control.h"

enum { STEPS_TO_LOOK = 1000 };

static void close_database(sqlite3 **db) { (void) sqlite3_close(*db); }

static int on_progress(void *arg) {
        (void) arg;
        return http_cancelled;
}

bool control_copy_is_damaged(const char *path, rq_buf *finding) {
        RQ_CLEANUP(close_database) sqlite3 *db = NULL;
        char damage[INTEGRITY_DAMAGE_BYTES] = "";
        if (integrity_open(path, true, &db) != SQLITE_OK)
                return false;
        sqlite3_progress_handler(db, STEPS_TO_LOOK, on_progress, NULL);
        (void) integrity_check_pages(db, damage);
        (void) rq_buf_append_text(finding, damage);
        return damage[0] != '\0';
}
