/* Reads all databases in the background, one at a time, to find the damage that no request meets
 * (docs/internals/repair.md#scrub). It decides which database is next, and when. All calls are the loop's. */
#ifndef RQ_STORE_SCRUB_H
#define RQ_STORE_SCRUB_H

#include <jansson.h>

#include "registry/router.h"

typedef struct scrub scrub;

/* Borrows the router and store_fd. interval_us: between the starts of two passes; 0: there are no passes, but suspected
 * databases are still checked, and open ones still get missing checksums. Errors: RQ_ENOMEM. */
rq_err scrub_new(rq_loop *loop, router *databases, int store_fd, uint64_t interval_us, scrub **ret_scrub);
scrub *scrub_free(scrub *s); /* waits for its thread */

/* To be called about each second. */
void scrub_tick(scrub *s);
/* Ends its work soon and for good. */
void scrub_stop(scrub *s);

/* `scrub` of /status. */
json_t *scrub_json(const scrub *s);

#endif
