#include "sqlite/cache_budget.h"

#include <pthread.h>
#include <sqlite3.h>
#include <stdatomic.h>

#include "base/list.h"

enum {
        BULK_PAGES        = 20, /* SQLite allocates the first pages of a cache in one block */
        PAGE_HEADER_BYTES = 80, /* SQLite's and malloc's */
};

typedef struct page_cache {
        /* SQLite pins page 1 throughout a transaction. Meanwhile the connection keeps the lock, so that other pages
         * cost no atomic operation. Only the connection uses this member. NULL: it locks for each call. */
        sqlite3_pcache_page *first_page;
        atomic_bool is_locked; /* by its connection, or by a thread that holds the mutex */
        int64_t page_bytes;    /* 0: an in-memory database, which is not counted */

        /* Under the lock. */
        sqlite3_pcache *inner;
        int counted_pages;
        bool was_used; /* again, since it was filled or eviction last passed it */

        rq_list node; /* under the mutex; in `caches` while counted_pages > 0 */
} page_cache;

_Thread_local bool cache_budget_is_evicting;

static sqlite3_pcache_methods2 builtin;
static _Atomic int64_t bytes_max = INT64_MAX, page_bytes, statement_bytes, evictions;

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static rq_list caches = { &caches, &caches }; /* the next candidate for eviction is first */
static size_t cache_count;

static bool try_lock(page_cache *c) { return !atomic_exchange_explicit(&c->is_locked, true, memory_order_acquire); }
static void unlock(page_cache *c) { atomic_store_explicit(&c->is_locked, false, memory_order_release); }

/* --- eviction, under the mutex ---------------------------------------------------------------- */

static int64_t bytes_of(const page_cache *c, int pages) {
        return c->page_bytes * (pages > 0 && pages < BULK_PAGES ? BULK_PAGES : pages);
}

static void set_count(page_cache *c, int pages) {
        if (c->counted_pages == 0 && pages > 0) {
                rq_list_append(&caches, &c->node);
                cache_count++;
        } else if (c->counted_pages > 0 && pages == 0) {
                rq_list_remove(&c->node);
                cache_count--;
        }
        page_bytes += bytes_of(c, pages) - bytes_of(c, c->counted_pages);
        c->counted_pages = pages;
}

static bool is_exceeded(void) {
        const int64_t all = bytes_max, statements = statement_bytes;
        return page_bytes > all - (statements < all / 2 ? statements : all / 2);
}

/* The clock algorithm: a cache that was used since the last pass survives this one. */
static void evict(void) {
        cache_budget_is_evicting = true;
        for (size_t steps = 2 * cache_count; steps > 0 && is_exceeded(); steps--) {
                page_cache *c = RQ_LIST_ENTRY(caches.next, page_cache, node);
                rq_list_remove(&c->node);
                rq_list_append(&caches, &c->node);
                if (!try_lock(c))
                        continue;
                if (!c->was_used) {
                        builtin.xShrink(c->inner);
                        set_count(c, builtin.xPagecount(c->inner));
                        evictions++;
                }
                c->was_used = false;
                unlock(c);
        }
        cache_budget_is_evicting = false;
}

/* --- the calls of a connection ---------------------------------------------------------------- */

static page_cache *enter(sqlite3_pcache *handle) {
        page_cache *c = (page_cache *) handle;
        if (c->first_page == NULL && !try_lock(c)) {
                (void) pthread_mutex_lock(&mutex); /* waits for the end of the eviction */
                atomic_store(&c->is_locked, true);
                (void) pthread_mutex_unlock(&mutex);
        }
        return c;
}

static void leave(page_cache *c) {
        if (c->first_page == NULL)
                unlock(c);
}

static void count_and_unlock(page_cache *c) {
        const int pages = builtin.xPagecount(c->inner);
        if (pages == c->counted_pages || c->page_bytes == 0) {
                unlock(c);
                return;
        }
        (void) pthread_mutex_lock(&mutex);
        set_count(c, pages);
        unlock(c);
        evict();
        (void) pthread_mutex_unlock(&mutex);
}

static sqlite3_pcache *on_create(int page_size, int extra_size, int is_purgeable) {
        page_cache *c = sqlite3_malloc(sizeof *c);
        sqlite3_pcache *inner = c != NULL ? builtin.xCreate(page_size, extra_size, is_purgeable) : NULL;
        if (inner == NULL) {
                sqlite3_free(c);
                return NULL;
        }
        *c = (page_cache) {
                .inner = inner, .page_bytes = is_purgeable ? page_size + extra_size + PAGE_HEADER_BYTES : 0,
        };
        return (sqlite3_pcache *) c;
}

static void on_destroy(sqlite3_pcache *handle) {
        page_cache *c = enter(handle);
        if (c->counted_pages > 0) {
                (void) pthread_mutex_lock(&mutex);
                set_count(c, 0);
                (void) pthread_mutex_unlock(&mutex);
        }
        builtin.xDestroy(c->inner);
        sqlite3_free(c);
}

/* Not inlined, so that on_fetch() needs no stack frame. Likewise unpin_last(). */
__attribute__((noinline)) static sqlite3_pcache_page *fetch_first(sqlite3_pcache *handle, unsigned key, int creates) {
        page_cache *c = enter(handle);
        sqlite3_pcache_page *page = builtin.xFetch(c->inner, key, creates);
        c->first_page = key == 1 ? page : NULL;
        c->was_used = c->counted_pages > 0;
        leave(c);
        return page;
}

static sqlite3_pcache_page *on_fetch(sqlite3_pcache *handle, unsigned key, int creates) {
        const page_cache *c = (page_cache *) handle;
        return c->first_page != NULL ? builtin.xFetch(c->inner, key, creates) : fetch_first(handle, key, creates);
}

__attribute__((noinline)) static void unpin_last(sqlite3_pcache *handle, sqlite3_pcache_page *page, int discards) {
        page_cache *c = enter(handle);
        builtin.xUnpin(c->inner, page, discards);
        c->first_page = NULL;
        count_and_unlock(c);
}

static void on_unpin(sqlite3_pcache *handle, sqlite3_pcache_page *page, int discards) {
        const page_cache *c = (page_cache *) handle;
        if (c->first_page != NULL && c->first_page != page)
                builtin.xUnpin(c->inner, page, discards);
        else
                unpin_last(handle, page, discards);
}

static void on_cachesize(sqlite3_pcache *handle, int pages) {
        page_cache *c = enter(handle);
        builtin.xCachesize(c->inner, pages);
        leave(c);
}

static int on_pagecount(sqlite3_pcache *handle) {
        page_cache *c = enter(handle);
        const int pages = builtin.xPagecount(c->inner);
        leave(c);
        return pages;
}

static void on_rekey(sqlite3_pcache *handle, sqlite3_pcache_page *page, unsigned old_key, unsigned new_key) {
        page_cache *c = enter(handle);
        builtin.xRekey(c->inner, page, old_key, new_key);
        leave(c);
}

static void on_truncate(sqlite3_pcache *handle, unsigned first_removed) {
        page_cache *c = enter(handle);
        builtin.xTruncate(c->inner, first_removed);
        if (first_removed <= 1)
                c->first_page = NULL;
        leave(c);
}

static void on_shrink(sqlite3_pcache *handle) {
        page_cache *c = enter(handle);
        builtin.xShrink(c->inner);
        if (c->first_page == NULL)
                count_and_unlock(c);
}

/* --- the budget ------------------------------------------------------------------------------- */

void cache_budget_install(void) {
        if (sqlite3_config(SQLITE_CONFIG_GETPCACHE2, &builtin) != SQLITE_OK)
                return;
        const sqlite3_pcache_methods2 methods = {
                .iVersion = 1, .pArg = builtin.pArg, .xInit = builtin.xInit, .xShutdown = builtin.xShutdown,
                .xCreate = on_create, .xCachesize = on_cachesize, .xPagecount = on_pagecount, .xFetch = on_fetch,
                .xUnpin = on_unpin, .xRekey = on_rekey, .xTruncate = on_truncate, .xDestroy = on_destroy,
                .xShrink = on_shrink,
        };
        (void) sqlite3_config(SQLITE_CONFIG_PCACHE2, &methods);
}

void cache_budget_set(uint64_t bytes) { bytes_max = (int64_t) bytes; }

void cache_budget_add_statements(int64_t bytes) { statement_bytes += bytes; }
bool cache_budget_statements_are_full(void) { return statement_bytes >= bytes_max / 2; }

cache_budget_stats cache_budget_stats_get(void) {
        return (cache_budget_stats) {
                .bytes = (uint64_t) (page_bytes + statement_bytes), .bytes_max = (uint64_t) bytes_max,
                .evictions = (uint64_t) evictions,
        };
}
