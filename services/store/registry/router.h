/* Takes the committed records in order, applies those of the catalog, and gives each other one to its database
 * (docs/internals/databases.md). It is *active* from the first record that concerns a named database. Until then
 * whole batches go to the default database, and no thread or file is made. All calls are the loop's. */
#ifndef RQ_STORE_ROUTER_H
#define RQ_STORE_ROUTER_H

#include "registry/registry.h"

/* The stream stops when more is queued. The longest queue has an allowance of its own, which exceeds what consensus
 * accepts for one database: on each node, 16 MiB or a single record. */
enum { ROUTER_QUEUED_BYTES_MAX = 64 * 1024 * 1024, ROUTER_LONGEST_QUEUE_BYTES = 256 * 1024 * 1024 };

typedef struct router router;

/* on_output also gets the router's own results. Errors: RQ_ENOMEM. */
rq_err router_new(const registry_options *options, router **ret_router);
router *router_free(router *r);
registry *router_registry(const router *r);

/* To be called after registry_open_default().
 * Reads the catalog file, if there is one. Errors, which are logged: RQ_ECORRUPT (the files don't fit together),
 * RQ_EVERSION, RQ_EIO, RQ_ENOSPC, RQ_ENOMEM. */
rq_err router_open(router *r);
/* registry_close(), and forgets the catalog. saves: moves the floor first, as far as it can. */
void router_close(router *r, bool saves);

bool router_is_active(const router *r);
steady_clock router_clock(const router *r); /* as of the last record that it has taken */
const record_header *router_last_record(const router *r); /* zero until it has routed one, while active */
const database_catalog *router_catalog(const router *r);         /* its index is that of the last routed record */
const database_catalog *router_durable_catalog(const router *r); /* its index is the floor. It must be active */

/* Whether a read with these rights must be refused now (access.h). */
bool router_rights_are_stale(const router *r, rq_bytes encoded);

/* Takes records whose headers were checked. They follow those before, or repeat them if it is active.
 * Errors: RQ_EAGAIN (no memory, or no catalog file yet; nothing was taken), RQ_ECORRUPT (a record's
 * checksum; those before it were taken). After others, which are logged, the service must restart. */
rq_err router_take(router *r, rq_bytes records, const rq_uuid *disk_uuid);

/* Whether the stream may begin again behind the applied position. Otherwise, ask again after on_progress. */
bool router_may_fetch(router *r);

/* Where the store stands. */
typedef struct router_position {
        registry_summary all; /* no index is above routed */
        uint64_t applied_term;
        uint64_t floor_index;
} router_position;
void router_position_get(const router *r, router_position *ret_position);
uint64_t router_applied_index(const router *r);
uint64_t router_floor_index(const router *r);

/* Raises the floor to the routed position soon. */
void router_checkpoint(router *r);
/* No directory is deleted between a call with true and its call with false. */
void router_keep_directories(router *r, bool keep);

/* To be called when any database has news, as in on_progress; and about each second. */
void router_progress(router *r);
void router_tick(router *r);

#endif
