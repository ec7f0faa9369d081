/* A copy of the current schema, reduced to what row identity depends on: columns, primary keys, foreign keys and
 * virtual tables. It is the same on every node, and independent of the connection that it was read from. */
#ifndef RQ_STORE_CATALOG_H
#define RQ_STORE_CATALOG_H

#include <sqlite3.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"

typedef enum catalog_kind { CATALOG_ORDINARY, CATALOG_SHADOW, CATALOG_VIRTUAL } catalog_kind;

typedef enum catalog_affinity { AFFINITY_NONE, AFFINITY_TEXT, AFFINITY_NUMERIC, AFFINITY_REAL } catalog_affinity;

typedef struct catalog_column {
        char *name;
        catalog_affinity affinity;
        char *key_collation; /* of the primary key's index, or NULL */
        char *default_literal; /* its default as SQL, or NULL if that is not a literal */
        bool in_key, generated, is_virtual; /* the last: generated, and not stored */
} catalog_column;

typedef struct catalog_table {
        char *name;
        uint64_t hash;           /* of the name */
        catalog_kind kind;
        const struct catalog_table *owner; /* of a shadow table: its virtual table */
        catalog_column *columns; /* none for a virtual table */
        uint32_t column_count;
        bool has_rowid;
        bool rowid_is_key;       /* INTEGER PRIMARY KEY */
        const char *rowid_name;  /* a name of the rowid that no column has, or NULL */
        bool is_linked;          /* it is the child or the parent of a foreign key */
} catalog_table;

/* One column of a foreign key, and how SQLite compares it: by the parent's affinity and collation. */
typedef struct catalog_link_column {
        uint32_t child, parent;
        bool ignores_case, ignores_trailing_spaces;
} catalog_link_column;

/* A declared foreign key, whether it is enforced or not. Its columns are in the order of the parent's. */
typedef struct catalog_link {
        const catalog_table *child, *parent;
        catalog_link_column *columns;
        uint32_t column_count;
} catalog_link;

typedef struct catalog {
        catalog_table *tables; /* sorted by name */
        uint32_t table_count;
        catalog_link *links;
        uint32_t link_count;
} catalog;

/* Returns SQLite's code. Call catalog_clear() after a failure, too. */
int undo_catalog_read(sqlite3 *db, catalog *ret_catalog);
void catalog_clear(catalog *c);

/* Names are compared without regard to ASCII case. Not found: NULL, -1. */
const catalog_table *catalog_named(const catalog *c, rq_bytes name);
int catalog_column_of(const catalog_table *t, const char *name);

#endif
