#include "execute/temporaries.h"

#include <pthread.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/list.h"
#include "base/rng.h"
#include "execute/last_credential.h"
#include "share/global_quota.h"

typedef struct kept {
        rq_list node;
        uint64_t id, version, used_us, database;
        quota_hold slot, memory;
        owner owner;
        last_credential credential;
        rq_buf image;
} kept;

struct temporaries {
        pthread_mutex_t mutex;
        rq_list all;             /* the longest unused first */
};

temporaries *temporaries_new(void) {
        temporaries *t = calloc(1, sizeof *t);
        if (t == NULL)
                return NULL;
        (void) pthread_mutex_init(&t->mutex, NULL);
        rq_list_init(&t->all);
        return t;
}

static void drop(kept *k) {
        rq_list_remove(&k->node);
        global_quota_release(&k->slot);
        global_quota_release(&k->memory);
        rq_buf_done(&k->image);
        free(k);
}

static kept *oldest(const temporaries *t) {
        return !rq_list_empty(&t->all) ? RQ_LIST_ENTRY(t->all.next, kept, node) : NULL;
}

temporaries *temporaries_free(temporaries *t) {
        if (t == NULL)
                return NULL;
        while (!rq_list_empty(&t->all))
                drop(oldest(t));
        (void) pthread_mutex_destroy(&t->mutex);
        free(t);
        return NULL;
}

static void use(temporaries *t, kept *k) {
        k->used_us = rq_clock_mono_us();
        rq_list_remove(&k->node);
        rq_list_append(&t->all, &k->node);
}

/* Drops the least recently used tables of its database until the newest fit that one's share, or are dropped too. */
static void take_share(temporaries *t, kept *newest) {
        rq_list *at = t->all.next;
        while (!global_quota_take(RESOURCE_TEMPORARY_SESSIONS, &newest->slot, newest->database, 1) ||
               !global_quota_take(RESOURCE_TEMPORARY_BYTES, &newest->memory, newest->database, newest->image.size)) {
                while (RQ_LIST_ENTRY(at, kept, node)->database != newest->database)
                        at = at->next;
                kept *k = RQ_LIST_ENTRY(at, kept, node);
                const bool is_last = k == newest;
                at = at->next;
                drop(k);
                if (is_last)
                        return;
        }
}

/* NULL: there are none. Looks at the latest first. */
static kept *find(const temporaries *t, uint64_t id) {
        for (rq_list *at = t->all.prev; at != &t->all; at = at->prev) {
                kept *k = RQ_LIST_ENTRY(at, kept, node);
                if (k->id == id)
                        return k;
        }
        return NULL;
}

/* Nobody can guess another session's number: a client without restrictions who knows it may use the tables. */
static uint64_t new_number(void) {
        uint64_t number = 0;
        while (number == 0)
                rq_random_bytes(&number, sizeof number);
        return number;
}

static void note_user(kept *k, rq_bytes asker) {
        owner_set(&k->owner, asker);
        last_credential_set(&k->credential, asker);
}

uint64_t temporaries_add(temporaries *t, uint64_t database, rq_bytes asker, uint64_t *ret_version) {
        kept *k = calloc(1, sizeof *k);
        if (k == NULL)
                return 0;
        k->database = database;
        note_user(k, asker);
        const uint64_t id = k->id = new_number();
        *ret_version = k->version = new_number();
        k->used_us = rq_clock_mono_us();
        (void) pthread_mutex_lock(&t->mutex);
        rq_list_append(&t->all, &k->node);
        take_share(t, k);
        (void) pthread_mutex_unlock(&t->mutex);
        return id;
}

bool temporaries_are_foreign(temporaries *t, uint64_t id, rq_bytes asker) {
        if (asker.size == 0)
                return false;
        (void) pthread_mutex_lock(&t->mutex);
        kept *k = find(t, id);
        const bool is_foreign = k != NULL && !owner_admits(&k->owner, asker);
        if (k != NULL && !is_foreign)
                note_user(k, asker);
        (void) pthread_mutex_unlock(&t->mutex);
        return is_foreign;
}

bool temporaries_has(temporaries *t, uint64_t id) {
        (void) pthread_mutex_lock(&t->mutex);
        const bool has = find(t, id) != NULL;
        (void) pthread_mutex_unlock(&t->mutex);
        return has;
}

rq_err temporaries_get(temporaries *t, uint64_t id, rq_buf *image, uint64_t *ret_version) {
        rq_err r = RQ_ENOENT;
        (void) pthread_mutex_lock(&t->mutex);
        kept *k = find(t, id);
        if (k != NULL) {
                use(t, k);
                *ret_version = k->version;
                r = rq_buf_append_bytes(image, rq_buf_bytes(&k->image));
        }
        (void) pthread_mutex_unlock(&t->mutex);
        return r;
}

rq_err temporaries_set(temporaries *t, uint64_t id, uint64_t from, uint64_t version, rq_bytes image) {
        rq_err r = RQ_OK;
        (void) pthread_mutex_lock(&t->mutex);
        kept *k = find(t, id);
        if (k != NULL && k->version != from && k->version != version) {
                drop(k);
        } else if (k != NULL) {
                k->image.size = 0;
                k->version = version;
                r = rq_buf_append_bytes(&k->image, image);
                use(t, k);
                if (r < 0)
                        drop(k);
                else
                        take_share(t, k);
        }
        (void) pthread_mutex_unlock(&t->mutex);
        return r;
}

void temporaries_tend(temporaries *t, const database_catalog *catalog, uint64_t date_us) {
        RQ_CLEANUP(credential_check_done) credential_check check = { .catalog = catalog, .date_us = date_us };
        (void) pthread_mutex_lock(&t->mutex);
        const uint64_t now_us = rq_clock_mono_us();
        for (rq_list *at = t->all.next, *next; at != &t->all; at = next) {
                kept *k = RQ_LIST_ENTRY(at, kept, node);
                next = at->next;
                if (now_us > k->used_us + TEMPORARIES_IDLE_S * UINT64_C(1000000) ||
                    last_credential_is_lost(&k->credential, &k->owner, k->database, &check))
                        drop(k);
        }
        (void) pthread_mutex_unlock(&t->mutex);
}
