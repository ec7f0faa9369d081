/* Sets files aside and keeps them, in a folder within their own: "aside/1", "aside/2", …. Each time
 * has a folder of its own, and the latest one has the highest number. Until a move is complete, its
 * files are in "aside/moving". So a start after a crash goes on in the same place, and the files of
 * two moves are never mixed.
 *
 *     bool another = rq_aside_holds(fd, name) for any of the names;
 *     rq_aside_begin(fd, another); rename(name, RQ_ASIDE_MOVING "/" name), …; rq_aside_end(fd, place);
 *
 * The folder is the caller's alone (service.h locks it). Errors: as rq_err_from_errno. */
#ifndef RQ_FOLDER_ASIDE_H
#define RQ_FOLDER_ASIDE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

#define RQ_ASIDE_NAME   "aside"
#define RQ_ASIDE_MOVING RQ_ASIDE_NAME "/moving"

enum { RQ_ASIDE_PLACE_BYTES = 32 };

/* Whether anything was ever set aside. */
bool rq_aside_is_there(int folder_fd);

/* Whether the move under way has such a file already. Then that is another move, which is over. */
bool rq_aside_holds(int folder_fd, const char *name);

/* Makes sure that RQ_ASIDE_MOVING is there. It is empty, or has what an interrupted move has
 * brought; that move goes on, unless it is another one. */
rq_err rq_aside_begin(int folder_fd, bool another);

/* Makes durable what was brought so far, before the caller moves more. */
rq_err rq_aside_sync(int folder_fd);

/* Everything is there. Makes that durable and gives it its number. ret_place: "aside/3". */
rq_err rq_aside_end(int folder_fd, char ret_place[static RQ_ASIDE_PLACE_BYTES]);

/* Which files are to go: those that were set aside before either date. */
typedef struct rq_aside_limit {
        uint64_t forgotten_us; /* by the machine's clock; 0: there is none */
        uint64_t cutoff_us;    /* from steady_clock_cutoff_us(); 0: no age is too old */
        const char *spared;    /* files of this name stay; NULL: none does */
} rq_aside_limit;

/* Deletes up to RQ_ASIDE_DELETES_MAX of them, and returns how many. The folders stay, and so does a move under way. */
enum { RQ_ASIDE_DELETES_MAX = 32 };
unsigned rq_aside_delete(int folder_fd, const rq_aside_limit *limit);

#endif
