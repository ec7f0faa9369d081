/* SQLite's loadable extensions (-extensions-path): shared libraries with functions, collations and
 * virtual tables for statements. They run inside rq-store with all its rights. So they are an
 * operator's choice, never a client's (load_extension() stays refused).
 *
 * What an extension computes in a write must be equal on all nodes. extension_names.h says what a
 * write may use, and the files must be the same everywhere. Immutable once open. Any thread. */
#ifndef RQ_STORE_EXTENSIONS_H
#define RQ_STORE_EXTENSIONS_H

#include <sqlite3.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"

typedef struct extensions extensions;

enum { EXTENSIONS_MAX = 64, EXTENSION_BYTES_MAX = 256 * 1024 * 1024 };

/* paths: files, folders and archives (archive.h), with commas between them. A folder stands for
 * every *.so in it, in the order of their names; an archive for its own, in its order. Each library
 * is loaded once, to see what it brings. "" is no extension. *ret_problem (the caller's): one
 * sentence that names the file.
 * Errors: RQ_ECONFIG, RQ_ENOMEM. */
rq_err extensions_open(const char *paths, extensions **ret_extensions, rq_buf *ret_problem);
extensions *extensions_free(extensions *e); /* accepts NULL, returns NULL */

/* Loads the extensions into a new connection, before it gets its authorizer. e may be NULL.
 * Errors: RQ_EIO (an extension could be loaded before, and can't now). */
rq_err extensions_load(const extensions *e, sqlite3 *db);

/* Lists the functions that a write may not use, each with the name of its extension's file. *at starts at 0. False:
 * there are no more. e may be NULL. */
bool extensions_next_refused(const extensions *e, size_t *at, const char **ret_function, const char **ret_file);

/* Makes the functions that a write may not use fail when db calls them, also where the authorizer doesn't see the
 * call: in a DEFAULT, a stored CHECK, or a virtual table's own statement. While *is_allowed they work, but can run no
 * SQL of their own. is_allowed is borrowed until db is closed. It and e may be NULL. */
void extensions_refuse_nondeterministic(const extensions *e, sqlite3 *db, const bool *is_allowed);

/* Whether an extension has this function at all. e may be NULL. Case-insensitive. */
bool extensions_define(const extensions *e, const char *function);

/* Whether an extension has this function, and a write may use it (extension_names.h) by the rules
 * of this level (record.h). e may be NULL. Case-insensitive. */
bool extensions_has(const extensions *e, const char *function, uint32_t level);

/* The same for a module of virtual tables. */
typedef enum extension_module {
        EXTENSION_MODULE_NONE,
        EXTENSION_MODULE_LOCAL, /* it shows what only this node has: for reads only */
        EXTENSION_MODULE_ANY,
} extension_module;
extension_module extensions_module(const extensions *e, const char *name);

/* The modules that a connection keeps, SQLite's own allowed ones and those of extensions,
 * NULL-terminated, for sqlite3_drop_modules. e may be NULL. */
const char **extensions_kept_modules(const extensions *e, bool reader);

/* The name of the file at this place; NULL: the place is behind the last one. */
const char *extensions_at(const extensions *e, size_t place, uint32_t *ret_crc32c);

#endif
