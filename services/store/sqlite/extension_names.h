/* What extensions add to SQL, and what of that a write may use: only what comes to the same on
 * every node. Immutable once learned. Any thread. */
#ifndef RQ_STORE_EXTENSION_NAMES_H
#define RQ_STORE_EXTENSION_NAMES_H

#include <sqlite3.h>
#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"

typedef struct extension_name {
        char *name;
        bool declared;   /* its author says that this is so */
        bool everywhere; /* the same on every node: a write may use it */
        size_t file;     /* of a function: the first extension that defines it */
} extension_name;

typedef struct extension_name_list { extension_name *v; size_t count; } extension_name_list;

typedef struct extension_names {
        extension_name_list functions, modules;
        const char **kept_modules[2]; /* for sqlite3_drop_modules, SQLite's own modules included; [1]: for readers */
} extension_names;

/* Call these before the extensions are loaded, after each one, and after the last, on an in-memory connection that
 * serves nothing else. Errors: RQ_ENOMEM. */
rq_err extension_names_before(sqlite3 *db);
rq_err extension_names_loaded(sqlite3 *db, size_t file);
rq_err extension_names_learn(extension_names *n, sqlite3 *db);
void extension_names_done(extension_names *n); /* also zeroed or half-learned ones */

/* NULL: no extension has it. Case-insensitive. */
const extension_name *extension_name_find(const extension_name_list *list, const char *name);

#endif
