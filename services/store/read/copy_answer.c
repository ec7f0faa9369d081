#include "read/copy_answer.h"

#include <stdio.h>

#include "backup_limits.h"
#include "base/cleanup.h"
#include "disk/image.h"
#include "disk/page_notes.h"
#include "execute/kept_answers.h"
#include "sqlite/connection.h"
#include "request.h"
#include "transfer/db_copy.h"
#include "storage/past_db.h"
#include "transfer/db_dump.h"
#include "transfer/page_filter.h"

bool copy_answer_gives(const Rq__Request *request) {
        const Rq__Export__ContentCase content = request_export_content(request);
        return content == RQ__EXPORT__CONTENT_BACKUP || content == RQ__EXPORT__CONTENT_PAGES;
}

/* Whoever has got pages may follow, so nothing behind his transaction may be missed. */
void copy_answer_prepare(files *f, const Rq__Request *request) {
        if (request_export_content(request) == RQ__EXPORT__CONTENT_PAGES)
                page_notes_want(files_page_notes(f));
}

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

/* --- pages ------------------------------------------------------------------------ */

static void finalize(sqlite3_stmt **stmt) { (void) sqlite3_finalize(*stmt); }

/* *ret_page: borrowed until the next call; without bytes: the database has no such page. */
static rq_err read_page(sqlite3_stmt *stmt, uint32_t number, rq_bytes *ret_page) {
        (void) sqlite3_reset(stmt);
        (void) sqlite3_bind_int64(stmt, 1, number);
        const int code = sqlite3_step(stmt);
        *ret_page = (rq_bytes) {0};
        if (code == SQLITE_ROW)
                *ret_page = rq_bytes_of(sqlite3_column_blob(stmt, 0), (size_t) sqlite3_column_bytes(stmt, 0));
        return code == SQLITE_ROW || code == SQLITE_DONE ? RQ_OK : connection_error(code);
}

/* Sends these pages as the transaction sees them. */
static rq_err send_listed(copy_answer *a, page_answer *answer, rq_bytes numbers, page_writer *to) {
        RQ_CLEANUP(finalize) sqlite3_stmt *stmt = NULL;
        rq_bytes page;
        if (sqlite3_prepare_v2(a->db, "SELECT data FROM sqlite_dbpage WHERE pgno = ?1", -1, &stmt, NULL) != SQLITE_OK)
                return connection_error(sqlite3_errcode(a->db));
        rq_err r = read_page(stmt, 1, &page);
        if (r < 0)
                return r;
        answer->page_size = page_size_of_header(page);
        if (answer->page_size == 0)
                return RQ_ECORRUPT;
        const uint32_t pages = page_count_of_header(page);
        r = page_writer_begin(to, answer);
        for (size_t at = 0; at < numbers.size && r >= 0; at += sizeof(uint32_t)) {
                uint32_t number;
                memcpy(&number, numbers.data + at, sizeof number);
                if (number > pages || page_is_lock(number, answer->page_size))
                        continue;
                r = read_page(stmt, number, &page);
                if (r >= 0)
                        r = page.size == answer->page_size ? page_writer_put(to, number, page.data) : RQ_ECORRUPT;
                if (r >= 0 && atomic_load_explicit(a->stop, memory_order_relaxed))
                        r = RQ_ECANCELED;
        }
        return r < 0 ? r : page_writer_end(to, pages);
}

/* Sends what has changed since the last answer, if that is known. */
static rq_err send_changed(copy_answer *a, const page_question *question, page_answer *answer, page_writer *to) {
        RQ_CLEANUP(rq_buf_done) rq_buf numbers = {0};
        rq_err r = RQ_ENOENT;
        if (rq_uuid_equal(&question->notes, &answer->notes))
                r = page_notes_since(files_page_notes(a->files), question->index, &numbers);
        if (r != RQ_ENOENT)
                return r < 0 ? r : send_listed(a, answer, rq_buf_bytes(&numbers), to);
        answer->index = 0;
        answer->page_size = question->page_size;
        r = page_writer_begin(to, answer);
        return r < 0 ? r : page_writer_end(to, 0);
}

rq_uuid mirror_identity(const applier *a, uint64_t number) {
        rq_uuid id = applier_database_id(a);
        rq_put_u64(id.bytes + 8, rq_get_u64(id.bytes + 8) ^ number);
        return id;
}

static rq_err send_pages(copy_answer *a, const Rq__Pages *pages) {
        RQ_CLEANUP(page_writer_done) page_writer to = { .send = send_bytes, .arg = a };
        page_filter filter = { .to = &to };
        if (!page_question_decode(rq_bytes_of(pages->sums.data, pages->sums.len), &filter.question)) {
                (void) snprintf(a->problem, sizeof a->problem, "the body isn't what rqctl mirror sends");
                return RQ_EINVAL;
        }
        filter.answer = (page_answer) { .index = a->index, .database_id = mirror_identity(a->applier, a->database),
                                        .notes = *page_notes_id(files_page_notes(a->files)) };
        if (filter.question.follows)
                return send_changed(a, &filter.question, &filter.answer, &to);
        const db_copy_taker taker = page_filter_taker(&filter);
        return page_filter_end(&filter, copy_all(a, RQ__BACKUP__FORMAT__DELETE, &taker));
}

rq_err copy_answer_run(copy_answer *a, const Rq__Export *export) {
        const db_copy_taker taker = { .room = a->room != NULL ? piece_room : NULL, .send = send_bytes, .arg = a };
        if (export->content_case == RQ__EXPORT__CONTENT_PAGES)
                return send_pages(a, export->pages);
        const Rq__Backup *backup = export->backup;
        if (backup->without_records && backup->format == RQ__BACKUP__FORMAT__BINARY)
                return copy_without_records(a, &taker);
        return backup->format == RQ__BACKUP__FORMAT__SQL ? dump_all(a, backup) : copy_all(a, backup->format, &taker);
}
