#include "auth/access_copy.h"

#include <stdio.h>

#include "access_delta.h"
#include "base/cleanup.h"

void access_copy_done(access_copy *copy) {
        copy->owner = access_catalog_release(copy->owner);
        copy->catalog = NULL;
}

copy_state access_copy_state(const access_copy *copy, uint64_t now_us) {
        if (!copy->is_known)
                return COPY_UNKNOWN;
        if (copy->is_damaged)
                return COPY_DAMAGED;
        if (!copy->is_enabled)
                return COPY_OFF;
        if (now_us >= copy->trusted_until_us)
                return COPY_STALE;
        return access_copy_index(copy) != copy->announced_index ? COPY_LOADING : COPY_CURRENT;
}

static void set_announced(access_copy *copy, uint64_t index, bool is_enabled) {
        copy->is_known = true;
        copy->is_enabled = is_enabled;
        copy->announced_index = index;
}

void access_copy_announce(access_copy *copy, const Rq__AccessState *state) {
        copy->is_store_behind =
                (state->catching_up || state->damaged) && copy->is_enabled && state->index < copy->announced_index;
        /* A store without any access catalog was emptied, and would report that the users' tables don't exist. */
        copy->is_damaged = state->damaged || (copy->is_store_behind && state->index == 0);
        if (copy->is_damaged)
                (void) snprintf(copy->damage, sizeof copy->damage,
                                "a service of this node is not available, nothing was done: %s",
                                state->damaged ? state->damage
                                               : "rq-store has yet to catch up with the users in the log");
        if (!copy->is_store_behind)
                set_announced(copy, state->index, state->enabled);
}

static rq_err update(access_copy *copy, const Rq__Catalog *m) {
        access_catalog *whole = NULL;
        if (m->access_delta != NULL)
                return access_delta_apply(&copy->owner, m->access_delta);
        const rq_err r = m->access != NULL ? access_catalog_from(m->access, &whole) : RQ_OK;
        if (r >= 0)
                (void) access_catalog_release(RQ_TAKE(copy->owner, whole));
        return r;
}

static void message_freep(Rq__Catalog **m) { access_message_free(*m); }

rq_err access_copy_take(access_copy *copy, rq_bytes result, bool is_latest) {
        RQ_CLEANUP(message_freep) Rq__Catalog *m = access_message_unpack(result);
        if (m == NULL)
                return RQ_ECORRUPT;
        const uint64_t index = m->access_index, own = access_copy_index(copy);
        const bool is_omitted = m->access == NULL && m->access_delta == NULL && index != 0;
        if (index == own || (index < own && !is_latest) || is_omitted ||
            (copy->is_store_behind && index < copy->announced_index))
                return RQ_OK;
        const rq_err r = update(copy, m);
        copy->takes_delta = r >= 0;
        if (r < 0)
                return r;
        copy->catalog = access_catalog_content(copy->owner);
        copy->generation++;
        if (is_latest || index > copy->announced_index) /* a result may overtake the announcement */
                set_announced(copy, index, copy->catalog != NULL && copy->catalog->enabled);
        return RQ_OK;
}

void access_copy_confirm(access_copy *copy, uint64_t started_us) {
        copy->was_confirmed = true;
        access_copy_trust(copy, started_us + copy->staleness_us);
}

void access_copy_trust(access_copy *copy, uint64_t until_us) {
        if (until_us > copy->trusted_until_us)
                copy->trusted_until_us = until_us;
}

bool access_copy_is_due(const access_copy *copy, bool is_replica, uint64_t now_us) {
        enum { PARTS = 64, REPLICA_PARTS = 5, REPLICA_US = 2 * 1000 * 1000, INTERVAL_US_MAX = 600 * 1000 * 1000 };
        uint64_t interval_us = copy->staleness_us / PARTS;
        if (is_replica && interval_us < REPLICA_US)
                interval_us = copy->staleness_us / REPLICA_PARTS < REPLICA_US ? copy->staleness_us / REPLICA_PARTS
                                                                              : REPLICA_US;
        if (interval_us > INTERVAL_US_MAX)
                interval_us = INTERVAL_US_MAX;
        return now_us + copy->staleness_us >= copy->trusted_until_us + interval_us;
}
