/* FILE-rq, beside a file that rqctl mirror keeps up to date. Programs read it, too: it tells whether the file has a
 * write of theirs. It has lines, each a name and a value:
 *   rq mirror 1
 *   database 0a1b…          whose database the file is
 *   boot 3c4d…              /proc/sys/kernel/random/boot_id when the index was written
 *   index 00000000000000004711
 *   again 00000000000000004711
 * The file has all entries of the log up to the index if both numbers are the same, and the machine wasn't started anew
 * since. After a start the file may be older until the mirror has run. The time of its last modification is when a node
 * last confirmed the index. */
#ifndef RQ_RQCTL_MIRROR_MIRROR_STATE_H
#define RQ_RQCTL_MIRROR_MIRROR_STATE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/rng.h"

typedef struct mirror_state {
        int fd;                 /* -1: not open */
        const char *file;       /* borrowed */
        char database[RQ_UUID_TEXT_BYTES]; /* "": the file belongs to no mirror */
        char boot[RQ_UUID_TEXT_BYTES];
        uint64_t index;
        int64_t confirmed_s;    /* of mirror_state_read(): the time of its modification, in seconds since 1970 */
} mirror_state;

/* Opens it to write, for one process at a time. False: errno says why; EAGAIN: another process has it. */
bool mirror_state_open(mirror_state *s, const char *file);
bool mirror_state_write(mirror_state *s, const rq_uuid *database, uint64_t index, bool syncs);
void mirror_state_confirm(const mirror_state *s); /* the index is still the database's */
void mirror_state_done(mirror_state *s); /* deletes it if nothing was ever written to it */

/* Reads it as programs do. False: there is none. *ret_current: the index counts. */
bool mirror_state_read(const char *file, mirror_state *ret_state, bool *ret_current);

/* Whether a process has it open to write. */
bool mirror_state_is_kept(const char *file);

#endif
