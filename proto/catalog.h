/* The catalog of databases: what the RECORD_CATALOG entries of a log come to (docs/internals/databases.md). The store
 * and the restore of a backup use the same rules. No I/O; one thread at a time for each catalog. */
#ifndef RQ_PROTO_CATALOG_H
#define RQ_PROTO_CATALOG_H

#include "access_catalog.h"
#include "base/database_settings.h"
#include "base/steady_clock.h"
#include "catalog.pb-c.h"
#include "database_record.h"
#include "error_code.h"
#include "index_jump.h"

#define DEFAULT_DATABASE_NAME "default"

/* Outcomes of log entries depend on these, so a change needs a new feature level. */
enum {
        DATABASE_NAME_BYTES_MAX = 63,
        DATABASES_MAX           = 20000, /* live and staged, without the default one */
        CATALOG_ENTRIES_MAX     = 40000, /* with the dropped ones */
        DATABASES_MAX_0_5       = 1000,  /* the same two, below CATALOG_RULES_0_6 */
        CATALOG_ENTRIES_MAX_0_5 = 4000,
        CATALOG_KEEP_S          = 24 * 3600,
        CATALOG_RECEIPT_S       = 24 * 3600,
        CATALOG_RECEIPTS_MAX    = 30000, /* beyond that, the oldest one is deleted */
};
enum { CATALOG_BYTES_MAX = ACCESS_BYTES_MAX + 10 * 1024 * 1024, CATALOG_ERROR_BYTES = ACCESS_ERROR_BYTES };

typedef enum database_state { DATABASE_LIVE, DATABASE_DROPPED, DATABASE_STAGED } database_state;

/* As CatalogEntry in catalog.proto. */
typedef struct catalog_entry {
        uint64_t number;
        char name[DATABASE_NAME_BYTES_MAX + 1];
        database_state state;
        bool foreign_keys, is_fork, is_namespace;
        uint32_t switches;
        uint64_t source, created_us, dropped_us, expires_us, size_limit, create_key, drop_key;
        uint64_t lost_name_index, took_name_index, dropped_index;
        uint64_t durable_index, bytes; /* the owner's: catalog_apply() neither reads nor changes them */
        uint32_t next_in_bucket;       /* as in database_catalog.buckets */
} catalog_entry;

/* As CatalogReceipt in catalog.proto. */
typedef struct catalog_receipt { uint64_t request, number, clock_us; } catalog_receipt;

/* {0} is empty. Pointers to entries are valid until the next change. */
typedef struct database_catalog {
        uint64_t index, term;   /* the owner's */
        catalog_entry *entries; /* by rising number */
        size_t count, capacity;
        uint32_t *buckets;      /* `capacity` chains of entries by the hash of their name: 1 + a position, or 0 */
        uint64_t due_us;        /* the entry clock at which the next database or token is deleted; 0: none is */
        access_catalog *access; /* NULL: the cluster has never had one */
        catalog_receipt *receipts; /* in log order */
        size_t receipt_count;
        rq_buf events;             /* catalog_events.h */
        index_gaps gaps;
        steady_clock clock;
        uint64_t clock_reset_term; /* as in Catalog */
        uint64_t purged_index;     /* likewise */
        uint32_t default_switches;
        uint64_t switches_hash;    /* changes with the switches of live databases; 0: all are off */
        uint64_t present_hash;     /* changes with the set of databases that are not dropped */
        size_t present_count;
        uint64_t full_hash;        /* changes with the set of full databases; 0: there is none */
} database_catalog;

void catalog_done(database_catalog *c);
rq_err catalog_copy(const database_catalog *c, database_catalog *ret_copy); /* Errors: RQ_ENOMEM */

/* 1 to 63 of a-z, 0-9, '-' and '_', beginning with a letter or digit. */
bool database_name_is_valid(const char *name);

/* Makes space for so many more entries. Errors: RQ_ENOMEM. */
rq_err catalog_reserve(database_catalog *c, size_t more);
/* Needs reserved space, and a number above all others. */
void catalog_append(database_catalog *c, const catalog_entry *entry);
/* To be called after entries were removed. */
void catalog_index_names(database_catalog *c);

/* NULL: there is none. */
catalog_entry *catalog_find(const database_catalog *c, uint64_t number);

/* Whether the database of this number exists, and has this switch on. */
bool catalog_has_switch(const database_catalog *c, uint64_t number, setting_id id);
catalog_entry *catalog_find_live(const database_catalog *c, const char *name);
/* Walks the entries of this name, in any state, by falling number. previous: NULL for the first. */
catalog_entry *catalog_next_named(const database_catalog *c, const char *name, const catalog_entry *previous);
/* Whether it is dropped or purged. False for a number that the catalog has not reached. */
bool catalog_has_dropped(const database_catalog *c, uint64_t number);

/* The settings that the catalog stores: for an entry, and for a database of this catalog or the default one. */
database_settings catalog_entry_settings(const catalog_entry *e);
database_settings catalog_settings(const database_catalog *c, uint64_t number);

/* Sets the fields by which the change's operation takes settings. */
void catalog_change_put_settings(Rq__CatalogChange *change, const database_settings *settings);

/* Whether a RECORD_DATABASE with this inner kind is applied. entry may be NULL. */
bool catalog_entry_takes(const catalog_entry *entry, uint8_t kind);

/* The entry clock at which a dropped or staged database is deleted, unless the clock jumps again. 0: never. */
uint64_t catalog_entry_due_us(const catalog_entry *e, const steady_clock *clock);
/* Computes due_us, present_count and the hashes; the second only adds an entry that was just appended. */
void catalog_summarize(database_catalog *c);
void catalog_summarize_entry(database_catalog *c, const catalog_entry *e);

/* Whether it is above its size limit, and not dropped. */
bool catalog_entry_is_full(const catalog_entry *e);
void catalog_set_bytes(database_catalog *c, catalog_entry *e, uint64_t bytes);

/* Identifies the databases of a catalog, with their states and switches. {0} is that of an empty one. */
typedef struct catalog_stamp { uint64_t count, last_number, switches_hash, present_hash; } catalog_stamp;

catalog_stamp catalog_stamp_of(const database_catalog *c);
/* Whether the catalog differs from the stamped one only by further entries, if at all. */
bool catalog_extends(const database_catalog *c, const catalog_stamp *earlier);

/* Follows the record's clock, and removes all that has expired: databases, their grants, and tokens. To be called for
 * every record of the log, whatever its kind, before anything else is done with it. *ret_changed: something was
 * removed. Errors: RQ_ENOMEM; the catalog must not be used any more. */
rq_err catalog_advance(database_catalog *c, const record_header *header, bool *ret_changed);

typedef struct catalog_outcome {
        error_code error;              /* ERROR_NONE: it is done */
        char text[CATALOG_ERROR_BYTES];
        uint64_t number;               /* the database that it was done to; 0: none, or several */
        bool repeated;
        uint64_t access_index;         /* the entry that has applied the access change; 0: none, or not known */
        char token[ACCESS_NAME_BYTES_MAX + 1]; /* with repeated: as AccessReceipt.token */
        uint64_t hash;                 /* of the above without the text, for the comparison of nodes */
} catalog_outcome;

/* Applies a RECORD_CATALOG. The outcome depends on the record and the catalog alone; a malformed body is refused.
 * A database was created if the outcome's number is the record's index. Errors: as catalog_advance(). */
rq_err catalog_apply(database_catalog *c, const record_header *header, rq_bytes body, catalog_outcome *ret_outcome);

/* Whether this record erases the history of the whole cluster, and isn't refused for stale rights. It then acts on the
 * catalog as a RECORD_CATALOG with the body catalog_purge_of_all(). */
bool catalog_record_forgets(const database_catalog *c, const record_header *header, const uint8_t *body);
rq_bytes catalog_purge_of_all(void);

/* The operation in the body of a RECORD_CATALOG, without unpacking it. NONE: it has none, or is malformed. */
Rq__CatalogChange__Operation catalog_operation_of(rq_bytes body);
/* The switches that such a body sets or clears. */
uint32_t catalog_switches_of(rq_bytes body);
/* The body with which the leader logs a jump. */
rq_bytes catalog_set_clock(void);

/* Each appends a message: CatalogResult; Catalog, of all entries or, with a name, of the live one with that name. That
 * is without the access catalog, which catalog_pack_query() adds if the query asks for it. Errors: RQ_ENOMEM. */
rq_err catalog_pack_result(const database_catalog *c, const catalog_outcome *outcome, rq_buf *out);
rq_err catalog_pack(const database_catalog *c, const char *name, rq_buf *out);
rq_err catalog_pack_query(const database_catalog *c, const Rq__CatalogQuery *query, rq_buf *out);
/* Reads the databases of a Catalog. Errors: RQ_ECORRUPT, RQ_EVERSION, RQ_ENOMEM. */
rq_err catalog_unpack(rq_bytes bytes, database_catalog *ret_catalog);

/* The file: 0 magic "RQCATLG\0", 8 u32 version, 12 u32 CRC-32C of the rest, 16 a Catalog with its access catalog
 * and receipts. The version is 3 with a clock, 2 with an access catalog, otherwise 1. Errors: as above. */
rq_err catalog_encode(const database_catalog *c, rq_buf *out);
rq_err catalog_decode(rq_bytes bytes, database_catalog *ret_catalog);

#endif
