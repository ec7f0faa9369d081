#include "transactions/spares.h"

#include <stdlib.h>

typedef struct spare {
        rq_list node;
        open_transaction *connection;
        uint64_t since_us;
} spare;

static spare *spare_of(rq_list *node) { return RQ_LIST_ENTRY(node, spare, node); }

void spares_init(spares *s, atomic_uint *surplus) {
        *s = (spares) { .surplus = surplus };
        rq_list_init(&s->all);
        (void) pthread_mutex_init(&s->mutex, NULL);
}

/* Under the mutex. Accepts NULL. */
static open_transaction *take_out(spares *s, spare *one) {
        if (one == NULL)
                return NULL;
        open_transaction *connection = one->connection;
        if (s->count-- > SPARES_AT_REST)
                (void) atomic_fetch_sub(s->surplus, 1);
        rq_list_remove(&one->node);
        free(one);
        return connection;
}

void spares_done(spares *s) {
        for (rq_list *at = s->all.next, *next; at != &s->all; at = next) {
                next = at->next;
                (void) open_transaction_free(take_out(s, spare_of(at)));
        }
        (void) pthread_mutex_destroy(&s->mutex);
}

/* Looks at the most recent first, so that those which aren't needed can expire. */
static spare *find(const spares *s, uint64_t temporary) {
        for (rq_list *at = s->all.prev; at != &s->all; at = at->prev)
                if (open_transaction_held_temporary(spare_of(at)->connection) == temporary)
                        return spare_of(at);
        return NULL;
}

open_transaction *spares_take(spares *s, uint64_t temporary) {
        (void) pthread_mutex_lock(&s->mutex);
        spare *one = find(s, temporary);
        open_transaction *connection = take_out(s, one == NULL && temporary != 0 ? find(s, 0) : one);
        (void) pthread_mutex_unlock(&s->mutex);
        return connection;
}

/* Under the mutex. */
static bool count_in(spares *s, uint32_t surplus_max) {
        if (s->count >= SPARES_AT_REST && atomic_fetch_add(s->surplus, 1) >= surplus_max) {
                (void) atomic_fetch_sub(s->surplus, 1);
                return false;
        }
        s->count++;
        return true;
}

void spares_put(spares *s, open_transaction *take_one, uint32_t surplus_max, uint64_t now_us) {
        spare *one = malloc(sizeof *one);
        (void) pthread_mutex_lock(&s->mutex);
        const bool stays = one != NULL && count_in(s, surplus_max);
        if (stays) {
                *one = (spare) { .connection = take_one, .since_us = now_us };
                rq_list_append(&s->all, &one->node);
        }
        (void) pthread_mutex_unlock(&s->mutex);
        if (stays)
                return;
        free(one);
        (void) open_transaction_free(take_one);
}

open_transaction *spares_take_expired(spares *s, uint64_t now_us) {
        spare *expired = NULL;
        (void) pthread_mutex_lock(&s->mutex);
        for (rq_list *at = s->all.next; at != &s->all && expired == NULL; at = at->next) {
                spare *one = spare_of(at);
                if (now_us >= one->since_us + SPARES_IDLE_S * UINT64_C(1000000) &&
                    (s->count > SPARES_AT_REST || open_transaction_held_temporary(one->connection) != 0))
                        expired = one;
        }
        open_transaction *connection = take_out(s, expired);
        (void) pthread_mutex_unlock(&s->mutex);
        return connection;
}

uint32_t spares_count(spares *s) {
        (void) pthread_mutex_lock(&s->mutex);
        const uint32_t count = s->count;
        (void) pthread_mutex_unlock(&s->mutex);
        return count;
}
