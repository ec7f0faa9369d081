#include "restore/node_folder.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/checksum.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/whole_io.h"
#include "catalog.h"
#include "full/archive_file.h"
#include "full/restored_access.h"
#include "load_chunk.h"
#include "node/folder_maker.h"
#include "record.h"
#include "restore/settings_entry.h"

enum { HEAD_BYTES = 40, END_BYTES = 12 }; /* of what rq-consensus restore is told: membership/restored.h there */

typedef struct writing {
        told told;
        int fd;                /* of the backup */
        archive all;
        uint64_t database;     /* these three are of the one that is being loaded */
        const archive_database *member;
        uint64_t sent;
        record_keys keys;      /* for the first record */
        record_header header;  /* of the last record */
        load_chunk chunk;
        uint32_t crc;
        uint8_t *body;         /* of a record: the chunk's header, then data */
} writing;

static void writing_done(writing *w) {
        told_done(&w->told);
        rq_closep(&w->fd);
        archive_done(&w->all);
        free(w->body);
}

static rq_err write_record(writing *w, record_kind kind, rq_bytes body) {
        uint8_t head[RECORD_HEADER_BYTES];
        w->header.kind = (uint8_t) kind;
        w->header.index += w->header.skipped + 1;
        w->header.clock_us++;
        record_header_encode(head, &w->header, body);
        const rq_err r = told_write(&w->told, rq_bytes_of(head, sizeof head));
        return r < 0 ? r : told_write(&w->told, body);
}

static rq_err write_for_database(writing *w, record_kind kind, rq_bytes body) {
        if (w->database == DEFAULT_DATABASE)
                return write_record(w, kind, body);
        RQ_CLEANUP(rq_buf_done) rq_buf wrapped = {0};
        const rq_err r = database_record_encode(&(database_record) { w->database, (uint8_t) kind, body }, &wrapped);
        return r < 0 ? r : write_record(w, RECORD_DATABASE, rq_buf_bytes(&wrapped));
}

/* The last piece is empty. */
static rq_err write_piece(writing *w) {
        const uint64_t left = w->member->bytes - w->sent;
        const size_t size = left < LOAD_CHUNK_DATA_BYTES ? (size_t) left : LOAD_CHUNK_DATA_BYTES;
        uint8_t *data = w->body + LOAD_CHUNK_HEADER_BYTES;
        if (rq_read_whole_at(w->fd, data, size, w->member->offset + w->sent) < 0)
                return RQ_EIO;
        w->crc = rq_crc32c(w->crc, data, size);
        w->sent += size;
        w->chunk.last = size == 0;
        w->chunk.hash = size == 0 ? w->crc : 0;
        w->chunk.bytes = size == 0 || w->chunk.number == 0 ? w->member->bytes : 0;
        load_chunk_encode(w->body, &w->chunk);
        w->header.chunk_group = w->chunk.group;
        w->header.chunk_number = w->chunk.number++;
        w->header.chunk_last = w->chunk.last;
        w->header.chunk_hash = w->chunk.hash;
        return write_for_database(w, RECORD_LOAD_CHUNK, rq_bytes_of(w->body, LOAD_CHUNK_HEADER_BYTES + size));
}

static rq_err write_load(writing *w, uint64_t database, const archive_database *member) {
        const rq_uuid group = rq_uuid_random();
        rq_err r = RQ_OK;
        w->database = database;
        w->member = member;
        w->sent = w->crc = 0;
        w->chunk = (load_chunk) { .group = rq_get_u64(group.bytes) };
        while (r >= 0 && !w->chunk.last)
                r = write_piece(w);
        w->header.chunk_group = w->header.chunk_hash = w->header.chunk_number = 0;
        w->header.chunk_last = false;
        return r;
}

static rq_err write_database(writing *w, uint64_t database, const archive_database *d) {
        settings_entry settings;
        const rq_err r = write_load(w, database, d);
        if (r < 0 || !settings_entry_fill(&settings, &d->settings))
                return r;
        return write_for_database(w, RECORD_SQL, rq_bytes_of(w->body, rq__sql_entry__pack(&settings.entry, w->body)));
}

static rq_err write_change(writing *w, Rq__CatalogChange__Operation operation, archive_database *d) {
        Rq__CatalogChange change = RQ__CATALOG_CHANGE__INIT;
        change.operation = operation;
        change.name = d->name;
        change.is_namespace = d->is_namespace;
        catalog_change_put_settings(&change, &d->settings);
        return write_record(w, RECORD_CATALOG, rq_bytes_of(w->body, rq__catalog_change__pack(&change, w->body)));
}

static rq_err write_default(writing *w, archive_database *d) {
        const rq_err r = write_database(w, DEFAULT_DATABASE, d);
        if (r < 0 || settings_catalog_switches(&d->settings, true) == 0)
                return r;
        return write_change(w, RQ__CATALOG_CHANGE__OPERATION__SET_SWITCHES, d);
}

static rq_err write_named(writing *w, archive_database *d) {
        const rq_err r = write_change(w, RQ__CATALOG_CHANGE__OPERATION__CREATE, d);
        return r < 0 ? r : write_database(w, w->header.index, d);
}

static rq_err write_access(writing *w) {
        restored_access access;
        if (!restored_access_fill(&access, &w->all))
                return RQ_OK;
        RQ_CLEANUP(rq_freep) uint8_t *body = malloc(rq__catalog_change__get_packed_size(&access.change));
        if (body == NULL)
                return RQ_ENOMEM;
        return write_record(w, RECORD_CATALOG, rq_bytes_of(body, rq__catalog_change__pack(&access.change, body)));
}

/* The jump precedes the loads, so that no position of the old cluster falls among them. */
static rq_err write_jump(writing *w) {
        const rq_uuid random = rq_uuid_random();
        w->header.flags = (uint8_t) (RECORD_CRITICAL | w->keys);
        rq_err r = write_record(w, RECORD_NOOP, (rq_bytes) {0});
        w->header.flags = RECORD_CRITICAL;
        w->header.skipped = index_jump_skipped(w->header.index, w->header.clock_us, rq_get_u64(random.bytes));
        if (r >= 0)
                r = write_record(w, RECORD_CATALOG, index_jump_body());
        w->header.skipped = 0;
        return r;
}

static rq_err write_log(writing *w) {
        uint8_t head[HEAD_BYTES] = {0}, end[END_BYTES] = {0};
        memcpy(head, w->header.database_id.bytes, RQ_UUID_BYTES);
        /* Behind nothing: index, term and clock are 0. */
        rq_err r = told_write(&w->told, rq_bytes_of(head, sizeof head));
        if (r >= 0)
                r = write_jump(w);
        if (r >= 0)
                r = write_default(w, &w->all.databases[0]);
        for (size_t i = 1; i < w->all.count && r >= 0; i++)
                r = write_named(w, &w->all.databases[i]);
        if (r >= 0)
                r = write_access(w);
        rq_put_u32(end, true); /* it has jumped */
        rq_put_u64(end + 4, w->header.index);
        return r < 0 ? r : told_write(&w->told, rq_bytes_of(end, sizeof end));
}

/* An empty one: the node makes its database, and loads. */
static rq_err make_store(const folder_maker *m) {
        const bool made = mkdirat(m->stage_fd, "store", 0700) == 0 &&
                          (geteuid() != 0 || fchownat(m->stage_fd, "store", m->uid, m->gid, AT_SYMLINK_NOFOLLOW) == 0);
        return made ? RQ_OK : rq_err_from_errno(errno);
}

rq_err node_folder_make(const char *database, const fetched *f, const char *data_dir, rq_buf *problem) {
        RQ_CLEANUP(folder_maker_done) folder_maker maker = { .data_fd = -1, .stage_fd = -1 };
        RQ_CLEANUP(writing_done) writing w = {
                .told = { .fd = -1 }, .fd = open(database, O_RDONLY | O_CLOEXEC),
                .keys = fetched_lacks_keys_choice(f) ? RECORD_KEYS_STAY : RECORD_KEYS_BY_DEFAULT,
                .body = malloc(LOAD_CHUNK_HEADER_BYTES + LOAD_CHUNK_DATA_BYTES),
                .header = { .kind = RECORD_LOAD_CHUNK, .feature_level = RECORD_FEATURE_LEVEL,
                            .term = 1, .clock_us = rq_clock_wall_us(), .database_id = rq_uuid_random() },
        };
        if (w.body == NULL)
                return RQ_ENOMEM;
        rq_err r = w.fd < 0 ? rq_err_from_errno(errno) : archive_read(w.fd, false, &w.all, problem);
        if (r >= 0) {
                settings_take_keys(&w.all.databases[0].settings, f->meta.keys, OBJECT_KEYS_UNKNOWN);
                r = folder_maker_open(data_dir, &maker, problem);
        }
        if (r >= 0)
                r = make_store(&maker);
        if (r >= 0)
                r = told_begin(&maker, "rq-consensus", "consensus", &w.told, problem);
        if (r >= 0) {
                r = write_log(&w);
                const rq_err ended = told_end(&w.told);
                r = r < 0 && r != RQ_EPIPE ? r : ended;
        }
        if (r >= 0)
                r = folder_maker_finish(&maker, problem);
        if (r < 0 && problem->size == 0)
                return rq_buf_printf(problem, "cannot create %s: %s", data_dir, rq_err_text(r)) < 0 ? RQ_ENOMEM : r;
        return r;
}
