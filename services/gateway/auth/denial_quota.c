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

static const struct {
        const char *message_id, *field, *what;
        size_t windows_max;
} kinds[] = {
        [DENIALS_OF_USERS]  = { RQ_MSG_ACCESS_DENIED, RQ_FIELD_USER, "denials of", DENIAL_QUOTA_USERS_MAX },
        [DENIALS_OF_LOGINS] = { RQ_MSG_LOGIN_REFUSED, RQ_FIELD_CLIENT, "failed logins from",
                                DENIAL_QUOTA_ADDRESSES_MAX },
};

typedef struct window {
        rq_list node;
        uint64_t key, ends_us, denials;
        char label[];
} window;

struct denial_quota {
        denial_kind kind;
        rq_hash_key key;
        rq_table by_key;
        rq_list windows; /* the oldest first */
        rq_timer timer;
};

static window *oldest(const denial_quota *q) { return RQ_LIST_ENTRY(q->windows.next, window, node); }

static void end_window(denial_quota *q, window *w) {
        char who[sizeof RQ_FIELD_CLIENT + 256], count[48];
        const uint64_t suppressed = w->denials > DENIAL_QUOTA_RECORDS ? w->denials - DENIAL_QUOTA_RECORDS : 0;
        const char *fields[] = {
                kinds[q->kind].message_id, rq_log_field_text(who, sizeof who, kinds[q->kind].field, w->label),
                rq_log_field_u64(count, sizeof count, RQ_FIELD_SUPPRESSED, suppressed), NULL,
        };
        if (suppressed > 0)
                rq_log_always(LOG_WARNING, fields, "Suppressed %" PRIu64 " further %s %s", suppressed,
                              kinds[q->kind].what, w->label);
        (void) rq_table_remove(&q->by_key, w->key);
        rq_list_remove(&w->node);
        free(w);
}

static void on_timer(void *arg) {
        denial_quota *q = arg;
        const uint64_t now_us = rq_clock_mono_us();
        while (q->by_key.count > 0 && oldest(q)->ends_us <= now_us)
                end_window(q, oldest(q));
        if (q->by_key.count > 0)
                rq_timer_set(&q->timer, oldest(q)->ends_us - now_us);
}

static uint64_t hash_of(const denial_quota *q, rq_bytes key) { return rq_keyed_hash(&q->key, key).low; }

/* NULL: out of memory. */
static window *begin_window(denial_quota *q, uint64_t hash, const char *label) {
        const size_t size = strlen(label) + 1;
        window *w = malloc(sizeof *w + size);
        if (w == NULL || rq_table_put(&q->by_key, hash, w) < 0) {
                free(w);
                return NULL;
        }
        *w = (window) { .key = hash, .ends_us = rq_clock_mono_us() + DENIAL_QUOTA_WINDOW_US };
        memcpy(w->label, label, size);
        rq_list_init(&w->node);
        rq_list_append(&q->windows, &w->node);
        if (q->by_key.count == 1)
                rq_timer_set(&q->timer, DENIAL_QUOTA_WINDOW_US);
        return w;
}

bool denial_quota_take(denial_quota *q, rq_bytes key, const char *label, const char *group) {
        uint64_t hash = hash_of(q, key);
        if (rq_table_get(&q->by_key, hash) == NULL && q->by_key.count >= kinds[q->kind].windows_max) {
                hash = hash_of(q, rq_bytes_text(group));
                label = group;
        }
        window *w = rq_table_get(&q->by_key, hash) ?: begin_window(q, hash, label);
        return w == NULL || ++w->denials <= DENIAL_QUOTA_RECORDS;
}

denial_quota *denial_quota_new(rq_loop *loop, denial_kind kind) {
        denial_quota *q = calloc(1, sizeof *q);
        if (q == NULL)
                return NULL;
        q->kind = kind;
        rq_random_bytes(&q->key, sizeof q->key);
        rq_list_init(&q->windows);
        return rq_timer_init(&q->timer, loop, on_timer, q) < 0 ? denial_quota_free(q) : q;
}

denial_quota *denial_quota_free(denial_quota *q) {
        if (q == NULL)
                return NULL;
        while (q->by_key.count > 0)
                end_window(q, oldest(q));
        rq_table_done(&q->by_key);
        rq_timer_done(&q->timer);
        free(q);
        return NULL;
}
