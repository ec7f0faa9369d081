#include "sqlite/sqlite_memory.h"

#include <malloc.h>
#include <pthread.h>
#include <sqlite3.h>
#include <stdatomic.h>

#include "share/global_quota.h"
#include "sqlite/cache_budget.h"

enum {
        /* A read takes its part of what all may hold in steps of that size, and gives it back so. */
        SHARE_BYTES = 1024 * 1024,
        /* A thread tells the others of what it took and gave back when it is so much. */
        TOLD_BYTES = 64 * 1024,
};

static pthread_once_t once = PTHREAD_ONCE_INIT;
static sqlite3_mem_methods system_memory;
static bool counted;
static pthread_key_t thread_end;
static _Atomic int64_t used, used_max; /* by all threads, but for what they haven't told */
static _Atomic int64_t one_max = INT64_MAX;

/* Counts of the calling thread. */
static _Thread_local uint64_t failures;
static _Thread_local int64_t taken;
static _Thread_local int64_t limit;   /* the limit of taken; 0: there is none */
static _Thread_local bool reading;
static _Thread_local quota_hold share; /* of RESOURCE_READ_MEMORY */
static _Thread_local uint64_t owner = UINT64_MAX; /* a database, or the node itself */
static _Thread_local const char *owner_name = QUOTA_UNNAMED;
static _Thread_local sqlite_memory_end read_met;
static _Thread_local int64_t untold;  /* the change of used */
static _Thread_local bool known;      /* what it hasn't told is told at its end */

static bool is_counting(void) { return limit != 0 || reading; }

/* What a read that has taken so much needs of its database's share. */
static uint64_t share_for(int64_t bytes) {
        return bytes <= SQLITE_MEMORY_READ_FREE
                       ? 0 : (uint64_t) (bytes - SQLITE_MEMORY_READ_FREE + SHARE_BYTES - 1) / SHARE_BYTES * SHARE_BYTES;
}

static bool resize_share(uint64_t bytes) { return global_quota_take(RESOURCE_READ_MEMORY, &share, owner, bytes); }

static bool may_take(int64_t more) {
        if (limit != 0 && taken + more > limit)
                return false;
        if (!reading || more <= 0)
                return true;
        if (taken + more > atomic_load_explicit(&one_max, memory_order_relaxed)) {
                read_met = SQLITE_MEMORY_ONE_MET;
                return false;
        }
        if (share_for(taken + more) > share.amount && !resize_share(share_for(taken + more))) {
                read_met = SQLITE_MEMORY_TOGETHER_MET;
                return false;
        }
        return true;
}

static void give_back(int64_t bytes) {
        taken -= bytes;
        if (share.amount > share_for(taken) + SHARE_BYTES + SHARE_BYTES)
                (void) resize_share(share_for(taken) + SHARE_BYTES);
}

static void tell(void *known_thread) {
        (void) known_thread;
        const int64_t now = atomic_fetch_add(&used, untold) + untold;
        untold = 0;
        int64_t max = atomic_load(&used_max);
        while (now > max && !atomic_compare_exchange_weak(&used_max, &max, now))
                ;
}

static void note(int64_t more) {
        untold += more;
        if (!known)
                known = pthread_setspecific(thread_end, &known) == 0;
        if (untold > TOLD_BYTES || untold < -TOLD_BYTES)
                tell(NULL);
}

static void *count(void *memory, int64_t before) {
        if (memory == NULL) {
                failures++;
                return NULL;
        }
        const int64_t more = system_memory.xSize(memory) - before;
        note(more);
        if (is_counting())
                taken += more;
        return memory;
}

/* SQLite rounds sizes by itself only while it counts memory, too. A limit that a write meets has to count as all nodes
 * do, those of older versions as well. */
static void *counted_malloc(int size) {
        size = system_memory.xRoundup(size);
        if (is_counting() && !may_take(size))
                return NULL;
        return count(system_memory.xMalloc(size), 0);
}

static void *counted_realloc(void *memory, int size) {
        const int before = system_memory.xSize(memory);
        size = system_memory.xRoundup(size);
        if (is_counting() && !may_take(size - before))
                return NULL;
        return count(system_memory.xRealloc(memory, size), before);
}

static void counted_free(void *memory) {
        const int bytes = system_memory.xSize(memory);
        note(-(int64_t) bytes);
        if (is_counting() && !cache_budget_is_evicting)
                give_back(bytes);
        system_memory.xFree(memory);
}

static void prepare(void) {
        sqlite3_mem_methods own;
        if (sqlite3_config(SQLITE_CONFIG_GETMALLOC, &system_memory) != SQLITE_OK ||
            pthread_key_create(&thread_end, tell) != 0)
                return;
        own = system_memory;
        own.xMalloc = counted_malloc;
        own.xRealloc = counted_realloc;
        own.xFree = counted_free;
        counted = sqlite3_config(SQLITE_CONFIG_MALLOC, &own) == SQLITE_OK;
        /* SQLite's own figures cost a lock of all threads for each piece of memory. */
        if (counted)
                (void) sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0);
        cache_budget_install();
}

bool sqlite_memory_prepare(void) {
        (void) pthread_once(&once, prepare);
        return counted;
}

uint64_t sqlite_memory_failures(void) {
        return failures;
}

int64_t sqlite_memory_used(int64_t *ret_max) {
        if (!counted) {
                *ret_max = sqlite3_memory_highwater(0);
                return sqlite3_memory_used();
        }
        tell(NULL);
        *ret_max = atomic_load(&used_max);
        return atomic_load(&used);
}

void sqlite_memory_limit(uint64_t bytes) {
        if (bytes > 0 && !reading)
                taken = 0;
        limit = bytes == 0 ? 0 : taken + (int64_t) bytes;
}

void sqlite_memory_reads_max(uint64_t together_bytes, uint64_t one_bytes) {
        global_quota_set_limit(RESOURCE_READ_MEMORY, together_bytes);
        atomic_store(&one_max, (int64_t) one_bytes);
}

uint64_t sqlite_memory_reads_held(void) { return global_quota_usage(RESOURCE_READ_MEMORY).used; }

void sqlite_memory_read_for(uint64_t database, const char *name) {
        owner = database;
        owner_name = name != NULL ? name : QUOTA_UNNAMED;
}

const char *sqlite_memory_read_refusal(void) { return global_quota_refusal(RESOURCE_READ_MEMORY, owner, owner_name); }

void sqlite_memory_read_begin(void) {
        taken = 0;
        read_met = SQLITE_MEMORY_ENOUGH;
        reading = true;
}

void sqlite_memory_read_end(void) {
        reading = false;
        global_quota_release(&share);
}

sqlite_memory_end sqlite_memory_read_met(void) { return read_met; }
void sqlite_memory_read_forgive(void) { read_met = SQLITE_MEMORY_ENOUGH; }

bool sqlite_memory_claim(size_t bytes) {
        if (!reading)
                return true;
        if (bytes > INT64_MAX / 2 || !may_take((int64_t) bytes))
                return false;
        taken += (int64_t) bytes;
        return true;
}

void sqlite_memory_unclaim(size_t bytes) {
        if (reading)
                give_back((int64_t) bytes);
}

static void trim(void) { (void) malloc_trim(0); }

/* If malloc() is replaced, as by a sanitizer, the first malloc_trim() initializes glibc's allocator, without a lock. */
void sqlite_memory_trim(void) {
        static pthread_once_t first = PTHREAD_ONCE_INIT;
        (void) pthread_once(&first, trim);
        trim();
}
