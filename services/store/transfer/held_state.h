/* One state of a database, kept for a backup while the database changes: as a read transaction or, once the database
 * has closed, as a copy in an unlinked file. Failures are noted in `error`. One thread at a time; calls may block. */
#ifndef RQ_STORE_HELD_STATE_H
#define RQ_STORE_HELD_STATE_H

#include "archive/archive.h"
#include "storage/files.h"
#include "transfer/db_copy.h"

/* {0} holds nothing. */
typedef struct held_state {
        sqlite3 *snapshot; /* it must end before the files close */
        bool is_copied;
        int fd;            /* of that copy */
        uint64_t index, bytes;
        database_settings settings;      /* those that the catalog doesn't store */
        char error[ARCHIVE_ERROR_BYTES]; /* the first one; "": none */
        bool is_damaged;                 /* that is the error */
} held_state;

/* Holds the last commit, which `state` describes. */
void held_state_open(held_state *h, files *f, const store_state *state);
void held_state_done(held_state *h);

/* Notes the failure, and lets go of the state. */
void held_state_lose(held_state *h, const char *why);

/* Checks the structure of the database, unless the read transaction has ended. stop may be NULL. */
void held_state_check(held_state *h, const atomic_bool *stop);

/* Replaces the read transaction with a copy. `bytes` may change. */
void held_state_copy(held_state *h, files *f, bool vacuumed, const atomic_bool *stop);

/* Sends `bytes` bytes, or fewer after a failure. is_last_use: the read transaction may end before they are sent. */
void held_state_send(held_state *h, files *f, bool is_last_use, const db_copy_taker *taker);

#endif
