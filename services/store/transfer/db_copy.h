/* Whole databases as files of their own: copies what a connection sees into a file, and a file into
 * the database. Copies are unlinked files beside the database. They need as much disk as the
 * database for a while, and end with their descriptor. Knows nothing of requests or records.
 * Synchronous. Any thread, if no other one uses its connection meanwhile. */
#ifndef RQ_STORE_DB_COPY_H
#define RQ_STORE_DB_COPY_H

#include <sqlite3.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"

/* The extensions that the schema may need (extensions.h), or NULL. */
struct extensions;

/* The header of a SQLite file. The two bytes at DB_VERSIONS_AT say which kind of journal its
 * readers and writers must know. */
enum { DB_HEADER_BYTES = 100, DB_VERSIONS_AT = 18 };
typedef enum db_journal { DB_ROLLBACK = 1, DB_WAL = 2 } db_journal;

/* Copies the content that `from` sees in the transaction that is open on it. If none is, the copy
 * has one of its own. vacuumed: the copy has no free pages, and its pages are in order; rowids stay
 * (hazard 9). *stop (may be NULL) ends it soon, with RQ_ECANCELED.
 * Errors: RQ_ENOSPC, RQ_EIO, RQ_ENOMEM, RQ_ECORRUPT. */
rq_err db_copy_out(sqlite3 *from, const struct extensions *e, bool vacuumed, const atomic_bool *stop, int *ret_fd);

/* Likewise into the empty file at path, which is not synced. emptied: a table whose rows are left out, if it exists. */
rq_err db_copy_to(sqlite3 *from, const char *path, const char *emptied, const atomic_bool *stop);

/* Likewise into an unlinked file, as db_copy_out() makes it. */
rq_err db_copy_out_without(sqlite3 *from, const char *emptied, const atomic_bool *stop, int *ret_fd);

/* Who takes the bytes of a file, in pieces. Both functions may block. */
typedef struct db_copy_taker {
        /* Gives the place where the next piece is put before it is sent, and how large it may be. NULL: it takes no
         * more. Without this function we use a place of our own. */
        void *(*room)(void *arg, size_t *ret_size);
        bool (*send)(void *arg, rq_bytes piece); /* false: it takes no more */
        void *arg;
} db_copy_taker;

/* Sends the bytes of such a file, with another mark of its journal. Errors: RQ_ECANCELED (the taker takes no more),
 * RQ_EIO, RQ_ENOMEM. */
rq_err db_copy_send_file(int fd, db_journal journal, const db_copy_taker *taker);

/* The same with an image (disk/image.h), whose pages are released as they are sent. Errors: also
 * image_read()'s. */
struct image;
rq_err db_copy_send_image(struct image *from, db_journal journal, const db_copy_taker *taker);

/* The same with a pinned state (disk/pin.h). */
struct pin;
rq_err db_copy_send_pin(const struct pin *from, db_journal journal, const db_copy_taker *taker);

/* The same with a past state (storage/past_db.h). Errors: also past_db_read()'s. */
struct past_db;
rq_err db_copy_send_past(struct past_db *from, db_journal journal, const db_copy_taker *taker);

/* Called once, shortly before a copy into the database is committed. Not called if the copy fails earlier. */
typedef struct db_copy_hook {
        void (*before_commit)(void *arg);
        void *arg;
} db_copy_hook;

/* The other way: the database in the file at path becomes the whole content of the writer's
 * database. The file may have any page size. It must be sound (transfer/db_verify.h). This takes
 * one transaction, which the function makes. Readers see the old content until the commit, and a
 * crash before the commit leaves it. Nothing may be open on `to`. hook may be NULL.
 *
 * *ret_problem: "", or why the content can't be taken. Then nothing has changed, and the result is
 * RQ_OK.
 * Errors: RQ_ENOSPC, RQ_EIO, RQ_ENOMEM: nothing has changed. */
enum { DB_COPY_PROBLEM_BYTES = 256 };
rq_err db_copy_in(sqlite3 *to, const char *path, const struct extensions *e, const db_copy_hook *hook,
                  char ret_problem[static DB_COPY_PROBLEM_BYTES]);

/* Vacuums the writer's database: a vacuumed copy replaces its content, as in db_copy_in(). */
rq_err db_copy_vacuum(sqlite3 *writer, const struct extensions *e, const db_copy_hook *hook,
                      char ret_problem[static DB_COPY_PROBLEM_BYTES]);

/* Deletes the files that a killed process has left beside the database; none may be in use. */
void db_copy_clean(const char *database_path);

/* Sets the mark of the journal in the file. Errors: RQ_EIO, RQ_ENOSPC. */
rq_err db_copy_set_journal(int fd, db_journal journal);

#endif
