#include "disk/old_pages.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/cleanup.h"
#include "disk/free_room.h"

enum { GROWTH_BYTES = 1024 * 1024 }; /* between two checks of the free space */

typedef struct version {
        uint32_t page;
        uint32_t slot; /* in the file */
        page_crc sum;
        pin_range pins;
} version;

struct old_pages {
        const files_io *io;
        int folder_fd;
        uint32_t page_size;

        /* The changing thread's */
        rq_buf added;       /* versions that are not published yet */
        rq_buf used;        /* a byte for each slot of the file */
        size_t lowest_free; /* no slot below it is free */

        /* Only the changing thread writes these, under the mutex. */
        pthread_mutex_t mutex;
        rq_buf versions; /* ascending by page, then by pins */
        int fd;          /* -1 until the first version is added */

        atomic_uint_fast64_t last_id; /* no pin with a higher id has a version */
        atomic_uint_fast64_t bytes;
};

static size_t count_of(const rq_buf *list) { return list->size / sizeof(version); }
static version *version_at(const rq_buf *list, size_t i) { return (version *) (void *) list->data + i; }

static bool is_before(const version *v, uint32_t page, uint64_t id) {
        return v->page < page || (v->page == page && v->pins.last < id);
}

rq_err old_pages_new(const files_io *io, int folder_fd, uint32_t page_size, old_pages **ret_pages) {
        old_pages *o = calloc(1, sizeof *o);
        if (o == NULL)
                return RQ_ENOMEM;
        *o = (old_pages) { .io = io, .folder_fd = folder_fd, .page_size = page_size, .fd = -1 };
        rq_assert(pthread_mutex_init(&o->mutex, NULL) == 0);
        *ret_pages = o;
        return RQ_OK;
}

old_pages *old_pages_free(old_pages *o) {
        if (o == NULL)
                return NULL;
        rq_buf_done(&o->added);
        rq_buf_done(&o->used);
        rq_buf_done(&o->versions);
        rq_closep(&o->fd);
        (void) pthread_mutex_destroy(&o->mutex);
        free(o);
        return NULL;
}

/* --- adding ------------------------------------------------------------------------------------ */

static rq_err open_file(old_pages *o) {
        const int fd = files_io_open_unnamed(o->io, o->folder_fd);
        if (fd < 0)
                return files_io_error(errno);
        (void) pthread_mutex_lock(&o->mutex);
        o->fd = fd;
        (void) pthread_mutex_unlock(&o->mutex);
        return RQ_OK;
}

/* Takes the lowest free slot, so that the file can shrink from its end. */
static rq_err take_slot(old_pages *o, uint64_t reserve_bytes, uint32_t *ret_slot) {
        while (o->lowest_free < o->used.size && o->used.data[o->lowest_free] != 0)
                o->lowest_free++;
        if (o->lowest_free == o->used.size) {
                const uint64_t bytes = (uint64_t) o->used.size * o->page_size;
                if (o->used.size == UINT32_MAX ||
                    (bytes % GROWTH_BYTES == 0 && free_room(o->fd) < reserve_bytes + GROWTH_BYTES))
                        return RQ_ENOSPC;
                if (rq_buf_append(&o->used, "", 1) < 0)
                        return RQ_ENOMEM;
                atomic_store(&o->bytes, bytes + o->page_size);
        }
        o->used.data[o->lowest_free] = 1;
        *ret_slot = (uint32_t) o->lowest_free;
        return RQ_OK;
}

rq_err old_pages_add(old_pages *o, uint32_t page, pin_range pins, const void *data, page_crc sum,
                     uint64_t reserve_bytes) {
        version v = { .page = page, .sum = sum, .pins = pins };
        const size_t count = count_of(&o->added);
        rq_assert(count == 0 || is_before(version_at(&o->added, count - 1), page, pins.first));
        rq_err r = o->fd < 0 ? open_file(o) : RQ_OK;
        if (r >= 0)
                r = take_slot(o, reserve_bytes, &v.slot);
        if (r >= 0)
                r = files_io_write_at(o->io, o->fd, data, o->page_size, (uint64_t) v.slot * o->page_size);
        return r < 0 ? r : rq_buf_append(&o->added, &v, sizeof v);
}

/* Readers wait only for the exchange of two lists, however long these are. */
static void replace_versions(old_pages *o, rq_buf *take_list) {
        uint64_t last_id = 0;
        for (size_t i = 0; i < count_of(take_list); i++)
                if (version_at(take_list, i)->pins.last > last_id)
                        last_id = version_at(take_list, i)->pins.last;
        (void) pthread_mutex_lock(&o->mutex);
        rq_buf before = o->versions;
        o->versions = RQ_TAKE(*take_list, (rq_buf) {0});
        atomic_store(&o->last_id, last_id);
        (void) pthread_mutex_unlock(&o->mutex);
        rq_buf_done(&before);
}

rq_err old_pages_publish(old_pages *o) {
        const size_t old_count = count_of(&o->versions), new_count = count_of(&o->added);
        rq_buf merged = {0};
        if (new_count == 0)
                return RQ_OK;
        if (rq_buf_reserve(&merged, o->versions.size + o->added.size) < 0)
                return RQ_ENOMEM;
        merged.size = o->versions.size + o->added.size;
        for (size_t i = 0, k = 0; i + k < old_count + new_count;) {
                const version *added = k < new_count ? version_at(&o->added, k) : NULL;
                version *to = version_at(&merged, i + k);
                if (added == NULL ||
                    (i < old_count && is_before(version_at(&o->versions, i), added->page, added->pins.last)))
                        *to = *version_at(&o->versions, i++);
                else
                        *to = *version_at(&o->added, k++);
        }
        replace_versions(o, &merged);
        rq_buf_done(&o->added);
        return RQ_OK;
}

/* --- dropping ---------------------------------------------------------------------------------- */

void old_pages_abandon(old_pages *o) { rq_buf_done(&o->added); }

static bool is_read(const version *v, const uint64_t *ids, size_t count) {
        size_t low = 0, high = count;
        while (low < high) {
                const size_t middle = low + (high - low) / 2;
                if (ids[middle] < v->pins.first)
                        low = middle + 1;
                else
                        high = middle;
        }
        return low < count && ids[low] <= v->pins.last;
}

/* Without memory for the new list, the versions stay until the next sweep. */
static void drop_unread(old_pages *o, const uint64_t *ids, size_t count) {
        rq_buf kept = {0};
        size_t kept_count = 0;
        for (size_t i = 0; i < count_of(&o->versions); i++)
                kept_count += is_read(version_at(&o->versions, i), ids, count);
        if (kept_count == count_of(&o->versions) ||
            (kept_count > 0 && rq_buf_reserve(&kept, kept_count * sizeof(version)) < 0))
                return;
        for (size_t i = 0; i < count_of(&o->versions); i++)
                if (is_read(version_at(&o->versions, i), ids, count))
                        (void) rq_buf_append(&kept, version_at(&o->versions, i), sizeof(version));
        replace_versions(o, &kept);
}

void old_pages_sweep(old_pages *o, const uint64_t *ids, size_t count) {
        size_t end = 0;
        rq_assert(o->added.size == 0);
        if (o->used.size == 0)
                return;
        drop_unread(o, ids, count);
        memset(o->used.data, 0, o->used.size);
        o->lowest_free = 0;
        for (size_t i = 0; i < count_of(&o->versions); i++) {
                const size_t slot = version_at(&o->versions, i)->slot;
                o->used.data[slot] = 1;
                end = slot < end ? end : slot + 1;
        }
        if (end == o->used.size || o->io->truncate(o->io->context, o->fd, (off_t) (end * o->page_size)) < 0)
                return;
        o->used.size = end;
        atomic_store(&o->bytes, (uint64_t) end * o->page_size);
}

/* --- reading ----------------------------------------------------------------------------------- */

bool old_pages_find(old_pages *o, uint32_t page, uint64_t id, page_place *ret_place) {
        if (id > atomic_load(&o->last_id))
                return false;
        (void) pthread_mutex_lock(&o->mutex);
        size_t low = 0, high = count_of(&o->versions);
        while (low < high) {
                const size_t middle = low + (high - low) / 2;
                if (is_before(version_at(&o->versions, middle), page, id))
                        low = middle + 1;
                else
                        high = middle;
        }
        const version *v = low < count_of(&o->versions) ? version_at(&o->versions, low) : NULL;
        const bool found = v != NULL && v->page == page && v->pins.first <= id;
        if (found)
                *ret_place = (page_place) { .home = PAGE_IN_COPY, .page = page, .fd = o->fd,
                                            .offset = (uint64_t) v->slot * o->page_size, .sum = v->sum };
        (void) pthread_mutex_unlock(&o->mutex);
        return found;
}

uint64_t old_pages_bytes(const old_pages *o) { return atomic_load(&o->bytes); }
