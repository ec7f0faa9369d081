#include "share/global_quota.h"

#include <pthread.h>

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static quota quotas[RESOURCE_COUNT];

static quota *lock(resource_id id) {
        (void) pthread_mutex_lock(&mutex);
        if (quotas[id].limit == 0)
                quota_init(&quotas[id], id, resource_table[id].limit != 0 ? 0 : UINT64_MAX);
        return &quotas[id];
}

static void unlock(void) { (void) pthread_mutex_unlock(&mutex); }

void global_quota_set_limit(resource_id id, uint64_t limit) {
        quota *q = lock(id);
        quota_done(q);
        quota_init(q, id, limit);
        unlock();
}

bool global_quota_allows(resource_id id, uint64_t owner, uint64_t more) {
        const bool allows = quota_allows(lock(id), owner, more);
        unlock();
        return allows;
}

bool global_quota_take(resource_id id, quota_hold *hold, uint64_t owner, uint64_t amount) {
        const bool is_taken = quota_take(lock(id), hold, owner, amount);
        unlock();
        return is_taken;
}

void global_quota_release(quota_hold *hold) {
        if (hold->account == NULL)
                return;
        (void) pthread_mutex_lock(&mutex);
        quota_release(hold);
        unlock();
}

quota_usage global_quota_usage(resource_id id) {
        const quota *q = lock(id);
        const quota_usage usage = { q->limit, q->reserve, q->used };
        unlock();
        return usage;
}

void global_quota_summarize(resource_id id, quota_summary *ret_summary) {
        quota_summarize(lock(id), ret_summary);
        unlock();
}

const char *global_quota_refusal(resource_id id, uint64_t owner, const char *database) {
        static _Thread_local char text[QUOTA_REFUSAL_BYTES];
        (void) quota_refusal(lock(id), owner, rq_bytes_text(owner == 0 ? "" : database), text);
        unlock();
        return text;
}
