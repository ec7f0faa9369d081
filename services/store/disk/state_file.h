/* *state*: what the database file is without the log. It is written atomically after each
 * checkpoint. It is a container of tagged sections, so that later versions can add some
 * (hazard 18). Format: docs/internals/disk-format-store.md. */
#ifndef RQ_STORE_STATE_FILE_H
#define RQ_STORE_STATE_FILE_H

#include "base/bytes.h"
#include "base/err.h"
#include "core/store_state.h"
#include "disk/database_file.h"
#include "disk/files_io.h"
#include "disk/page_sums.h"

#define STATE_FILE_NAME     "state"
#define STATE_FILE_NEW_NAME "state.new"

enum { STATE_FILE_BYTES_MAX = 1024 * 1024, STATE_POSITION_BYTES = 64 };

typedef struct state_file {
        /* The replicated part, which is the same on all nodes at that index: */
        store_state position;
        store_settings settings;
        /* The part of this folder alone: */
        rq_uuid disk_id;         /* random, made when the folder was created */
        uint64_t generation;     /* of the last intent that was finished */
        database_facts database; /* an outsider's write would change these (hazard 16) */
        sums_state sums;
} state_file;

/* Where the database stands, as the files of this folder have it: 0 index, 8 term, 16 clock, 24 hash,
 * 32 feature level, 33 and 36 idle entries (high and low part), 40 database id,
 * 56 entry from which on changes are kept. */
void state_position_put(uint8_t p[static STATE_POSITION_BYTES], const store_state *position);
void state_position_get(const uint8_t p[static STATE_POSITION_BYTES], store_state *position);

/* Errors: RQ_ENOMEM, RQ_ETOOBIG (more than STATE_FILE_BYTES_MAX). */
rq_err state_file_encode(const state_file *state, rq_buf *ret_bytes);

/* Errors: RQ_ECORRUPT, RQ_EVERSION (a version, a critical section or a setting
 * that this program doesn't know); *ret_offset: where. */
rq_err state_file_decode(rq_bytes bytes, state_file *ret_state, size_t *ret_offset);

/* Errors: RQ_ENOENT, RQ_EIO, RQ_ENOMEM, and those of decoding, with a sentence. */
rq_err state_file_read(const files_io *io, int folder_fd, state_file *ret_state, rq_buf *ret_problem);
/* The position in a subdirectory's file. False: it cannot be read. */
bool state_file_position(int parent_fd, const char *directory, store_state *ret_position);

/* Errors: those of files_io_replace. */
rq_err state_file_write(const files_io *io, int folder_fd, const state_file *state);

#endif
