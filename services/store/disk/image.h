/* The database file as it is at *state.index*, as a stream that others read at their own pace: for
 * snapshots and backups. The bytes are a whole SQLite database in rollback mode, without a WAL.
 *
 * The file changes only in a checkpoint. Before a checkpoint overwrites or cuts off a page that an
 * open image still needs, it saves the old page to the image's side file (unlinked, within a
 * budget). So neither holds the other up (hazard 20). Reading takes no descriptor of its own of the
 * database file (hazard 15).
 *
 * For an image with all that is applied, ask for a checkpoint first (apply_thread_checkpoint), and
 * open the image when files_checkpoint_index() has reached the index.
 *
 * Threads: any may call image_open and image_close. One thread at a time reads an image; the
 * checkpoint's thread meets it under the mutex of the images. All images must be closed before the
 * files are freed. */
#ifndef RQ_STORE_IMAGE_H
#define RQ_STORE_IMAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"
#include "base/rng.h"
#include "core/store_state.h"
#include "disk/live_files.h"
#include "disk/state_file.h"

/* All images of one database file. Its files own the set. */
typedef struct image_set image_set;
typedef struct image image;

/* Two images with the same id have the same bytes: a transfer of the one can go on with the other,
 * at any offset. */
typedef struct image_id {
        rq_uuid disk_id;      /* of the store's folder that the image comes from */
        uint64_t index, term; /* where it stands in the log */
        uint64_t digest;      /* of the state that goes with the image, and of the file's facts */
} image_id;

typedef struct image_facts {
        image_id id;
        uint64_t bytes;            /* of the database file */
        uint32_t page_size;
        store_state position;      /* the replicated part of *state* */
        store_settings settings;
        database_facts database;   /* what the file looks like, for a comparison with a copy */
} image_facts;

enum { IMAGES_MAX = 16, IMAGES_SEEN_MAX = 8 /* of image_open_seen(): some places are left for other nodes */ };
#define IMAGE_SIDE_BYTES_DEFAULT (UINT64_C(1024) * 1024 * 1024)

/* Opens an image of the file as it is now. side_bytes_max: the budget of the side file. Errors:
 * RQ_EAGAIN (a checkpoint is changing the file; try again in some ms), RQ_EFULL (IMAGES_MAX are
 * open), RQ_ENOMEM, RQ_EIO, RQ_ENOSPC. */
rq_err image_open(image_set *set, uint64_t side_bytes_max, image **ret_image);
image *image_close(image *i); /* NULL is fine */

/* An image of the database as a read transaction sees it. It consists of the file and, over it, the
 * pages that the caller puts with image_put(): each page of which the file may have another version
 * than the transaction (pin_open_image). Then the caller calls image_settle(). The transaction must
 * be open until then, and isn't needed any more afterwards. A checkpoint may be at work meanwhile.
 *
 * Of the facts, bytes, page_size and id.index are set. The side file never grows beyond the size of
 * the database, and has no other budget.
 * Errors: RQ_EFULL (IMAGES_SEEN_MAX are open), RQ_ENOMEM, RQ_EIO, RQ_ENOSPC; image_put also
 * RQ_EINVAL (the page, counted from 1, isn't in the database). */
rq_err image_open_seen(image_set *set, uint64_t index, uint64_t bytes, uint32_t page_size, image **ret_image);
rq_err image_put(image *i, uint32_t page, const void *data);
rq_err image_settle(image *i);

const image_facts *image_facts_of(const image *i);
/* Encodes the state that travels with an image: *state* without what belongs to this directory. Errors: RQ_ENOMEM. */
rq_err image_encode_state(const image_facts *facts, rq_buf *ret_bytes);

/* Reads bytes from offset on. *ret_size is less than size at the end only. Errors: RQ_ECANCELED
 * (the image was given up and is worth nothing any more, because the side file's budget or the disk
 * is full; image_problem() says why), RQ_EINVAL (offset is below what was released), RQ_ECORRUPT (a page is
 * damaged, and that is reported), RQ_EIO, RQ_ENOMEM. */
rq_err image_read(image *i, uint64_t offset, void *data, size_t size, size_t *ret_size);

/* Tells that nothing below offset will be read again, so that it need not be saved. Without this
 * call everything can be read until the end. */
void image_release(image *i, uint64_t offset);

/* Why the image was given up, as static text; NULL: it wasn't. */
const char *image_problem(image *i);

/* --- for files and the checkpoint ------------------------------------------------ */

/* Descriptors are borrowed. Side files are made in folder_fd. */
rq_err image_set_new(const live_files *files, int folder_fd, const state_file *state, image_set **ret_set);
image_set *image_set_free(image_set *set); /* no image may be open */
uint32_t image_set_count(image_set *set);

/* The checkpoint's thread tells what it does to the file. begin: the file is about to change; no
 * image can be opened until end() says what the file is then. save: this page (from 1) is about to
 * be overwritten. cut: the file is about to be cut to so many pages. With a NULL set nothing
 * happens. If something can't be saved, the image is given up, never the checkpoint. */
void image_set_begin(image_set *set);
void image_set_save(image_set *set, uint32_t page);
void image_set_cut(image_set *set, uint32_t pages);
void image_set_end(image_set *set, const state_file *state);

#endif
