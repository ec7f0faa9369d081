#include "read/reader_cache.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

enum {
        SURPLUS_MAX     = 256, /* idle connections of the process, besides the latest of each database */
        IDLE_TICKS      = 5,
        CLOSES_PER_TICK = 32,
};

static atomic_uint surplus;

struct reader_cache {
        db_reader *_Atomic latest; /* returned last, so that reads in sequence take no mutex; or NULL */
        pthread_mutex_t mutex;
        size_t count;
        uint64_t tick;
        struct { db_reader *reader; uint64_t since_tick; } idle[SURPLUS_MAX]; /* the warmest is last */
};

reader_cache *reader_cache_new(void) {
        reader_cache *c = calloc(1, sizeof *c);
        if (c != NULL)
                (void) pthread_mutex_init(&c->mutex, NULL);
        return c;
}

reader_cache *reader_cache_free(reader_cache *c) {
        if (c == NULL)
                return NULL;
        while (c->latest != NULL || c->count > 0)
                (void) db_reader_free(reader_cache_take(c));
        (void) pthread_mutex_destroy(&c->mutex);
        free(c);
        return NULL;
}

db_reader *reader_cache_take(reader_cache *c) {
        db_reader *reader = atomic_exchange(&c->latest, NULL);
        if (reader != NULL)
                return reader;
        (void) pthread_mutex_lock(&c->mutex);
        if (c->count > 0) {
                reader = c->idle[--c->count].reader;
                surplus--;
        }
        (void) pthread_mutex_unlock(&c->mutex);
        return reader;
}

void reader_cache_put(reader_cache *c, db_reader *take_reader) {
        db_reader *older = atomic_exchange(&c->latest, take_reader);
        if (older == NULL)
                return;
        if (surplus++ >= SURPLUS_MAX) {
                surplus--;
                (void) db_reader_free(older);
                return;
        }
        (void) pthread_mutex_lock(&c->mutex);
        c->idle[c->count].reader = older;
        c->idle[c->count++].since_tick = c->tick;
        (void) pthread_mutex_unlock(&c->mutex);
}

void reader_cache_tick(reader_cache *c) {
        db_reader *expired[CLOSES_PER_TICK];
        unsigned n = 0;
        (void) pthread_mutex_lock(&c->mutex);
        c->tick++;
        for (; n < CLOSES_PER_TICK && n < c->count && c->tick - c->idle[n].since_tick > IDLE_TICKS; n++)
                expired[n] = c->idle[n].reader;
        c->count -= n;
        surplus -= n;
        memmove(c->idle, c->idle + n, c->count * sizeof c->idle[0]);
        (void) pthread_mutex_unlock(&c->mutex);
        while (n > 0)
                (void) db_reader_free(expired[--n]);
}
