/* The access catalog as the log makes it (docs/internals/access.md); access.h reads it. A shared catalog never
 * changes: a change then makes a new one, which shares the unchanged items. NULL is the catalog of a cluster that has
 * never had one. No I/O. Any thread may read or release its share of a catalog. */
#ifndef RQ_PROTO_ACCESS_CATALOG_H
#define RQ_PROTO_ACCESS_CATALOG_H

#include "access.h"
#include "base/steady_clock.h"
#include "catalog.pb-c.h"
#include "error_code.h"
#include "record.h"

enum { ACCESS_OPERATIONS_MAX = 100000, ACCESS_ERROR_BYTES = 384 };
#define ACCESS_OPERATIONS_FORMAT "a change has at most %d operations"

typedef struct access_catalog access_catalog;
struct database_catalog;

access_catalog *access_catalog_share(access_catalog *a);   /* returns a, which must be released once more */
access_catalog *access_catalog_release(access_catalog *a); /* returns NULL */

const Rq__AccessCatalog *access_catalog_content(const access_catalog *a);
uint64_t access_catalog_index(const access_catalog *a);
/* The entries after this one have only added items. */
uint64_t access_catalog_altered_index(const access_catalog *a);
/* Of the whole content, for the comparison of nodes. The second is for entries below CATALOG_RULES_0_6: it visits every
 * item, and doesn't accept NULL. */
uint64_t access_catalog_hash(const access_catalog *a);
uint64_t access_catalog_hash_0_5(const access_catalog *a);
/* The entry clock from which access_catalog_tidy() removes a token; 0: never. */
uint64_t access_catalog_due_us(const access_catalog *a, const steady_clock *clock);
/* The earlier of two such times. */
static inline uint64_t due_first_us(uint64_t a, uint64_t b) { return a == 0 || (b != 0 && b < a) ? b : a; }

/* A Catalog whose items an access catalog can share. NULL: it is malformed, or errno is ENOMEM. */
Rq__Catalog *access_message_unpack(rq_bytes bytes);
void access_message_free(Rq__Catalog *message);
/* message: Catalog.access of such a message, or the content of another catalog.
 * Errors: RQ_ECORRUPT (a list isn't sorted, or a name is invalid), RQ_ENOMEM. */
rq_err access_catalog_from(const Rq__AccessCatalog *message, access_catalog **ret_catalog);

typedef struct access_outcome {
        error_code error; /* ERROR_NONE: it is done */
        char text[ACCESS_ERROR_BYTES];
        uint64_t due_us;  /* as access_catalog_due_us(), of the new tokens */
} access_outcome;

/* NULL: no recent change had this key. */
const Rq__AccessReceipt *access_catalog_receipt(const access_catalog *a, uint64_t key);

/* Each of these applies the entry `header` to *a, whose content is unchanged after a refusal or an error.
 * Errors: RQ_ENOMEM. */
rq_err access_catalog_change(access_catalog **a, const struct database_catalog *databases, const record_header *header,
                             const Rq__AccessChange *change, access_outcome *ret_outcome);
/* Removes the tokens that are due, and the grants on databases that are gone. */
rq_err access_catalog_tidy(access_catalog **a, const struct database_catalog *databases, const record_header *header);
/* Adopts the access catalog of `later`, from a later point of a backup. It keeps the grants on databases that both
 * catalogs have. */
rq_err access_catalog_restore(access_catalog **a, const struct database_catalog *databases, const record_header *header,
                              const struct database_catalog *later);

#endif
