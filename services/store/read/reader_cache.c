#include "read/reader_cache.h"

#include <pthread.h>
#include <stdlib.h>

enum { IDLE_MAX = 4 };

struct reader_cache {
        pthread_mutex_t mutex;
        db_reader *idle[IDLE_MAX];
        size_t count;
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
        for (size_t i = 0; i < c->count; i++)
                (void) db_reader_free(c->idle[i]);
        (void) pthread_mutex_destroy(&c->mutex);
        free(c);
        return NULL;
}

db_reader *reader_cache_take(reader_cache *c) {
        (void) pthread_mutex_lock(&c->mutex);
        db_reader *reader = c->count > 0 ? c->idle[--c->count] : NULL;
        (void) pthread_mutex_unlock(&c->mutex);
        return reader;
}

void reader_cache_put(reader_cache *c, db_reader *take_reader) {
        (void) pthread_mutex_lock(&c->mutex);
        const bool kept = c->count < IDLE_MAX;
        if (kept)
                c->idle[c->count++] = take_reader;
        (void) pthread_mutex_unlock(&c->mutex);
        if (!kept)
                (void) db_reader_free(take_reader);
}
