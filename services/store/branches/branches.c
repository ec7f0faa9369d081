#include "branches/branches.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "core/owner.h"
#include "routing_hint.h"
#include "share/global_quota.h"

enum {
        SLOTS        = 64, /* more than RESOURCE_BRANCHES: the others tell why a branch has ended */
        WAITERS_MAX  = 16, /* of one branch; each holds a reader's thread */
        ID_BYTES     = RQ_UUID_TEXT_BYTES - 1,
        LOOK_US      = 10 * 1000,
};

#define IDLE_US (UINT64_C(3600) * 1000 * 1000)

typedef struct slot {
        uint8_t id[ID_BYTES];
        owner owner;
        char user[RIGHTS_NAME_BYTES_MAX + 1]; /* who made it; empty: an anonymous client */
        branch *branch;        /* NULL: it has ended, */
        const char *why_ended; /* for this reason; NULL: the slot was never used */
        quota_hold share;      /* while it has a branch */
        uint64_t made_us, used_us;
        uint64_t bytes;        /* on disk, when it was last given back */
        uint32_t waiters;
        bool taken;
} slot;

struct branches {
        pthread_mutex_t mutex;
        pthread_cond_t given_back;
        slot slots[SLOTS];
        uint32_t count;
        uint64_t database;
};

rq_err branches_new(uint64_t database, branches **ret_branches) {
        branches *all = calloc(1, sizeof *all);
        pthread_condattr_t attributes;
        if (all == NULL)
                return RQ_ENOMEM;
        all->database = database;
        (void) pthread_condattr_init(&attributes);
        (void) pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
        rq_assert(pthread_mutex_init(&all->mutex, NULL) == 0 && pthread_cond_init(&all->given_back, &attributes) == 0);
        (void) pthread_condattr_destroy(&attributes);
        *ret_branches = all;
        return RQ_OK;
}

branches *branches_free(branches *all) {
        if (all == NULL)
                return NULL;
        for (size_t i = 0; i < SLOTS; i++) {
                (void) branch_free(all->slots[i].branch);
                global_quota_release(&all->slots[i].share);
        }
        (void) pthread_cond_destroy(&all->given_back);
        (void) pthread_mutex_destroy(&all->mutex);
        free(all);
        return NULL;
}

/* --- under the mutex ------------------------------------------------------------------------- */

static slot *find(branches *all, rq_bytes id) {
        for (slot *s = all->slots; s < all->slots + SLOTS; s++)
                if (s->used_us != 0 && rq_bytes_equal(rq_bytes_of(s->id, ID_BYTES), id))
                        return s;
        return NULL;
}

static slot *find_own(branches *all, rq_bytes id, rq_bytes asker) {
        slot *s = find(all, id);
        return s != NULL && owner_admits(&s->owner, asker) ? s : NULL;
}

static slot *oldest_free(branches *all) {
        slot *found = NULL;
        for (slot *s = all->slots; s < all->slots + SLOTS; s++)
                if (s->branch == NULL && s->waiters == 0 && (found == NULL || s->used_us < found->used_us))
                        found = s;
        return found;
}

/* The caller frees the branch, without the mutex. */
static branch *end(branches *all, slot *s, const char *why) {
        s->why_ended = why;
        all->count--;
        global_quota_release(&s->share);
        return RQ_TAKE(s->branch, NULL);
}

/* --- the interface ---------------------------------------------------------------------------- */

rq_err branches_add(branches *all, rq_bytes id, rq_bytes asker, rq_bytes file_user, branch *take_branch,
                    const char **ret_problem) {
        const rq_bytes user = asker.size > 0 ? access_subject_name(rights_decode(asker).user) : file_user;
        const uint64_t now_us = rq_clock_mono_us();
        rq_err r = id.size == ID_BYTES ? RQ_OK : RQ_EINVAL;
        (void) pthread_mutex_lock(&all->mutex);
        if (r >= 0 && find(all, id) == NULL) {
                quota_hold share = {0};
                slot *s = oldest_free(all);
                r = s != NULL && global_quota_take(RESOURCE_BRANCHES, &share, all->database, 1) ? RQ_OK : RQ_EFULL;
                if (r >= 0) {
                        *s = (slot) { .branch = RQ_TAKE(take_branch, NULL), .share = share,
                                      .made_us = now_us, .used_us = now_us };
                        (void) snprintf(s->user, sizeof s->user, "%.*s", (int) user.size,
                                        user.size > 0 ? (const char *) user.data : "");
                        memcpy(s->id, id.data, ID_BYTES);
                        owner_set(&s->owner, asker);
                        all->count++;
                }
        }
        (void) pthread_mutex_unlock(&all->mutex);
        (void) branch_free(take_branch);
        *ret_problem = r == RQ_EFULL ? global_quota_refusal(RESOURCE_BRANCHES, all->database, QUOTA_UNNAMED)
                                     : "invalid branch ID";
        return r;
}

rq_err branches_take(branches *all, rq_bytes id, rq_bytes asker, const atomic_bool *stop, branch **ret_branch,
                     const char **ret_problem) {
        (void) pthread_mutex_lock(&all->mutex);
        slot *s = find_own(all, id, asker);
        while (s != NULL && s->taken && s->waiters < WAITERS_MAX && !atomic_load(stop)) {
                const struct timespec until = rq_clock_wait_time(rq_clock_mono_us() + LOOK_US);
                s->waiters++;
                (void) pthread_cond_timedwait(&all->given_back, &all->mutex, &until);
                s->waiters--;
        }
        const rq_err r = s == NULL || s->branch == NULL ? RQ_ENOENT
                         : atomic_load(stop)            ? RQ_EAGAIN
                         : s->taken                     ? RQ_EFULL
                                                        : RQ_OK;
        *ret_problem = s == NULL        ? "it is at another node, or rq-store was restarted, or the database replaced. "
                                          ROUTING_HINT
                       : r == RQ_ENOENT ? s->why_ended
                                        : "too many requests wait for this branch";
        if (r >= 0) {
                s->taken = true;
                *ret_branch = s->branch;
        }
        (void) pthread_mutex_unlock(&all->mutex);
        return r;
}

void branches_give_back(branches *all, branch *b, const char *why_ended) {
        slot *s = all->slots;
        const uint64_t bytes = branch_bytes(b);
        past_rest(past_db_past(branch_db(b)));
        (void) pthread_mutex_lock(&all->mutex);
        while (s->branch != b)
                s++;
        s->taken = false;
        s->bytes = bytes;
        s->used_us = rq_clock_mono_us();
        branch *ended = why_ended != NULL ? end(all, s, why_ended) : NULL;
        (void) pthread_mutex_unlock(&all->mutex);
        (void) pthread_cond_broadcast(&all->given_back);
        (void) branch_free(ended);
}

change_log *branches_hold_changes(branches *all, rq_bytes id, rq_bytes asker, uint64_t *ret_base) {
        (void) pthread_mutex_lock(&all->mutex);
        slot *s = find_own(all, id, asker);
        change_log *log = s != NULL && s->branch != NULL ? change_log_hold(branch_changes(s->branch)) : NULL;
        if (log != NULL) {
                s->used_us = rq_clock_mono_us();
                *ret_base = past_commit(past_db_past(branch_db(s->branch)))->index;
        }
        (void) pthread_mutex_unlock(&all->mutex);
        return log;
}

static const char *overdue(const slot *s, const database_catalog *catalog, uint64_t database) {
        if (s->branch == NULL || s->taken)
                return NULL;
        if (rq_clock_mono_us() - s->used_us > IDLE_US)
                return "it had no request for an hour";
        const catalog_entry *entry = catalog_find(catalog, database);
        if (entry != NULL)
                branch_set_size_limit(s->branch, entry->size_limit);
        return owner_why_gone(&s->owner, catalog, database) ?: branch_why_overdue(s->branch);
}

void branches_tend(branches *all, const database_catalog *catalog, uint64_t database) {
        for (slot *s = all->slots; s < all->slots + SLOTS && branches_count(all) > 0; s++) {
                (void) pthread_mutex_lock(&all->mutex);
                const char *why = overdue(s, catalog, database);
                branch *ended = why != NULL ? end(all, s, why) : NULL;
                (void) pthread_mutex_unlock(&all->mutex);
                (void) branch_free(ended);
        }
}

uint32_t branches_count(branches *all) {
        (void) pthread_mutex_lock(&all->mutex);
        const uint32_t count = all->count;
        (void) pthread_mutex_unlock(&all->mutex);
        return count;
}

static int by_age(const void *a, const void *b) {
        const slot *x = *(const slot *const *) a, *y = *(const slot *const *) b;
        return (x->made_us > y->made_us) - (x->made_us < y->made_us);
}

static json_t *describe(const slot *s, uint64_t now_us) {
        json_t *subject = s->owner.size > 0 ? json_stringn((const char *) s->owner.name, s->owner.size) : NULL;
        return json_pack("{s:s#, s:o?, s:I, s:I, s:I, s:o*}", "branch", s->id, (int) ID_BYTES,
                         "user", s->user[0] != '\0' ? json_string(s->user) : NULL,
                         "age_seconds", (json_int_t) ((now_us - s->made_us) / 1000000),
                         "idle_seconds", (json_int_t) (s->taken ? 0 : (now_us - s->used_us) / 1000000),
                         "bytes", (json_int_t) s->bytes, "subject", subject);
}

json_t *branches_json(branches *all) {
        const slot *live[SLOTS];
        size_t count = 0;
        json_t *list = json_array();
        (void) pthread_mutex_lock(&all->mutex);
        for (const slot *s = all->slots; s < all->slots + SLOTS; s++)
                if (s->branch != NULL)
                        live[count++] = s;
        qsort(live, count, sizeof(const slot *), by_age);
        for (size_t i = 0; i < count; i++)
                (void) json_array_append_new(list, describe(live[i], rq_clock_mono_us()));
        (void) pthread_mutex_unlock(&all->mutex);
        return list;
}
