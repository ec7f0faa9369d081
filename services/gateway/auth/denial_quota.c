#include "auth/denial_quota.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/keyed_hash.h"
#include "base/list.h"
#include "base/rng.h"
#include "base/table.h"
#include "log/log.h"
#include "log/log_fields.h"

typedef struct window {
        rq_list node;
        uint64_t key, ends_us, denials;
        char user[];
} window;

struct denial_quota {
        rq_hash_key key;
        rq_table by_user;
        rq_list windows; /* the oldest first */
        rq_timer timer;
};

static window *oldest(const denial_quota *q) { return RQ_LIST_ENTRY(q->windows.next, window, node); }

static void end_window(denial_quota *q, window *w) {
        char user[sizeof RQ_FIELD_USER + 256], count[48];
        const uint64_t suppressed = w->denials > DENIAL_QUOTA_RECORDS ? w->denials - DENIAL_QUOTA_RECORDS : 0;
        const char *fields[] = {
                RQ_MSG_ACCESS_DENIED, rq_log_field_text(user, sizeof user, RQ_FIELD_USER, w->user),
                rq_log_field_u64(count, sizeof count, RQ_FIELD_SUPPRESSED, suppressed), NULL,
        };
        if (suppressed > 0)
                rq_log_always(LOG_WARNING, fields, "Suppressed %" PRIu64 " further denials of %s", suppressed, w->user);
        (void) rq_table_remove(&q->by_user, w->key);
        rq_list_remove(&w->node);
        free(w);
}

static void on_timer(void *arg) {
        denial_quota *q = arg;
        const uint64_t now_us = rq_clock_mono_us();
        while (q->by_user.count > 0 && oldest(q)->ends_us <= now_us)
                end_window(q, oldest(q));
        if (q->by_user.count > 0)
                rq_timer_set(&q->timer, oldest(q)->ends_us - now_us);
}

static uint64_t key_of(const denial_quota *q, const char *user) {
        return rq_keyed_hash(&q->key, rq_bytes_text(user)).low;
}

/* NULL: out of memory. */
static window *begin_window(denial_quota *q, const char *user) {
        const size_t size = strlen(user) + 1;
        window *w = malloc(sizeof *w + size);
        if (w == NULL || rq_table_put(&q->by_user, key_of(q, user), w) < 0) {
                free(w);
                return NULL;
        }
        *w = (window) { .key = key_of(q, user), .ends_us = rq_clock_mono_us() + DENIAL_QUOTA_WINDOW_US };
        memcpy(w->user, user, size);
        rq_list_init(&w->node);
        rq_list_append(&q->windows, &w->node);
        if (q->by_user.count == 1)
                rq_timer_set(&q->timer, DENIAL_QUOTA_WINDOW_US);
        return w;
}

bool denial_quota_take(denial_quota *q, const char *user, const char *name) {
        window *w = rq_table_get(&q->by_user, key_of(q, user));
        if (w == NULL && q->by_user.count >= DENIAL_QUOTA_USERS_MAX)
                w = rq_table_get(&q->by_user, key_of(q, name)) ?: begin_window(q, name);
        else if (w == NULL)
                w = begin_window(q, user);
        return w == NULL || ++w->denials <= DENIAL_QUOTA_RECORDS;
}

denial_quota *denial_quota_new(rq_loop *loop) {
        denial_quota *q = calloc(1, sizeof *q);
        if (q == NULL)
                return NULL;
        rq_random_bytes(&q->key, sizeof q->key);
        rq_list_init(&q->windows);
        return rq_timer_init(&q->timer, loop, on_timer, q) < 0 ? denial_quota_free(q) : q;
}

denial_quota *denial_quota_free(denial_quota *q) {
        if (q == NULL)
                return NULL;
        while (q->by_user.count > 0)
                end_window(q, oldest(q));
        rq_table_done(&q->by_user);
        rq_timer_done(&q->timer);
        free(q);
        return NULL;
}
