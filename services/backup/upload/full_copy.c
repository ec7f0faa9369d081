#include "upload/full_copy.h"

#include <stdio.h>

#include "base/cleanup.h"
#include "database/page_stream.h"
#include "restore/archive.h"

enum { SQLITE_HEADER_BYTES = 100, CATALOG_READS_MAX = 8, PROBLEM_BYTES = 512 };

static const database_settings *copied_of(const full_copy *c, size_t *ret_count) {
        *ret_count = c->copied.size / sizeof(database_settings);
        return (const database_settings *) (const void *) c->copied.data;
}

void full_copy_end(full_copy *c) {
        if (RQ_TAKE(c->is_active, false))
                node_link_give_up(c->node);
        c->waits_for_credit = false;
        rq_buf_done(&c->document);
        rq_buf_done(&c->copied);
        catalog_done(&c->catalog);
}

static void fail(full_copy *c, const char *why) {
        char text[PROBLEM_BYTES];
        if (c->asked.database != DEFAULT_DATABASE)
                (void) snprintf(text, sizeof text, "the database \"%s\" cannot be copied: %s", c->current.name, why);
        else
                (void) snprintf(text, sizeof text, "%s", why);
        full_copy_end(c);
        c->events.on_failed(c->events.arg, text);
}

/* The event may end the copy. */
static void emit(full_copy *c, rq_bytes piece, bool last) {
        if (!c->is_active || (piece.size == 0 && !last))
                return;
        c->untaken_bytes += piece.size;
        c->events.on_piece(c->events.arg, c->default_index, piece, last);
}

static bool ask(full_copy *c, node_copy what) {
        c->asked = what;
        c->asked.ahead_bytes = c->ahead_bytes;
        c->document.size = 0;
        c->file_bytes = 0;
        return node_link_copy(c->node, &c->asked);
}

static node_copy file_of(const full_copy *c, uint64_t database) {
        return (node_copy) { .content = c->vacuum ? COPY_VACUUMED : COPY_FILE, .database = database };
}

/* --- which database is next ------------------------------------------------------------------- */

static bool is_wanted(const full_copy *c, const catalog_entry *entry) {
        size_t count;
        const database_settings *copied = copied_of(c, &count);
        for (size_t i = 0; i < count; i++)
                if (strcmp(copied[i].name, entry->name) == 0)
                        return false;
        return entry->state == DATABASE_LIVE;
}

static rq_err finish(full_copy *c) {
        RQ_CLEANUP(rq_buf_done) rq_buf end = {0};
        size_t count;
        const database_settings *copied = copied_of(c, &count);
        const rq_err r = count > DATABASES_MAX ? RQ_EFULL : archive_end(copied, count, &end);
        if (r < 0)
                return r;
        emit(c, rq_buf_bytes(&end), true);
        full_copy_end(c);
        return RQ_OK;
}

/* The data of a database that was dropped meanwhile may live on in a fork, so the catalog is then read again. */
static rq_err next_database(full_copy *c) {
        c->waits_for_credit = c->is_active && c->untaken_bytes >= c->ahead_bytes;
        if (!c->is_active || c->waits_for_credit)
                return RQ_OK;
        while (c->position < c->catalog.count) {
                const catalog_entry *entry = &c->catalog.entries[c->position++];
                if (!is_wanted(c, entry))
                        continue;
                c->current = (database_settings) { .size_limit = entry->size_limit };
                memcpy(c->current.name, entry->name, sizeof entry->name);
                const node_copy report = { .content = COPY_FOREIGN_KEYS, .database = entry->number };
                return ask(c, report) ? RQ_OK : RQ_EPIPE;
        }
        if (RQ_TAKE(c->missed_one, false) && c->catalog_reads < CATALOG_READS_MAX)
                return ask(c, (node_copy) { .content = COPY_CATALOG }) ? RQ_OK : RQ_EPIPE;
        return finish(c);
}

static rq_err take_catalog(full_copy *c) {
        catalog_done(&c->catalog);
        c->position = 0;
        const rq_err r = catalog_unpack(rq_buf_bytes(&c->document), &c->catalog);
        if (r < 0 || c->catalog_reads++ > 0)
                return r < 0 ? r : next_database(c);
        c->catalog_index = c->catalog.index;
        for (size_t i = 0; i < c->catalog.count; i++)
                c->is_archive |= c->catalog.entries[i].state == DATABASE_LIVE;
        return ask(c, file_of(c, DEFAULT_DATABASE)) ? RQ_OK : RQ_EPIPE;
}

/* --- pieces ----------------------------------------------------------------------------------- */

static rq_err take_document(full_copy *c, rq_bytes piece, bool last) {
        rq_err r = rq_buf_append_bytes(&c->document, piece);
        if (r < 0 || !last)
                return r;
        if (c->asked.content == COPY_CATALOG)
                return take_catalog(c);
        r = database_settings_read_keys(&c->current, rq_buf_bytes(&c->document));
        return r < 0 ? r : ask(c, file_of(c, c->asked.database)) ? RQ_OK : RQ_EPIPE;
}

/* A member begins with its size, which the file's header has. */
static rq_err begin_member(full_copy *c, rq_buf *out) {
        const rq_bytes first = rq_buf_bytes(&c->document);
        const uint64_t page_size = page_size_of_header(first);
        c->file_bytes = page_size > 0 ? page_size * page_count_of_header(first) : 0;
        if (c->file_bytes < first.size || c->file_bytes == 0)
                return RQ_ECORRUPT;
        c->file_left = c->file_bytes - first.size;
        const rq_err r = archive_begin_member(c->current.name, c->file_bytes, out);
        return r < 0 ? r : rq_buf_append_bytes(out, first);
}

static rq_err end_member(full_copy *c) {
        RQ_CLEANUP(rq_buf_done) rq_buf padding = {0};
        rq_err r = c->file_bytes == 0 || c->file_left > 0 ? RQ_ECORRUPT : archive_end_member(c->file_bytes, &padding);
        if (r >= 0 && c->asked.database != DEFAULT_DATABASE)
                r = rq_buf_append(&c->copied, &c->current, sizeof c->current);
        if (r < 0)
                return r;
        emit(c, rq_buf_bytes(&padding), false);
        return next_database(c);
}

static rq_err take_member(full_copy *c, rq_bytes piece, bool last) {
        RQ_CLEANUP(rq_buf_done) rq_buf beginning = {0};
        rq_err r = RQ_OK;
        if (c->file_bytes == 0) {
                r = rq_buf_append_bytes(&c->document, piece);
                if (r >= 0 && c->document.size >= SQLITE_HEADER_BYTES)
                        r = begin_member(c, &beginning);
                piece = rq_buf_bytes(&beginning);
        } else if (piece.size > c->file_left) {
                r = RQ_ECORRUPT;
        } else {
                c->file_left -= piece.size;
        }
        if (r < 0)
                return r;
        emit(c, piece, false);
        return last && c->is_active ? end_member(c) : RQ_OK;
}

static void check(full_copy *c, rq_err r) {
        if (r < 0)
                fail(c, r == RQ_EPIPE      ? "rq-consensus or rq-store isn't there"
                        : r == RQ_ECORRUPT ? "its size differs from what its header says. Run VACUUM on it"
                        : r == RQ_EFULL    ? "too many databases were created and dropped meanwhile"
                                           : rq_err_text(r));
}

void full_copy_on_piece(full_copy *c, uint64_t index, rq_bytes piece, bool last) {
        if (c->asked.content == COPY_CATALOG || c->asked.content == COPY_FOREIGN_KEYS) {
                check(c, take_document(c, piece, last));
                return;
        }
        if (c->asked.database == DEFAULT_DATABASE)
                c->default_index = index;
        if (c->is_archive) {
                check(c, take_member(c, piece, last));
                return;
        }
        emit(c, piece, last);
        if (last)
                full_copy_end(c);
}

void full_copy_on_failed(full_copy *c, const char *why, bool is_gone) {
        if (!is_gone || c->asked.database == DEFAULT_DATABASE || c->file_bytes > 0) {
                fail(c, why);
                return;
        }
        c->missed_one = true;
        check(c, next_database(c));
}

/* Each database has its own credit, so the next one waits until those before it were consumed. */
void full_copy_credit(full_copy *c, uint64_t bytes) {
        c->untaken_bytes -= bytes < c->untaken_bytes ? bytes : c->untaken_bytes;
        if (c->waits_for_credit)
                check(c, next_database(c));
        else
                node_link_credit(c->node, bytes);
}

bool full_copy_begin(full_copy *c) {
        full_copy_end(c);
        *c = (full_copy) { .node = c->node, .events = c->events, .vacuum = c->vacuum, .ahead_bytes = c->ahead_bytes,
                           .current = { .name = DEFAULT_DATABASE_NAME } };
        c->is_active = ask(c, node_link_knows_databases(c->node) ? (node_copy) { .content = COPY_CATALOG }
                                                                 : file_of(c, DEFAULT_DATABASE));
        return c->is_active;
}
