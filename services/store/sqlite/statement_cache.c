#include "sqlite/statement_cache.h"

#include <stdlib.h>
#include <string.h>

#include "base/checksum.h"
#include "sqlite/cache_budget.h"

enum {
        CACHED_COUNT_MAX   = 256,
        CACHED_BYTES_MAX   = 4 * 1024 * 1024, /* for texts and programs together */
        CACHED_BYTES_MIN   = 128 * 1024,      /* the node's budget doesn't limit a smaller cache */
        CACHED_PROGRAM_MAX = 512 * 1024,      /* a larger program is prepared each time */
        QUICK_US           = 200,
        WANTED_MAX         = 256,
};

void statement_cache_init(statement_cache *cache) {
        *cache = (statement_cache) {0};
        rq_list_init(&cache->by_use);
}

void statement_cache_done(statement_cache *cache) {
        while (!rq_list_empty(&cache->by_use))
                cached_statement_free(cache, RQ_LIST_ENTRY(cache->by_use.next, cached_statement, by_use));
        rq_table_done(&cache->by_text);
}

static uint64_t key_of(rq_bytes sql) {
        return (uint64_t) rq_crc32c(0, sql.data, sql.size) << 32 | (uint32_t) sql.size;
}

cached_statement *cached_statement_new(rq_bytes sql, bool remember, sqlite3_stmt *stmt) {
        cached_statement *c = malloc(sizeof *c + (remember ? sql.size : 0));
        if (c == NULL)
                return NULL;
        *c = (cached_statement) { .stmt = stmt, .wanted_runs = 1, .sql_size = sql.size };
        rq_list_init(&c->by_use);
        if (remember)
                memcpy(c->sql, sql.data, sql.size);
        return c;
}

void cached_statement_free(statement_cache *cache, cached_statement *c) {
        if (c->listed) {
                (void) rq_table_remove(&cache->by_text, c->key);
                rq_list_remove(&c->by_use);
                cache->bytes -= c->memory;
                cache_budget_add_statements(-(int64_t) c->memory);
        }
        (void) sqlite3_finalize(c->stmt);
        statement_figure_give_back(cache->figures, c->figure);
        free(c->needs);
        free(c);
}

cached_statement *statement_cache_find(statement_cache *cache, rq_bytes sql) {
        if (sql.size > CACHED_TEXT_MAX)
                return NULL;
        cached_statement *c = rq_table_get(&cache->by_text, key_of(sql));
        if (c == NULL || c->busy || c->sql_size != sql.size || memcmp(c->sql, sql.data, sql.size) != 0)
                return NULL;
        rq_list_remove(&c->by_use);
        rq_list_append(&cache->by_use, &c->by_use);
        return c;
}

cached_statement *statement_cache_of(const statement_cache *cache, const sqlite3_stmt *stmt) {
        for (rq_list *at = cache->by_use.prev; at != &cache->by_use; at = at->prev) {
                cached_statement *c = RQ_LIST_ENTRY(at, cached_statement, by_use);
                if (c->stmt == stmt)
                        return c;
        }
        return NULL;
}

static void make_room(statement_cache *cache, size_t bytes) {
        size_t bytes_max = CACHED_BYTES_MAX;
        if (cache_budget_statements_are_full())
                bytes_max = cache->bytes > CACHED_BYTES_MIN ? cache->bytes : CACHED_BYTES_MIN;
        rq_list *at = cache->by_use.next;
        while (at != &cache->by_use &&
               (cache->by_text.count >= CACHED_COUNT_MAX || cache->bytes + bytes > bytes_max)) {
                cached_statement *c = RQ_LIST_ENTRY(at, cached_statement, by_use);
                at = at->next;
                if (!c->busy)
                        cached_statement_free(cache, c);
        }
}

void statement_cache_keep(statement_cache *cache, cached_statement *c) {
        c->key = key_of(rq_bytes_of(c->sql, c->sql_size));
        cached_statement *other = rq_table_get(&cache->by_text, c->key);
        size_t program = (size_t) sqlite3_stmt_status(c->stmt, SQLITE_STMTSTATUS_MEMUSED, 0);
        if (program > CACHED_PROGRAM_MAX || (other != NULL && other->busy))
                return;
        if (other != NULL)
                cached_statement_free(cache, other);
        c->memory = program + c->sql_size;
        make_room(cache, c->memory);
        if (rq_table_put(&cache->by_text, c->key, c) < 0)
                return;
        c->listed = true;
        cache->bytes += c->memory;
        cache_budget_add_statements((int64_t) c->memory);
        rq_list_append(&cache->by_use, &c->by_use);
}

void statement_cache_forget(statement_cache *cache) {
        for (rq_list *at = cache->by_use.next; at != &cache->by_use;) {
                cached_statement *c = RQ_LIST_ENTRY(at, cached_statement, by_use);
                at = at->next;
                if (!c->busy)
                        cached_statement_free(cache, c);
        }
}

/* --- trust ------------------------------------------------------------------------ */

bool cached_statement_is_trusted(const cached_statement *c, uint64_t schema_index) {
        return !c->traits.lengthy && c->quick_runs >= c->wanted_runs && c->ran_index >= schema_index;
}

void cached_statement_ran(cached_statement *c, uint64_t took_us, uint64_t schema_index) {
        c->ran_index = schema_index;
        /* If one run among many is slow, the machine may be the reason. */
        if (took_us > QUICK_US)
                c->quick_runs /= 2;
        else if (c->quick_runs < c->wanted_runs)
                c->quick_runs++;
}

void cached_statement_was_trusted(cached_statement *c, bool failed) {
        if (failed) {
                c->quick_runs = 0;
                c->wanted_runs = c->wanted_runs >= WANTED_MAX / 4 ? WANTED_MAX : c->wanted_runs * 4;
        } else if (c->wanted_runs > 1) {
                c->wanted_runs--;
                c->quick_runs = c->wanted_runs;
        }
}
