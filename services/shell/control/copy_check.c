/* The check of a SQLite file that rqctl backup has downloaded. rqsql has no SQLite, and so no such check. */
#include "base/cleanup.h"
#include "control/control.h"
#include "database/integrity.h"

enum { STEPS_TO_LOOK = 1000 };

#define PAGE_FINDING "*** in database main ***"

static void close_database(sqlite3 **db) { (void) sqlite3_close(*db); }

static int on_progress(void *arg) {
        (void) arg;
        return http_cancelled;
}

/* Only damaged pages count, because other checks may need the node's extensions. */
bool control_copy_is_damaged(const char *path, rq_buf *finding) {
        RQ_CLEANUP(rq_buf_done) rq_buf uri = {0};
        RQ_CLEANUP(close_database) sqlite3 *db = NULL;
        char damage[INTEGRITY_DAMAGE_BYTES] = "";
        if (rq_buf_append_text(&uri, "file:") < 0 || rq_url_escape(&uri, rq_bytes_text(path)) < 0 ||
            rq_buf_printf(&uri, "?immutable=1") < 0 ||
            sqlite3_open_v2((const char *) uri.data, &db, SQLITE_OPEN_READONLY | SQLITE_OPEN_URI, NULL) != SQLITE_OK)
                return false;
        sqlite3_progress_handler(db, STEPS_TO_LOOK, on_progress, NULL);
        const int code = integrity_check_quickly(db, damage) & 0xff;
        if (code != SQLITE_CORRUPT && code != SQLITE_NOTADB && strstr(damage, PAGE_FINDING) == NULL)
                return false;
        (void) rq_buf_append_text(finding, code == SQLITE_OK ? damage : sqlite3_errmsg(db));
        return true;
}
