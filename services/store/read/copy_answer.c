#include "read/copy_answer.h"

#include <stdio.h>

#include "backup_limits.h"
#include "base/cleanup.h"
#include "disk/image.h"
#include "execute/kept_answers.h"
#include "transfer/db_copy.h"
#include "storage/past_db.h"
#include "transfer/db_dump.h"

static bool send_bytes(void *arg, rq_bytes piece) {
        copy_answer *a = arg;
        a->gave_up = !a->send(a->arg, a->index, piece);
        return !a->gave_up;
}

static rq_err dump_all(copy_answer *a, const Rq__Backup *backup) {
        rq_bytes tables[BACKUP_TABLES_MAX];
        if (backup->n_tables > BACKUP_TABLES_MAX)
                return RQ_ETOOBIG;
        for (size_t i = 0; i < backup->n_tables; i++)
                tables[i] = rq_bytes_of(backup->tables[i].data, backup->tables[i].len);
        const db_dump_ask ask = { .tables = tables,
                                  .table_count = backup->n_tables,
                                  .only = backup->only, .rowids = backup->rowids,
                                  .as_of = backup->only && a->past != NULL ? past_commit(past_db_past(a->past))->index
                                                                           : 0,
                                  .extensions = files_extensions(a->files),
                                  .send = send_bytes,
                                  .arg = a };
        return db_dump(a->db, &ask);
}

/* --- files ------------------------------------------------------------------------ */

static void close_image(image **i) { *i = image_close(*i); }

static void *piece_room(void *arg, size_t *ret_size) {
        copy_answer *a = arg;
        void *room = a->room(a->arg, ret_size);
        a->gave_up = room == NULL;
        return room;
}

/* Sends the database as it is, from the file. Nothing is copied before it is sent, and the
 * transaction ends at once. */
static rq_err send_image(copy_answer *a, image *opened, db_journal journal, const db_copy_taker *taker) {
        RQ_CLEANUP(close_image) image *i = opened;
        (void) sqlite3_reset(a->snapshot);
        const rq_err e = db_copy_send_image(i, journal, taker);
        const char *problem = e == RQ_ECANCELED && !a->gave_up ? image_problem(i) : NULL;
        if (problem != NULL)
                (void) snprintf(a->problem, sizeof a->problem, "%s", problem);
        return e;
}

/* Sends the whole database. If there can be no image, a copy is made at the disk's pace, and the
 * transaction ends then. So a slow client doesn't keep old pages on the disk (hazard 20). */
static rq_err copy_all(copy_answer *a, Rq__Backup__Format format, const db_copy_taker *taker) {
        RQ_CLEANUP(rq_closep) int fd = -1;
        const bool vacuumed = format == RQ__BACKUP__FORMAT__VACUUM;
        const db_journal journal = format == RQ__BACKUP__FORMAT__BINARY ? DB_WAL : DB_ROLLBACK;
        image *i;
        if (!vacuumed && a->past != NULL)
                return db_copy_send_past(a->past, journal, taker);
        if (!vacuumed && files_image_seen(a->files, a->db, a->index, &i) == RQ_OK)
                return send_image(a, i, journal, taker);
        const rq_err e = db_copy_out(a->db, files_extensions(a->files), vacuumed, a->stop, &fd);
        if (e < 0)
                return e;
        (void) sqlite3_reset(a->snapshot);
        return db_copy_send_file(fd, journal, taker);
}

static rq_err copy_without_records(copy_answer *a, const db_copy_taker *taker) {
        RQ_CLEANUP(rq_closep) int fd = -1;
        const rq_err e = db_copy_out_without(a->db, KEPT_ANSWERS_TABLE, a->stop, &fd);
        if (e < 0)
                return e;
        (void) sqlite3_reset(a->snapshot);
        return db_copy_send_file(fd, DB_WAL, taker);
}

rq_err copy_answer_run(copy_answer *a, const Rq__Backup *backup) {
        const db_copy_taker taker = { .room = a->room != NULL ? piece_room : NULL, .send = send_bytes, .arg = a };
        if (backup->without_records && backup->format == RQ__BACKUP__FORMAT__BINARY)
                return copy_without_records(a, &taker);
        return backup->format == RQ__BACKUP__FORMAT__SQL ? dump_all(a, backup) : copy_all(a, backup->format, &taker);
}
