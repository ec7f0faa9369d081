/* The rights of one request in one database (docs/internals/access.md). The gateway computes them from the catalog,
 * and sends them as Principal.rights, SqlEntry.principal or SqlGroup.principal. The store only compares them.
 * Empty bytes mean no restrictions: a user of the -auth file, or a service. No I/O; any thread may call.
 *
 *   0 u8 version 1     1 u8 size of the user     2 u8 size of the token id     3 u16 database privileges
 *   5 u16 table count  7 u64 catalog index       15 the user, then the token id
 *   then for each table, sorted by name: u8 privileges, u16 offset of the end of its name
 *   then the names, with ASCII letters in lower case
 *
 * These bytes live in logs. */
#ifndef RQ_PROTO_RIGHTS_H
#define RQ_PROTO_RIGHTS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"

typedef enum privilege {
        PRIVILEGE_SELECT = 1 << 0,
        PRIVILEGE_INSERT = 1 << 1,
        PRIVILEGE_UPDATE = 1 << 2,
        PRIVILEGE_DELETE = 1 << 3,
        PRIVILEGE_SCHEMA = 1 << 4, /* includes the four above */
        /* Only on a database: */
        PRIVILEGE_PAST   = 1 << 5, /* these three count only with select */
        PRIVILEGE_BRANCH = 1 << 6,
        PRIVILEGE_BACKUP = 1 << 7,
        PRIVILEGE_LOAD   = 1 << 8, /* counts only with schema */
} privilege;

enum {
        PRIVILEGES_OF_ROWS     = PRIVILEGE_SELECT | PRIVILEGE_INSERT | PRIVILEGE_UPDATE | PRIVILEGE_DELETE,
        PRIVILEGES_OF_TABLE    = PRIVILEGES_OF_ROWS | PRIVILEGE_SCHEMA,
        PRIVILEGES_OF_DATABASE = (PRIVILEGE_LOAD << 1) - 1,
};
enum { RIGHTS_BYTES_MAX = 4096, RIGHTS_NAME_BYTES_MAX = 255 /* of the user, and of the token id */ };

/* "select", "insert" and so on. NULL: p isn't exactly one privilege. */
const char *privilege_name(unsigned p);
/* 0: there is none of that name. */
unsigned privilege_by_name(rq_bytes name);
/* What a set of granted privileges comes to: with those that schema includes, without those that don't count. */
unsigned privileges_effective(unsigned granted);

/* Orders table names as SQLite compares them: ASCII letters without case. */
int table_name_compare(rq_bytes a, rq_bytes b);

typedef struct table_grant {
        rq_bytes table;
        unsigned privileges;
} table_grant;

typedef struct rights_source {
        /* token: its id, never its secret, or access_jti_hash() of a JWT. Empty: a password, or a JWT without jti. */
        rq_bytes user, token;
        uint64_t catalog_index; /* of the catalog that the rights were computed from */
        unsigned database;      /* privileges */
        table_grant *tables;    /* in any order, and a name may repeat */
        size_t table_count;
} rights_source;

/* Appends the encoding, and sorts source->tables. Table grants that add nothing to the database's are left out.
 * Errors: RQ_ETOOBIG (more than RIGHTS_BYTES_MAX, or a name is too long), RQ_ENOMEM. */
rq_err rights_encode(const rights_source *source, rq_buf *out);

/* Decoded rights, which borrow the bytes. {0} is unrestricted. */
typedef struct rights {
        bool restricted;        /* false: nothing below is set, and everything is allowed */
        unsigned database;      /* effective privileges */
        uint64_t catalog_index;
        rq_bytes user, token;
        rq_bytes encoded;
        size_t table_count;
} rights;

/* Takes constant time. Malformed bytes give restricted rights without any privilege, and catalog index 0. */
rights rights_decode(rq_bytes bytes);

/* The effective privileges on a table or view, those from the database included. */
unsigned rights_on_table(const rights *r, rq_bytes table);

static inline unsigned rights_on_database(const rights *r) {
        return r->restricted ? r->database : PRIVILEGES_OF_DATABASE;
}

/* Whether there is any grant in the database. */
static inline bool rights_have_any(const rights *r) { return rights_on_database(r) != 0 || r->table_count > 0; }

/* The grant at a position below table_count, without the database's privileges. */
table_grant rights_table_at(const rights *r, size_t position);

#endif
