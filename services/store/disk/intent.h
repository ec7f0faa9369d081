/* *intent*: what is about to be done to the database file, durable before it begins. The file has
 * two slots, so that a torn write leaves the older intent: each generation takes the slot that the
 * one before didn't. Format: docs/internals/disk-format-store.md. */
#ifndef RQ_STORE_INTENT_H
#define RQ_STORE_INTENT_H

#include "base/bytes.h"
#include "base/err.h"
#include "core/store_state.h"
#include "disk/database_file.h"
#include "disk/files_io.h"
#include "disk/wal_check.h"

#define INTENT_FILE_NAME "intent"

enum {
        INTENT_SLOTS      = 2,
        INTENT_SLOT_BYTES = 4096, /* a slot is a page of its own: writing one can't tear the other */
        INTENT_BYTES      = 128,  /* the size of a checkpoint's intent; another kind may take more of its slot */
        INTENT_SWAP_BYTES = 160,
        INTENT_PAGES_BYTES = 144,
        /* For the state of an installed image, whose intent file is empty. 0 means a restore from a backup. It is even,
         * because the first intent must go into slot 1. */
        INTENT_INSTALLED_GENERATION = 2,
};

typedef enum intent_kind {
        INTENT_CHECKPOINT, /* frames of the WAL go into the file, and are durable there */
        INTENT_SWAP,       /* another file takes the place of the database (swap.h) */
        INTENT_PAGES,      /* as CHECKPOINT, but what is durable are the pages themselves (intent_pages.h) */
} intent_kind;

/* The pages of an intent that has them. */
typedef struct intent_pages {
        uint32_t count;
        uint32_t database_pages; /* the size of the database behind the checkpoint */
        uint32_t crc;
} intent_pages;

typedef struct intent {
        intent_kind kind;
        uint64_t generation; /* 1, 2, …; slot = generation % 2 */
        rq_uuid disk_id;
        store_state position; /* where the database stands once the extent is in the file */
        wal_extent extent;    /* for CHECKPOINT and PAGES; a SWAP has only the page size */
        database_facts facts; /* for SWAP: of the file that is to be there */
        uint64_t sums_id;     /* for SWAP: of that file's sums; 0: it has none */
        intent_pages pages;   /* for PAGES */
} intent;

/* Encodes a checkpoint's intent. */
void intent_encode(const intent *in, uint8_t ret_bytes[static INTENT_BYTES]);
/* Encodes an intent of any kind, and returns its size. */
size_t intent_encode_any(const intent *in, uint8_t ret_bytes[static INTENT_SWAP_BYTES]);

/* The first takes INTENT_BYTES, the second a slot, of which the intent may take more. Errors:
 * RQ_ENOENT (nothing was ever written), RQ_ECORRUPT, RQ_EVERSION (version or kind). */
rq_err intent_decode(const uint8_t bytes[static INTENT_BYTES], intent *ret_intent);
rq_err intent_decode_slot(rq_bytes slot, intent *ret_intent);

/* Creates the file with empty slots. The file is synced, its name in the folder isn't. */
rq_err intent_create(const files_io *io, int folder_fd);

/* Reads the newest intent; generation 0: none was ever written. *ret_problem: after an error one
 * sentence. Errors: RQ_ENOENT (there is no such file), RQ_ECORRUPT (more than a torn write
 * explains), RQ_EVERSION, RQ_EIO. */
rq_err intent_read(const files_io *io, int folder_fd, int *ret_fd, intent *ret_intent, rq_buf *ret_problem);

/* The intent is durable on return. Errors: RQ_ENOSPC (may be tried again), RQ_EIO (any failure of
 * the sync). */
rq_err intent_write(const files_io *io, int fd, const intent *in);

#endif
