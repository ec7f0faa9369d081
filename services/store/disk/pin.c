#include "disk/pin.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "disk/database_file.h"
#include "disk/free_room.h"
#include "disk/image.h"
#include "disk/old_pages.h"

enum { RELIST_PAGES = 256 }; /* a checkpoint saves so many pages before it checks which pins are still held */

struct pin_set {
        live_files files;
        wal_index *index;
        uint32_t opened_pages; /* of the file; the wal-index knows the size only from the first commit on */
        old_pages *old;

        /* Rises after the lookup of a page has changed, and before its former location is overwritten. */
        atomic_uint_fast64_t epoch;
        atomic_uint_fast64_t copied; /* frames that are in the database file, counted as in pin_state */

        pthread_mutex_t mutex;
        rq_list pins; /* ascending by id, and so by state */
        uint64_t last_id;
        uint8_t salts[WAL_SALTS_BYTES]; /* of the WAL that was copied last, */
        uint64_t base;                  /* and the frames before it */
};

rq_err pin_set_new(const live_files *files, int folder_fd, wal_index *index, pin_set **ret_set) {
        struct stat st;
        if (fstat(files->database_fd, &st) < 0)
                return files_io_error(errno);
        pin_set *set = calloc(1, sizeof *set);
        if (set == NULL || old_pages_new(files->io, folder_fd, files->page_size, &set->old) < 0) {
                free(set);
                return RQ_ENOMEM;
        }
        set->files = *files;
        set->index = index;
        set->opened_pages = (uint32_t) (((uint64_t) st.st_size + files->page_size - 1) / files->page_size);
        rq_list_init(&set->pins);
        rq_assert(pthread_mutex_init(&set->mutex, NULL) == 0);
        *ret_set = set;
        return RQ_OK;
}

pin_set *pin_set_free(pin_set *set) {
        if (set == NULL)
                return NULL;
        rq_assert(rq_list_empty(&set->pins));
        (void) old_pages_free(set->old);
        (void) pthread_mutex_destroy(&set->mutex);
        free(set);
        return NULL;
}

uint64_t pin_set_bytes(const pin_set *set) { return old_pages_bytes(set->old); }

/* The frames before the WAL with these salts. A WAL restarts only when all of it is copied. Under the mutex. */
static uint64_t base_of(const pin_set *set, const uint8_t *salts) {
        return memcmp(salts, set->salts, WAL_SALTS_BYTES) == 0 ? set->base : atomic_load(&set->copied);
}

/* The position is read under the mutex. So a checkpoint either finds this pin, or copies nothing that is newer. */
rq_err pin_take(pin_set *set, pin *p) {
        wal_position at;
        rq_assert(!pin_is_held(p));
        (void) pthread_mutex_lock(&set->mutex);
        const bool known = wal_index_try_position(set->index, &at);
        if (known) {
                const uint64_t base = base_of(set, at.salts);
                p->set = set;
                p->state = (pin_state) { .id = ++set->last_id, .base = base, .frames = base + at.frames,
                                         .pages = at.pages > 0 ? at.pages : set->opened_pages,
                                         .page_size = set->files.page_size };
                rq_list_append(&set->pins, &p->node);
        }
        (void) pthread_mutex_unlock(&set->mutex);
        return known ? RQ_OK : RQ_EAGAIN;
}

void pin_release(pin *p) {
        pin_set *set = RQ_TAKE(p->set, NULL);
        if (set == NULL)
                return;
        (void) pthread_mutex_lock(&set->mutex);
        rq_list_remove(&p->node);
        (void) pthread_mutex_unlock(&set->mutex);
}

/* --- reading ----------------------------------------------------------------------------------- */

static page_place locate_live(const pin_set *set, const pin_state *s, uint32_t page) {
        const uint64_t copied = atomic_load(&set->copied);
        const uint32_t frame = copied >= s->frames ? 0
                                                   : wal_index_find(set->index, page, (uint32_t) (copied - s->base),
                                                                    (uint32_t) (s->frames - s->base));
        return live_files_place(&set->files, page, frame);
}

/* Of a page within the state. It is right only if the epoch is the same before this call and after the read. */
static page_place locate(const pin *p, uint32_t page) {
        page_place at;
        return old_pages_find(p->set->old, page, p->state.id, &at) ? at : locate_live(p->set, &p->state, page);
}

static bool is_still(const pin_set *set, uint64_t epoch) {
        atomic_thread_fence(memory_order_seq_cst);
        return atomic_load(&set->epoch) == epoch;
}

static rq_err read_page(const pin *p, uint64_t page, uint8_t *data) {
        if (page > p->state.pages) {
                memset(data, 0, p->state.page_size);
                return RQ_OK;
        }
        for (;;) {
                const uint64_t epoch = atomic_load(&p->set->epoch);
                const page_place at = locate(p, (uint32_t) page);
                const rq_err r = live_files_try_read(&p->set->files, &at, data);
                if (!is_still(p->set, epoch))
                        continue;
                if (r == RQ_ECORRUPT)
                        live_files_report(&p->set->files, &at);
                return r;
        }
}

rq_err pin_read(const pin *p, uint64_t offset, void *data, size_t size) {
        const uint32_t page_size = p->state.page_size;
        RQ_CLEANUP(rq_freep) uint8_t *whole = NULL;
        rq_err r = RQ_OK;
        for (size_t done = 0, part; r >= 0 && done < size; done += part) {
                const uint64_t page = (offset + done) / page_size + 1;
                const size_t skipped = (offset + done) % page_size;
                part = page_size - skipped < size - done ? page_size - skipped : size - done;
                if (part < page_size && whole == NULL && (whole = malloc(page_size)) == NULL)
                        return RQ_ENOMEM;
                r = read_page(p, page, part < page_size ? whole : (uint8_t *) data + done);
                if (r >= 0 && part < page_size)
                        memcpy((uint8_t *) data + done, whole + skipped, part);
        }
        return r;
}

bool pin_read_cached(const pin *p, uint32_t page, uint8_t *ret_page) {
        if (page > p->state.pages)
                return false;
        const uint64_t epoch = atomic_load(&p->set->epoch);
        const page_place at = locate(p, page);
        return live_files_read_cached(&p->set->files, &at, ret_page) && is_still(p->set, epoch);
}

/* While the state has frames that aren't copied, the mutex keeps the WAL from restarting. */
uint64_t pin_visit_wal(const pin *p, uint64_t after, pin_frame_visitor *visit, void *arg) {
        const pin_state *s = &p->state;
        (void) pthread_mutex_lock(&p->set->mutex);
        const uint64_t copied = atomic_load(&p->set->copied);
        for (uint64_t at = copied > after ? copied : after; at < s->frames; at++) {
                const frame_facts frame = frame_sums_get(p->set->files.frames, (uint32_t) (at - s->base) + 1);
                if (frame.page <= s->pages)
                        visit(arg, frame);
        }
        (void) pthread_mutex_unlock(&p->set->mutex);
        return copied;
}

/* --- images ------------------------------------------------------------------------------------ */

static void set_bit(void *bits, frame_facts frame) {
        ((uint8_t *) bits)[frame.page / 8] |= (uint8_t) (1u << frame.page % 8);
}

static void close_image(image **i) { *i = image_close(*i); }

/* When the image opens, the file can differ from the state in two kinds of pages: those that were in the WAL before,
 * and those that are among the old pages afterwards. From then on, checkpoints save pages for the image itself. */
rq_err pin_open_image(const pin *p, image_set *images, uint64_t index, image **ret_image) {
        const pin_state *s = &p->state;
        RQ_CLEANUP(close_image) image *i = NULL;
        RQ_CLEANUP(rq_freep) uint8_t *data = calloc(s->page_size + (size_t) s->pages / 8 + 1, 1);
        if (data == NULL)
                return RQ_ENOMEM;
        uint8_t *in_wal = data + s->page_size; /* a bit for each page */
        (void) pin_visit_wal(p, 0, set_bit, in_wal);
        rq_err r = image_open_seen(images, index, pin_bytes(p), s->page_size, &i);
        for (uint32_t page = 1; r >= 0 && page <= s->pages; page++) {
                page_place old;
                if ((in_wal[page / 8] & 1u << page % 8) == 0 && !old_pages_find(p->set->old, page, s->id, &old))
                        continue;
                r = read_page(p, page, data);
                if (page == 1)
                        database_page1_seal(data);
                if (r >= 0)
                        r = image_put(i, page, data);
        }
        if (r >= 0)
                r = image_settle(i);
        if (r >= 0)
                *ret_image = RQ_TAKE(i, NULL);
        return r;
}

/* --- the checkpoint's thread ------------------------------------------------------------------- */

static const pin_state *state_of(const rq_list *node) { return &RQ_LIST_ENTRY(node, pin, node)->state; }

void pin_set_sweep(pin_set *set) {
        RQ_CLEANUP(rq_buf_done) rq_buf ids = {0};
        rq_err r = RQ_OK;
        (void) pthread_mutex_lock(&set->mutex);
        for (const rq_list *node = set->pins.next; r >= 0 && node != &set->pins; node = node->next)
                r = rq_buf_append(&ids, &state_of(node)->id, sizeof(uint64_t));
        (void) pthread_mutex_unlock(&set->mutex);
        if (r >= 0)
                old_pages_sweep(set->old, (const uint64_t *) (const void *) ids.data, ids.size / sizeof(uint64_t));
}

/* One call of pin_set_save(). */
typedef struct saving {
        pin_set *set;
        uint64_t base, end;     /* the frames before the checkpoint's WAL, and up to its commit */
        uint64_t reserve_bytes; /* of the disk, for the checkpoint itself and for the log */
        rq_buf older;           /* pin_state of each pin that is older than that commit */
        uint32_t older_pages;   /* the size of their largest database */
        uint32_t visited;
        uint8_t *data;
} saving;

static void saving_done(saving *s) {
        rq_buf_done(&s->older);
        free(s->data);
}

static rq_err list_older(saving *s) {
        rq_err r = RQ_OK;
        s->older.size = 0;
        s->older_pages = 0;
        (void) pthread_mutex_lock(&s->set->mutex);
        for (const rq_list *node = s->set->pins.next; r >= 0 && node != &s->set->pins; node = node->next) {
                const pin_state *state = state_of(node);
                if (state->frames >= s->end)
                        break;
                s->older_pages = state->pages > s->older_pages ? state->pages : s->older_pages;
                r = rq_buf_append(&s->older, state, sizeof *state);
        }
        (void) pthread_mutex_unlock(&s->set->mutex);
        return r;
}

static rq_err save_version(saving *s, uint32_t page, const page_place *from, pin_range pins) {
        page_crc sum;
        if (pins.first == 0)
                return RQ_OK;
        const rq_err r = live_files_read_to_keep(&s->set->files, from, s->data, &sum);
        return r < 0 ? r : old_pages_add(s->set->old, page, pins, s->data, sum, s->reserve_bytes);
}

/* Saves a page for the pins that are older than this frame. Pins that read the same version share one copy. */
static rq_err save_page(saving *s, uint32_t page, uint64_t changed_frame) {
        rq_err r = ++s->visited % RELIST_PAGES == 0 ? list_older(s) : RQ_OK;
        const pin_state *older = (const pin_state *) (const void *) s->older.data;
        pin_range pins = {0};
        page_place from = { .fd = -1 }, at;
        for (size_t i = 0; r >= 0 && i < s->older.size / sizeof *older && older[i].frames < changed_frame; i++) {
                if (page > older[i].pages || old_pages_find(s->set->old, page, older[i].id, &at))
                        continue;
                at = locate_live(s->set, &older[i], page);
                if (at.fd != from.fd || at.offset != from.offset) {
                        r = save_version(s, page, &from, pins);
                        from = at;
                        pins.first = older[i].id;
                }
                pins.last = older[i].id;
        }
        return r < 0 ? r : save_version(s, page, &from, pins);
}

static rq_err save_pages(saving *s, const wal_newest *newest) {
        const live_files *files = &s->set->files;
        const uint64_t bytes = (uint64_t) newest->pages * files->page_size;
        struct stat st;
        if (fstat(files->database_fd, &st) < 0)
                return files_io_error(errno);
        const uint64_t growth_bytes = bytes > (uint64_t) st.st_size ? bytes - (uint64_t) st.st_size : 0;
        s->reserve_bytes = growth_bytes + 2 * (uint64_t) FREE_ROOM_RESERVE_BYTES;
        s->data = malloc(files->page_size);
        rq_err r = s->data == NULL ? RQ_ENOMEM : RQ_OK;
        for (uint32_t i = 0; r >= 0 && i < newest->count && s->older.size > 0; i++)
                r = save_page(s, wal_newest_page(newest, i), s->base + wal_newest_frame(newest, i));
        for (uint32_t page = newest->pages + 1; r >= 0 && page <= s->older_pages; page++) /* these are cut off */
                r = save_page(s, page, s->end);
        return r < 0 ? r : old_pages_publish(s->set->old);
}

rq_err pin_set_save(pin_set *set, const wal_extent *extent, const wal_newest *newest) {
        RQ_CLEANUP(saving_done) saving s = { .set = set };
        (void) pthread_mutex_lock(&set->mutex);
        s.base = base_of(set, extent->salts);
        (void) pthread_mutex_unlock(&set->mutex);
        s.end = s.base + extent->frames;
        pin_set_sweep(set);
        rq_err r = list_older(&s);
        if (r >= 0 && s.older.size > 0)
                r = save_pages(&s, newest);
        if (r < 0) {
                old_pages_abandon(set->old);
                pin_set_sweep(set);
                return r;
        }
        (void) atomic_fetch_add(&set->epoch, 1);
        return RQ_OK;
}

bool pin_set_has_older(pin_set *set, const wal_extent *extent) {
        (void) pthread_mutex_lock(&set->mutex);
        const bool has = !rq_list_empty(&set->pins) &&
                         state_of(set->pins.next)->frames < base_of(set, extent->salts) + extent->frames;
        (void) pthread_mutex_unlock(&set->mutex);
        return has;
}

void pin_set_copied(pin_set *set, const wal_extent *extent) {
        (void) pthread_mutex_lock(&set->mutex);
        set->base = base_of(set, extent->salts);
        memcpy(set->salts, extent->salts, WAL_SALTS_BYTES);
        atomic_store(&set->copied, set->base + extent->frames);
        (void) atomic_fetch_add(&set->epoch, 1);
        (void) pthread_mutex_unlock(&set->mutex);
}
