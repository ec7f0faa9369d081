#include "sqlite/extension_names.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "core/allowed.h"

/* Functions that are deterministic, though their authors don't say SQLITE_DETERMINISTIC: those of
 * sqlean's stats and unicode, and of spellfix. */
static const char *const known_deterministic[] = {
        "casefold",      "editdist3",     "median",        "nlike",         "nlower",        "nupper", "percentile",
        "percentile_25", "percentile_75", "percentile_90", "percentile_95", "percentile_99", "stddev", "stddev_pop",
        "stddev_samp",   "unaccent",      "var_pop",       "var_samp",      "variance",
};

/* Modules whose tables show files of the node, or run SQL that is made up at run time. They are
 * those of sqlean's fileio and vsv, and of SQLite's own source. */
static const char *const local_modules[] = {
        "csv", "fileio_ls", "fileio_scan", "fsdir", "lsdir", "scanfile", "vsv", "zipfile",
};

rq_err extension_names_before(sqlite3 *db) {
        static const char sql[] =
                "CREATE TEMP TABLE old_function AS SELECT lower(name) AS name FROM pragma_function_list;"
                "CREATE TEMP TABLE origin(name PRIMARY KEY, file);"
                "CREATE TEMP TABLE old_module AS SELECT lower(name) AS name FROM pragma_module_list";
        return sqlite3_exec(db, sql, NULL, NULL, NULL) == SQLITE_OK ? RQ_OK : RQ_ENOMEM;
}

rq_err extension_names_loaded(sqlite3 *db, size_t file) {
        char sql[128];
        (void) snprintf(sql, sizeof sql, "INSERT OR IGNORE INTO origin SELECT lower(name), %zu FROM "
                                         "pragma_function_list", file);
        return sqlite3_exec(db, sql, NULL, NULL, NULL) == SQLITE_OK ? RQ_OK : RQ_ENOMEM;
}

static bool is_listed(const char *name, const char *const *names, size_t count) {
        for (size_t i = 0; i < count; i++)
                if (strcasecmp(names[i], name) == 0)
                        return true;
        return false;
}

static rq_err add(extension_name_list *list, const char *name, bool declared, size_t file) {
        extension_name *v = reallocarray(list->v, list->count + 1, sizeof *v);
        if (v == NULL)
                return RQ_ENOMEM;
        list->v = v;
        v[list->count] = (extension_name) { .name = strdup(name), .declared = declared, .everywhere = declared,
                                            .file = file };
        return v[list->count++].name != NULL ? RQ_OK : RQ_ENOMEM;
}

/* Adds rows with a name, whether it is the same everywhere, and its file. */
static rq_err add_all(extension_name_list *list, sqlite3 *db, const char *sql) {
        sqlite3_stmt *stmt;
        int code = sqlite3_prepare_v2(db, sql, -1, &stmt, NULL);
        if (code != SQLITE_OK)
                return RQ_ENOMEM;
        rq_err r = RQ_OK;
        while (r >= 0 && (code = sqlite3_step(stmt)) == SQLITE_ROW) {
                const char *name = (const char *) sqlite3_column_text(stmt, 0);
                const size_t file = (size_t) sqlite3_column_int(stmt, 2);
                r = name != NULL ? add(list, name, sqlite3_column_int(stmt, 1) != 0, file) : RQ_ENOMEM;
        }
        (void) sqlite3_finalize(stmt);
        return r < 0 || code == SQLITE_DONE ? r : RQ_ENOMEM;
}

static rq_err list_kept(const extension_name_list *modules, bool reader, const char ***ret_kept) {
        const char **own = allowed_modules(reader);
        size_t count = 0;
        while (own[count] != NULL)
                count++;
        const char **kept = calloc(count + modules->count + 1, sizeof *kept);
        if (kept == NULL)
                return RQ_ENOMEM;
        memcpy(kept, own, count * sizeof *kept);
        for (size_t i = 0; i < modules->count; i++)
                if (reader || modules->v[i].everywhere)
                        kept[count++] = modules->v[i].name;
        *ret_kept = kept;
        return RQ_OK;
}

rq_err extension_names_learn(extension_names *n, sqlite3 *db) {
        /* SQLITE_DETERMINISTIC is 0x800; every form of a function must be. */
        rq_err r = add_all(&n->functions, db,
                           "SELECT o.name, min(flags & 2048), file FROM pragma_function_list AS f JOIN origin AS o"
                           " ON o.name = lower(f.name) WHERE o.name NOT IN (SELECT name FROM old_function) GROUP BY 1");
        if (r >= 0)
                r = add_all(&n->modules, db,
                            "SELECT name, 1, 0 FROM pragma_module_list"
                            " WHERE lower(name) NOT IN (SELECT name FROM old_module) AND name NOT LIKE 'pragma!_%' "
                            "ESCAPE '!'");
        for (size_t i = 0; i < n->functions.count; i++)
                n->functions.v[i].everywhere |= is_listed(n->functions.v[i].name, known_deterministic,
                                                          sizeof known_deterministic / sizeof known_deterministic[0]);
        for (size_t i = 0; i < n->modules.count; i++)
                n->modules.v[i].everywhere = !is_listed(n->modules.v[i].name, local_modules,
                                                        sizeof local_modules / sizeof local_modules[0]);
        for (int reader = 0; reader < 2 && r >= 0; reader++)
                r = list_kept(&n->modules, reader != 0, &n->kept_modules[reader]);
        return r;
}

static void list_done(extension_name_list *list) {
        for (size_t i = 0; i < list->count; i++)
                free(list->v[i].name);
        free(list->v);
}

void extension_names_done(extension_names *n) {
        list_done(&n->functions);
        list_done(&n->modules);
        free(n->kept_modules[0]);
        free(n->kept_modules[1]);
        *n = (extension_names) {0};
}

const extension_name *extension_name_find(const extension_name_list *list, const char *name) {
        for (size_t i = 0; i < list->count; i++)
                if (strcasecmp(list->v[i].name, name) == 0)
                        return &list->v[i];
        return NULL;
}
