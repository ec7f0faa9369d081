#include "transactions/abandoned.h"

#include <pthread.h>
#include <stdlib.h>

typedef struct abandoned_entry {
        rq_uuid id;
        const char *why; /* NULL: the place is free */
} abandoned_entry;

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

void abandoned_done(abandoned *a) {
        free(a->ring);
        *a = (abandoned) {0};
}

void abandoned_add(abandoned *a, const rq_uuid *id, const char *why) {
        (void) pthread_mutex_lock(&mutex);
        if (a->ring == NULL)
                a->ring = calloc(ABANDONED_MAX, sizeof *a->ring);
        if (a->ring != NULL)
                a->ring[a->count++ % ABANDONED_MAX] = (abandoned_entry) { *id, why };
        (void) pthread_mutex_unlock(&mutex);
}

static abandoned_entry *find(const abandoned *a, const rq_uuid *id) {
        for (size_t i = 0; i < a->count && i < ABANDONED_MAX; i++)
                if (a->ring[i].why != NULL && rq_uuid_equal(&a->ring[i].id, id))
                        return &a->ring[i];
        return NULL;
}

void abandoned_remove(abandoned *a, const rq_uuid *id) {
        (void) pthread_mutex_lock(&mutex);
        abandoned_entry *e = find(a, id);
        if (e != NULL)
                e->why = NULL;
        (void) pthread_mutex_unlock(&mutex);
}

const char *abandoned_why(abandoned *a, const rq_uuid *id) {
        (void) pthread_mutex_lock(&mutex);
        const abandoned_entry *e = find(a, id);
        const char *why = e != NULL ? e->why : NULL;
        (void) pthread_mutex_unlock(&mutex);
        return why;
}
