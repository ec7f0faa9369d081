/* Picks the header and the catalog out of a base copy while it streams by, and skips the databases
 * (proto/image_stream.h). No I/O. */
#ifndef RQ_BACKUP_BASE_CATALOG_H
#define RQ_BACKUP_BASE_CATALOG_H

#include "catalog.h"
#include "chain/base_file.h"
#include "image_stream.h"

/* {0} is the beginning of a copy. */
typedef struct base_catalog {
        enum { BASE_AT_HEADER, BASE_AT_STATE, BASE_AT_BOUNDARY, BASE_AT_PIECE, BASE_AT_CONTENT, BASE_AT_END } phase;
        base_facts facts;       /* from BASE_AT_STATE on */
        rq_buf held;            /* of what is due in this phase */
        uint64_t skipped_bytes; /* that come before it */
        uint64_t offset;        /* of the next piece of the current part */
        uint64_t catalog_bytes; /* 0: the current part is a database */
        uint64_t largest_bytes; /* of any database of a set so far */
        image_piece piece;
        rq_buf file;
} base_catalog;

void base_catalog_done(base_catalog *b);

/* Takes the next bytes. In BASE_AT_END it needs no more: a copy that is no set gets there after its header.
 * Errors: RQ_ECORRUPT, RQ_EVERSION, RQ_ENOMEM. */
rq_err base_catalog_put(base_catalog *b, rq_bytes bytes);

/* The catalog as of the copy's index; an empty one if the copy is no set. Errors: as above. */
rq_err base_catalog_get(const base_catalog *b, database_catalog *ret_catalog);

#endif
