#include "core/allowed.h"

#include <stdlib.h>
#include <strings.h>

/* Functions that the SQLite of version 0.1 had. They are in the order of strcasecmp, which the unit
 * test checks. */
static const char *const functions[] = {
        "->", "->>", "abs", "acos", "acosh", "asin", "asinh", "atan", "atan2", "atanh", "avg", "bm25", "ceil",
        "ceiling",
        "changes", "char", "coalesce", "cos", "cosh", "count", "cume_dist", "current_date", "current_time",
        "current_timestamp", "date", "datetime", "degrees", "dense_rank", "exp", "first_value", "floor", "format",
        "fts5",
        "glob", "group_concat", "hex", "highlight", "ifnull", "iif", "instr", "json", "json_array", "json_array_length",
        "json_extract", "json_group_array", "json_group_object", "json_insert", "json_object", "json_patch",
        "json_quote",
        "json_remove", "json_replace", "json_set", "json_type", "json_valid", "julianday", "lag", "last_insert_rowid",
        "last_value", "lead", "length", "like", "likelihood", "likely", "ln", "log", "log10", "log2", "lower", "ltrim",
        "match", "matchinfo", "max", "min", "mod", "nth_value", "ntile", "nullif", "offsets", "optimize",
        "percent_rank",
        "pi", "pow", "power", "printf", "quote", "radians", "random", "randomblob", "rank", "replace", "round",
        "row_number",
        "rtreecheck", "rtreedepth", "rtreenode", "rtrim", "sign", "sin", "sinh", "snippet", "soundex", "sqrt",
        "strftime",
        "substr", "substring", "sum", "tan", "tanh", "time", "total", "total_changes", "trim", "trunc", "typeof",
        "unicode",
        "unixepoch", "unlikely", "upper", "zeroblob",
};

/* Functions that it lacked, in the same order. */
static const char *const newer_functions[] = {
        "concat", "concat_ws", "fts5_get_locale", "fts5_insttoken", "fts5_locale", "geopoly_area", "geopoly_bbox",
        "geopoly_blob", "geopoly_ccw", "geopoly_contains_point", "geopoly_debug", "geopoly_group_bbox", "geopoly_json",
        "geopoly_overlap", "geopoly_regular", "geopoly_svg", "geopoly_within", "geopoly_xform", "if",
        "json_array_insert",
        "json_error_position", "json_pretty", "jsonb", "jsonb_array", "jsonb_array_insert", "jsonb_extract",
        "jsonb_group_array", "jsonb_group_object", "jsonb_insert", "jsonb_object", "jsonb_patch", "jsonb_remove",
        "jsonb_replace", "jsonb_set", "octet_length", "string_agg", "timediff", "unhex", "unistr", "unistr_quote",
};

/* Those of libSQL, in the same order. */
static const char *const vector_functions[] = {
        "vector",   "vector16",            "vector1bit",         "vector32",       "vector64",
        "vector8",  "vector_distance_cos", "vector_distance_l2", "vector_extract", "vectorb16",
};

/* In the same order; up to SQLite 3.53. */
static const char *const alter_functions[] = {
        "sqlite_add_constraint",  "sqlite_drop_column",   "sqlite_drop_constraint", "sqlite_fail",
        "sqlite_find_constraint", "sqlite_rename_column", "sqlite_rename_quotefix", "sqlite_rename_table",
        "sqlite_rename_test",
};

/* In the same order. */
static const char *const brief_functions[] = {
        "abs",          "avg",          "ceil",
        "ceiling",      "coalesce",     "count",
        "current_date", "current_time", "current_timestamp",
        "date",         "datetime",     "floor",
        "ifnull",       "iif",          "julianday",
        "length",       "lower",        "ltrim",
        "max",          "min",          "mod",
        "nullif",       "round",        "rtrim",
        "sign",         "strftime",     "substr",
        "substring",    "sum",          "time",
        "total",        "trim",         "trunc",
        "typeof",       "unixepoch",    "upper",
};

/* Those that describe this node's SQLite, or that only reads have had, in the same order. */
static const char *const local_functions[] = {
        "fts5_source_id", "sqlite_compileoption_get", "sqlite_compileoption_used", "sqlite_log", "sqlite_source_id",
        "sqlite_version", "subtype",
};

/* Only readers have the first one. */
enum { FOR_READERS = 2 };
static const char *modules[] = {
        "sqlite_dbpage", "dbstat", /* for readers only */
        "fts3",      "fts4",  "fts4aux",   "fts5",         "fts5vocab", "geopoly",
        "json_each", "json_tree", "rtree", "rtree_i32", "vector_top_k", NULL,
};

static int compare(const void *key, const void *element) {
        return strcasecmp(key, *(const char *const *) element);
}

bool allowed_function(const char *name) {
        return bsearch(name, functions, sizeof functions / sizeof functions[0], sizeof functions[0], compare) != NULL;
}

bool allowed_alter_function(const char *name) {
        return bsearch(name, alter_functions, sizeof alter_functions / sizeof alter_functions[0],
                       sizeof alter_functions[0], compare) != NULL;
}

bool allowed_is_newer_function(const char *name) {
        return bsearch(name, newer_functions, sizeof newer_functions / sizeof newer_functions[0],
                       sizeof newer_functions[0], compare) != NULL;
}

bool allowed_is_vector_function(const char *name) {
        return bsearch(name, vector_functions, sizeof vector_functions / sizeof vector_functions[0],
                       sizeof vector_functions[0], compare) != NULL;
}

bool allowed_brief_function(const char *name) {
        return bsearch(name, brief_functions, sizeof brief_functions / sizeof brief_functions[0],
                       sizeof brief_functions[0], compare) != NULL;
}

bool allowed_is_local_function(const char *name) {
        return bsearch(name, local_functions, sizeof local_functions / sizeof local_functions[0],
                       sizeof local_functions[0], compare) != NULL;
}

bool allowed_module(const char *name) {
        return bsearch(name, modules + FOR_READERS, sizeof modules / sizeof modules[0] - FOR_READERS - 1,
                       sizeof modules[0], compare) != NULL;
}

const char **allowed_modules(bool reader) { return reader ? modules : modules + FOR_READERS; }
