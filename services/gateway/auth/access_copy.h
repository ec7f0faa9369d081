/* The gateway's copy of the access catalog, and how far it can be trusted. cluster/access_refresh.h fills it. No I/O;
 * times are monotonic, and passed in. */
#ifndef RQ_GATEWAY_ACCESS_COPY_H
#define RQ_GATEWAY_ACCESS_COPY_H

#include "access_catalog.h"

typedef enum copy_state {
        COPY_UNKNOWN, /* the store has not yet said whether access control is enabled */
        COPY_OFF,
        COPY_CURRENT,
        COPY_LOADING, /* the store has announced a catalog that is not here yet */
        COPY_STALE,   /* no leader has confirmed it within -access-staleness */
        COPY_DAMAGED, /* the store serves nothing: its data is missing or being replaced, or is another cluster's */
} copy_state;

typedef struct access_copy {
        /* NULL: none was read. Replaced at any return to the loop. While access control is off, it is read only on
         * demand. */
        const Rq__AccessCatalog *catalog;
        uint64_t generation;     /* counts the catalogs that it has had */
        uint64_t staleness_us;
        uint64_t trusted_until_us;
        /* Since the gateway's start. Until then "off" may only mean that the node has not caught up with the log. */
        bool was_confirmed;
        bool is_new;             /* the node was in no cluster yet after that start */
        bool awaits_restore;     /* -auto-restore may yet bring the users of a backup (cluster/restore_wait.h) */

        /* The store's last word. */
        bool is_known, is_enabled, is_damaged;
        bool is_store_behind;    /* it has less than it had announced, which still counts */
        uint64_t announced_index;
        char damage[256];        /* with is_damaged: the text of a refusal */

        access_catalog *owner;   /* of `catalog`. A share of it keeps that unchanged, also for other threads */
        bool takes_delta;        /* otherwise the next read must fetch the whole catalog */
} access_copy;

void access_copy_done(access_copy *copy);

static inline uint64_t access_copy_index(const access_copy *copy) {
        return copy->catalog != NULL ? copy->catalog->index : 0;
}

static inline bool access_copy_is_off(const access_copy *copy) {
        return copy->is_known && !copy->is_enabled && !copy->is_damaged;
}

/* The store has not said that access control is enabled, nor can it say that it is off. */
static inline bool access_copy_is_undecided(const access_copy *copy) {
        return !copy->is_known || (copy->is_damaged && !copy->is_enabled);
}

/* The index up to which every change is enforced here, on open streams too. */
static inline uint64_t access_copy_enforced_index(const access_copy *copy) {
        return access_copy_is_off(copy) ? copy->announced_index : access_copy_index(copy);
}

copy_state access_copy_state(const access_copy *copy, uint64_t now_us);

/* IPC_ACCESS_STATE has come. A store that replays its log, or is being repaired, never takes the copy back: its older
 * catalog would revive revoked tokens, and revoke valid ones along with their acknowledged queued writes. */
void access_copy_announce(access_copy *copy, const Rq__AccessState *state);

/* Takes the result of a CatalogQuery. is_latest: nothing was announced since the query was sent, so the result counts
 * even if its index is lower than the copy's, as after a forced recovery. A change raises the generation.
 * Errors: RQ_EDIVERGED (a delta doesn't fit: read again), RQ_ECORRUPT, RQ_ENOMEM. */
rq_err access_copy_take(access_copy *copy, rq_bytes result, bool is_latest);

/* A linearizable read that began at this time has found the copy current. */
void access_copy_confirm(access_copy *copy, uint64_t started_us);

/* Trusts the copy until then, unless it is trusted for longer. */
void access_copy_trust(access_copy *copy, uint64_t until_us);

/* Whether it is time for the next confirmation. Each costs a round trip to the leader, so a read replica, whose link
 * may be metered, makes fewer. An outage begins with at most that much of -access-staleness used up. */
bool access_copy_is_due(const access_copy *copy, bool is_replica, uint64_t now_us);

#endif
