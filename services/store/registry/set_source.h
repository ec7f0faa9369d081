/* Reads a set of images (docs/internals/databases.md), one part after the other: the default database, the named ones
 * by rising number, and last the catalog as it was at the beginning. Only the current part's database is kept open.
 * All calls are the loop's. */
#ifndef RQ_STORE_SET_SOURCE_H
#define RQ_STORE_SET_SOURCE_H

#include "registry/router.h"
#include "transfer/image_pump.h"

typedef struct set_source set_source;

typedef struct set_source_options {
        router *router;          /* active */
        uint64_t min_index;      /* the floor must be at least this */
        uint64_t side_bytes_max; /* as for image_open() */
        rq_wake *wake;           /* signalled when there are chunks, a database has opened, or the set has failed */
} set_source_options;

typedef struct set_part {
        bool is_catalog;
        uint64_t database;
        uint64_t bytes;
        image_facts image; /* unless it is the catalog */
} set_part;

/* Errors: RQ_ENOMEM. */
rq_err set_source_new(const set_source_options *options, set_source **ret_source);
set_source *set_source_free(set_source *s); /* before the router is closed; accepts NULL */

/* Ends the current part, if one is open, and opens the next. None follows the catalog.
 * Errors: RQ_EAGAIN (call again in a few milliseconds). After any other the set has failed. */
rq_err set_source_next(set_source *s);
const set_part *set_source_part(const set_source *s); /* NULL: none is open */

/* Valid once the first part has been opened. Its index is the floor. */
const database_catalog *set_source_catalog(const set_source *s);

/* For the current part, as the image_pump functions of these names. */
void set_source_read(set_source *s, uint64_t from, uint64_t until, uint64_t released);
snapshot_chunk *set_source_take(set_source *s);

/* Why the set has failed; NULL: it hasn't. Valid until the set is freed. */
const char *set_source_problem(set_source *s);

#endif
