/* A load on its way: the file that its chunks make, and what is known of it. There is one load at a
 * time. Nothing of it outlives the process. While a load is open, the store makes no checkpoint and
 * tells its runtime record nothing (files_hold). So a start goes back to before the first chunk,
 * and the log brings all of them again (docs/internals/loads.md).
 *
 * All functions are the writer's thread's. */
#ifndef RQ_STORE_LOAD_STAGING_H
#define RQ_STORE_LOAD_STAGING_H

#include <sqlite3.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"
#include "load/load_room.h"
#include "load_chunk.h"
#include "transfer/db_copy.h"
#include "transfer/db_verify.h"

/* A plain value: a batch that is undone goes back to the copy from before it. Bytes that were
 * written meanwhile are written again, at the same place. */
typedef struct load_progress {
        bool open, text;
        bool is_whole;             /* an empty chunk has said that the file is whole: the check may begin */
        uint64_t group;
        uint32_t next_number;
        uint64_t bytes, clock_us; /* bytes so far; entry clock of the newest chunk */
        uint64_t expected;        /* bytes of the whole file; 0: not known */
        bool other_pages;         /* the file's pages aren't as large as the writer's: it is converted first */
        uint32_t crc;
        uint32_t rival_count;     /* other loads that were refused because of this one */
} load_progress;

/* A load without a chunk for so long is given up, */
#define LOAD_IDLE_US (UINT64_C(600) * 1000 * 1000)
/* and much sooner if another one begins or a snapshot waits, since its gateway may be gone. Both count by the entry
 * clock, and, since that may stand still, by the leader's monotonic clock (load_watch.h). */
#define LOAD_YIELDS_US (UINT64_C(15) * 1000 * 1000)

typedef struct load_staging load_staging;

/* database_path: the files are made in its folder. What an earlier run left there is deleted.
 * Errors: RQ_ENOMEM. */
rq_err load_staging_new(const char *database_path, load_staging **ret_staging);
load_staging *load_staging_free(load_staging *s);

/* Tells that an entry of another kind, with this entry clock, is applied. */
void load_other_entry(load_progress *p, uint64_t clock_us);

/* Adds a chunk. *ret_problem "": it is part of the file now. If it was the last one, the file is
 * complete and is what was sent: the caller does with it what it is for, and then calls
 * load_staging_end(). Else the text says why the chunk isn't part of the file; the load is over, if
 * the chunk was of this load.
 * Errors: RQ_ENOSPC, RQ_EIO. */
enum { LOAD_PROBLEM_BYTES = 320 };
rq_err load_staging_add(load_staging *s, load_progress *p, const load_chunk *chunk, rq_bytes data, uint64_t clock_us,
                        char ret_problem[static LOAD_PROBLEM_BYTES]);
/* Gives the load up. why: what a gateway that goes on with the load is told; may be empty. */
void load_staging_abort(load_staging *s, load_progress *p, uint64_t group, rq_bytes why);

/* Says if this disk lacks room for the load: once for each load, and again after a while. */
load_shortage load_staging_take_shortage(load_staging *s);

/* To be called when p is committed. If the file is whole, its check begins beside the writer,
 * unless it has begun. rules NULL: the file is checked with the last piece instead, as a part of
 * that entry. That is for a run after a crash, which this file may have caused. */
void load_staging_check(load_staging *s, const load_progress *p, const db_verify_rules *rules);
/* Waiting makes load_staging_verify() no quicker: the check beside is done, or couldn't begin. */
bool load_staging_is_checked(const load_staging *s);

/* Whether the whole file is a sound database. Takes what the check beside the writer has found, or
 * waits for it. If the file isn't sound, *ret_problem says why. Errors: RQ_EIO, RQ_ENOMEM and the
 * like. */
rq_err load_staging_verify(load_staging *s, const db_verify_rules *rules, char ret_problem[static LOAD_PROBLEM_BYTES]);

/* Makes the whole file, which must be sound, the content of the writer's database, in one
 * transaction of its own. *ret_problem: why that can't be; then nothing has changed. Errors:
 * RQ_ENOSPC, RQ_EIO, RQ_ENOMEM and the like: nothing has happened. */
rq_err load_staging_replace(load_staging *s, sqlite3 *writer, const struct extensions *e, const db_copy_hook *hook,
                            char ret_problem[static LOAD_PROBLEM_BYTES]);

/* Whether the verified file may become the database as it is (load_swap.h). It may not if a part of
 * it perhaps never reached the disk. */
bool load_staging_may_swap(const load_staging *s);

/* The file as it came. Borrowed. */
int load_staging_fd(const load_staging *s);
const char *load_staging_path(const load_staging *s);

/* The load is over, whatever came of it, and that is committed. */
void load_staging_end(load_staging *s);

#endif
