/* A pin holds one committed state of the database for a reader or a view, without holding up checkpoints or the
 * restart of the WAL (hazard 14, docs/internals/storage.md#pins). A page of that state is in the first of these that
 * has it:
 *
 *   1. the old pages (old_pages.h), where a checkpoint saves it before it overwrites the file with a later version;
 *   2. the frames of the WAL that belong to the state and are not yet in the database file;
 *   3. the database file.
 *
 * No lock is held during a read. Instead the read is repeated if a checkpoint has moved pages meanwhile.
 * A pin is used by one thread at a time; the set is thread-safe. */
#ifndef RQ_STORE_PIN_H
#define RQ_STORE_PIN_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "base/list.h"
#include "disk/live_files.h"
#include "disk/wal_copy.h"
#include "disk/wal_index.h"

/* All pins of one database. */
typedef struct pin_set pin_set;

/* To be called before the first commit or checkpoint. Everything is borrowed. Errors: RQ_ENOMEM, RQ_EIO. */
rq_err pin_set_new(const live_files *files, int folder_fd, wal_index *index, pin_set **ret_set);
pin_set *pin_set_free(pin_set *set); /* no pin may be held */

/* The disk space that old pages take. */
uint64_t pin_set_bytes(const pin_set *set);

/* Frames are counted from the opening of the files, across restarts of the WAL. */
typedef struct pin_state {
        uint64_t id;     /* a later pin has a higher one */
        uint64_t base;   /* frames of earlier WALs */
        uint64_t frames; /* up to the state's commit, including base. Equal counts mean equal states */
        uint32_t pages, page_size;
} pin_state;

/* {0}: not held. It must not move in memory while it is held. */
typedef struct pin {
        pin_set *set;
        rq_list node;
        pin_state state;
} pin;

/* Holds the state of the last commit. Errors: RQ_EAGAIN (the writer is publishing a commit: try again). */
rq_err pin_take(pin_set *set, pin *p);
void pin_release(pin *p); /* whether it is held or not */
static inline bool pin_is_held(const pin *p) { return p->set != NULL; }
static inline uint64_t pin_bytes(const pin *p) { return (uint64_t) p->state.pages * p->state.page_size; }

/* Reads the state as if it were a database file. What is beyond its end reads as zeros. The journal mode on page 1
 * may be either. Errors: those of live_files_read(), so RQ_ECORRUPT after damage was reported. */
rq_err pin_read(const pin *p, uint64_t offset, void *data, size_t size);

/* Reads one whole page without waiting for the disk. False: that is not possible now. */
bool pin_read_cached(const pin *p, uint32_t page, uint8_t *ret_page);

/* Visits each frame of the state that follows `after` and isn't in the database file yet. Returns how many
 * frames are in that file. Frames count as in pin_state. The visitor must not use the pins. */
typedef void pin_frame_visitor(void *arg, frame_facts frame);
uint64_t pin_visit_wal(const pin *p, uint64_t after, pin_frame_visitor *visit, void *arg);

/* Opens an image of the state, which outlives the pin. Errors: those of image_open_seen() and pin_read(). */
struct image;
struct image_set;
rq_err pin_open_image(const pin *p, struct image_set *images, uint64_t index, struct image **ret_image);

/* --- the checkpoint's thread --------------------------------------------------------------- */

/* Saves the pages that pins would lose if `newest` were copied into the database file. It must have succeeded before
 * the file changes, and may be repeated. It cannot fail once no pin is older than the extent's last frame.
 * Errors: RQ_ENOSPC (the disk has no space to spare), RQ_EIO, RQ_ENOMEM, and what errno names. */
rq_err pin_set_save(pin_set *set, const wal_extent *extent, const wal_newest *newest);

/* Whether a pin is older than the extent's last frame. */
bool pin_set_has_older(pin_set *set, const wal_extent *extent);

/* The frames of the extent are in the database file. To be called before SQLite learns it. */
void pin_set_copied(pin_set *set, const wal_extent *extent);

/* Frees the old pages of released pins. */
void pin_set_sweep(pin_set *set);

#endif
