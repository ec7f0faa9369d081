/* The prepared statements of one connection by their text; the ones that weren't used for longest
 * make room. Also knows which of them are trusted to be quick. Part of statements.h; doesn't know
 * how a statement is prepared. */
#ifndef RQ_STORE_STATEMENT_CACHE_H
#define RQ_STORE_STATEMENT_CACHE_H

#include <sqlite3.h>
#include <stdbool.h>

#include "base/bytes.h"
#include "base/list.h"
#include "base/table.h"
#include "sqlite/authorizer.h"
#include "sqlite/statement_figures.h"

enum { CACHED_TEXT_MAX = 16 * 1024 }; /* a longer text is prepared each time */

typedef struct cached_statement {
        sqlite3_stmt *stmt;
        statement_traits traits;
        needs *needs;             /* owned; NULL: it was prepared for a client without restrictions */
        uint64_t schema_stamp;    /* for which the needs hold (sqlite_uses.h) */
        statement_figure *figure; /* NULL: its runs aren't counted */
        size_t consumed;  /* how many bytes of the text the statement has */
        bool busy;        /* somebody uses it: it isn't found, and stays */
        bool listed;      /* the cache has it; else it belongs to the caller */
        /* The cache's own: */
        rq_list by_use;   /* the newest one is at the end */
        uint64_t key;
        uint32_t quick_runs, wanted_runs; /* quick runs in a row; how many of them make it trusted */
        uint64_t ran_index;               /* the index of the schema with which it ran last */
        size_t memory, sql_size;
        char sql[];
} cached_statement;

typedef struct statement_cache {
        rq_table by_text;
        rq_list by_use;
        size_t bytes;
        statement_figures *figures; /* where the figures of statements go back to */
} statement_cache;

void statement_cache_init(statement_cache *cache);
void statement_cache_done(statement_cache *cache); /* finalizes all, also busy ones */

/* Takes stmt over; the caller fills in the rest. remember: sql is copied, so that the statement can be
 * kept. NULL: out of memory, and nothing was taken. */
cached_statement *cached_statement_new(rq_bytes sql, bool remember, sqlite3_stmt *stmt);
void cached_statement_free(statement_cache *cache, cached_statement *c); /* also takes it out of the cache */

/* The statement that was prepared from exactly this text, and isn't busy; else NULL. */
cached_statement *statement_cache_find(statement_cache *cache, rq_bytes sql);
/* The one that was prepared as stmt; NULL: it isn't here. */
cached_statement *statement_cache_of(const statement_cache *cache, const sqlite3_stmt *stmt);
/* Puts c, whose text was remembered, into the cache if it may be there, and sets listed then. c stays
 * valid in any case. */
void statement_cache_keep(statement_cache *cache, cached_statement *c);
/* Drops all that aren't busy. */
void statement_cache_forget(statement_cache *cache);

/* A trusted statement calls only what is brief, was quick when it ran last, and ran with the schema
 * of schema_index or a later one. */
bool cached_statement_is_trusted(const cached_statement *c, uint64_t schema_index);
void cached_statement_ran(cached_statement *c, uint64_t took_us, uint64_t schema_index);
/* It was trusted, and ran. failed: it wasn't quick, and must be quick more often until it is trusted
 * again. */
void cached_statement_was_trusted(cached_statement *c, bool failed);

#endif
