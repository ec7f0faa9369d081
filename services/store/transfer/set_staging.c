#include "transfer/set_staging.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "core/set_format.h"
#include "disk/catalog_file.h"
#include "disk/incoming.h"
#include "disk/intent.h"
#include "disk/swap.h"

enum { SYNC_BYTES = 64 * 1024 * 1024 }; /* so that the last sync of an image has little to do */

typedef struct staged_image { uint64_t database, index; } staged_image;

struct set_staging {
        set_staging_options options;
        int root_fd, databases_fd;
        rq_buf images;   /* staged_image, by rising number */
        bool is_complete;

        /* The current part. bytes 0: a header is due. */
        bool is_catalog;
        uint64_t database, bytes, offset, unsynced;
        state_file state;
        int directory_fd, file_fd;
        rq_buf catalog;
};

static const staged_image *images_of(const set_staging *s, size_t *ret_count) {
        *ret_count = s->images.size / sizeof(staged_image);
        return (const staged_image *) (const void *) s->images.data;
}

static rq_err make_root(set_staging *s) {
        const set_staging_options *o = &s->options;
        rq_err r = directory_remove(o->folder_fd, INCOMING_DIRECTORY);
        if (r >= 0)
                r = directory_make(o->io, o->folder_fd, INCOMING_DIRECTORY, &s->root_fd);
        return r < 0 ? r : directory_make(o->io, s->root_fd, DATABASES_DIRECTORY, &s->databases_fd);
}

static rq_err begin_image(set_staging *s, uint64_t database, const state_file *state) {
        const files_io *io = s->options.io;
        char name[DATABASE_DIRECTORY_BYTES];
        rq_err r = RQ_OK;
        s->database = database;
        s->state = *state;
        s->bytes = state->database.bytes;
        s->offset = s->unsynced = 0;
        database_directory_name(database, "", name);
        if (database != DEFAULT_DATABASE)
                r = directory_make(io, s->databases_fd, name, &s->directory_fd);
        else if ((s->directory_fd = fcntl(s->root_fd, F_DUPFD_CLOEXEC, 0)) < 0)
                r = files_io_error(errno);
        if (r < 0)
                return r;
        s->file_fd = io->open(io->context, s->directory_fd, SWAP_FILE_NAME, O_RDWR | O_CREAT | O_EXCL);
        return s->file_fd < 0 ? files_io_error(errno) : RQ_OK;
}

static rq_err take_header(set_staging *s, rq_bytes chunk) {
        set_header header;
        state_file state;
        size_t count, offset;
        const staged_image *images = images_of(s, &count);
        if (!set_header_decode(chunk, &header))
                return RQ_EPROTO;
        if (header.is_catalog) {
                s->is_catalog = true;
                s->bytes = header.bytes;
                s->offset = 0;
                return count > 0 && header.bytes <= CATALOG_BYTES_MAX ? RQ_OK : RQ_EPROTO;
        }
        const bool is_in_order = count == 0 ? header.database == DEFAULT_DATABASE
                                            : header.database > images[count - 1].database;
        if (!is_in_order || state_file_decode(header.state, &state, &offset) < 0 ||
            state.database.bytes != header.bytes ||
            !rq_uuid_equal(&state.position.database_id, &s->options.state.position.database_id))
                return RQ_EPROTO;
        return begin_image(s, header.database, &state);
}

static rq_err write_content(set_staging *s, rq_bytes chunk) {
        const files_io *io = s->options.io;
        if (s->is_catalog)
                return rq_buf_append_bytes(&s->catalog, chunk);
        const rq_err r = files_io_write_at(io, s->file_fd, chunk.data, chunk.size, s->offset);
        s->unsynced += chunk.size;
        if (r < 0 || s->unsynced < SYNC_BYTES)
                return r;
        s->unsynced = 0;
        return io->sync(io->context, s->file_fd) < 0 ? RQ_EIO : RQ_OK;
}

static rq_err end_image(set_staging *s) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        RQ_CLEANUP(rq_closep) int fd = RQ_TAKE(s->directory_fd, -1);
        const files_io *io = s->options.io;
        const staged_image staged = { s->database, s->state.position.index };
        database_facts facts;
        rq_closep(&s->file_fd);
        rq_err r = swap_prepare(io, fd, &facts, &problem);
        if (r >= 0 && !database_facts_equal(&facts, &s->state.database))
                r = RQ_EDIVERGED;
        s->state.disk_id = rq_uuid_random();
        s->state.generation = INTENT_INSTALLED_GENERATION;
        if (s->database == DEFAULT_DATABASE)
                s->state.settings = s->options.settings;
        if (r >= 0)
                r = swap_into_empty(io, fd, &s->state);
        return r < 0 ? r : rq_buf_append(&s->images, &staged, sizeof staged);
}

/* The first rule of a set: every database of the catalog has an image with its entries up to the floor. */
static bool has_all_images(const set_staging *s, const database_catalog *catalog) {
        size_t count, at = 0;
        const staged_image *images = images_of(s, &count);
        for (size_t i = 0; i < catalog->count; i++) {
                const catalog_entry *entry = &catalog->entries[i];
                if (++at == count || images[at].database != entry->number || images[at].index < entry->durable_index)
                        return false;
        }
        return catalog->index == s->options.index && catalog->term == s->options.term &&
               images[0].index >= catalog->index;
}

static rq_err end_catalog(set_staging *s) {
        RQ_CLEANUP(catalog_done) database_catalog catalog = {0};
        const rq_err r = catalog_decode(rq_buf_bytes(&s->catalog), &catalog);
        if (r < 0)
                return r == RQ_ENOMEM ? r : RQ_EPROTO;
        return has_all_images(s, &catalog) ? catalog_file_write(s->options.io, s->root_fd, &catalog) : RQ_EPROTO;
}

static rq_err take_content(set_staging *s, rq_bytes chunk) {
        rq_err r = chunk.size <= s->bytes - s->offset ? write_content(s, chunk) : RQ_EPROTO;
        s->offset += chunk.size;
        if (r < 0 || s->offset < s->bytes)
                return r;
        r = s->is_catalog ? end_catalog(s) : end_image(s);
        s->bytes = 0;
        s->is_complete = r >= 0 && (s->is_catalog || !s->options.is_set);
        return r;
}

rq_err set_staging_put(set_staging *s, rq_bytes chunk, bool *ret_is_complete) {
        rq_err r = s->is_complete ? RQ_EPROTO : s->root_fd < 0 ? make_root(s) : RQ_OK;
        if (r >= 0 && s->bytes == 0 && !s->options.is_set)
                r = begin_image(s, DEFAULT_DATABASE, &s->options.state);
        if (r >= 0)
                r = s->bytes == 0 ? take_header(s, chunk) : take_content(s, chunk);
        *ret_is_complete = r >= 0 && s->is_complete;
        return r;
}

rq_err set_staging_new(const set_staging_options *options, set_staging **ret_staging) {
        set_staging *s = malloc(sizeof *s);
        if (s == NULL)
                return RQ_ENOMEM;
        *s = (set_staging) { .options = *options, .root_fd = -1, .databases_fd = -1, .directory_fd = -1,
                             .file_fd = -1 };
        *ret_staging = s;
        return RQ_OK;
}

set_staging *set_staging_free(set_staging *s) {
        if (s == NULL)
                return NULL;
        rq_closep(&s->file_fd);
        rq_closep(&s->directory_fd);
        rq_closep(&s->databases_fd);
        rq_closep(&s->root_fd);
        rq_buf_done(&s->images);
        rq_buf_done(&s->catalog);
        free(s);
        return NULL;
}
