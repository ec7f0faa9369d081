#include "storage/retention.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "core/compaction.h"
#include "witness/witness_log.h"

struct retention {
        node_context *node;
        struct log_release *log_release;
        struct shipping *shipping;
        const struct snapshot_sends *snapshot_sends;
        struct storage *storage;
};

/* The index up to which the log has to go for the rest to be within its limit. */
static raft_index excess_index(const log_catalog *catalog, uint64_t bytes_max) {
        uint64_t bytes = log_catalog_bytes(catalog);
        size_t count = 0;
        while (bytes > bytes_max && count < catalog->segment_count)
                bytes -= catalog->segments[count++].header.file_bytes;
        if (count == 0)
                return 0;
        const size_t place = count - 1 + COMPACTION_KEEP_SEGMENTS; /* so that all of these go */
        return catalog->segments[place < catalog->segment_count ? place : catalog->segment_count - 1].last_index;
}

/* The index up to which the store no longer needs the log. After a start, Raft may not know yet that so much is
 * committed, and would still send from there. Only a full disk doesn't wait for it: an election needs space. */
static raft_index checkpointed(const struct retention *t) {
        const raft_index checkpoint = driver_stream(t->node->driver)->checkpoint,
                         appliable = raft_appliable_of(node_raft(t->node));
        return checkpoint < appliable || storage_is_full(t->storage) ? checkpoint : appliable;
}

/* The index up to which neither the store, nor a snapshot under way, nor the continuous backup needs the log. A read
 * replica's snapshot may take hours, so it doesn't count on a full disk, or if the log has to go at once. */
static uint64_t released_here(const struct retention *t, raft_index shipped, bool at_once) {
        const raft_index checkpoint = checkpointed(t),
                         held = snapshot_sends_held(t->snapshot_sends, log_catalog_bytes(storage_catalog(t->storage)),
                                                    !at_once && !storage_is_full(t->storage)),
                         least = held < checkpoint ? held : checkpoint;
        return shipped < least ? shipped : least;
}

/* The index up to which nobody needs the log any more. A leader knows how far each member is, and
 * tells the others. All nodes keep what a member needs only up to a limit on disk, and nothing on a
 * full one: a member that needs older entries gets a snapshot, and the leader keeps what comes after
 * that. */
static uint64_t released_index(const struct retention *t, raft_index shipped) {
        const uint64_t released = released_here(t, shipped, false);
        const membership *m = node_members(t->node);
        if (m == NULL || m->count < 2)
                return released;
        const raft_index needless = log_release_index(t->log_release),
                         excess = excess_index(storage_catalog(t->storage),
                                               storage_is_full(t->storage) ? 0 : t->node->o.config.log_kept_bytes),
                         gone = needless > excess ? needless : excess;
        return gone < released ? gone : released;
}

/* How many of the oldest segments may go if nobody needs the log up to this index. */
static size_t droppable(const log_catalog *catalog, uint64_t released) {
        RQ_CLEANUP(rq_freep) uint64_t *lasts = calloc(catalog->segment_count + 1, sizeof *lasts);
        if (lasts == NULL)
                return 0;
        for (size_t i = 0; i < catalog->segment_count; i++)
                lasts[i] = catalog->segments[i].last_index;
        return compaction_count(lasts, catalog->segment_count, released);
}

static raft_index released_for_purge(const struct retention *t, raft_index shipped, bool at_once) {
        const membership *m = node_members(t->node);
        const raft_index appliable = raft_appliable_of(node_raft(t->node)),
                         here = t->node->o.config.witness ? UINT64_MAX : released_here(t, shipped, at_once),
                         others = t->node->o.config.witness                ? t->log_release->heard
                                  : at_once || (m != NULL && m->count < 2) ? UINT64_MAX
                                                                           : log_release_index(t->log_release),
                         least = here < others ? here : others;
        return appliable < least ? appliable : least;
}

/* Returns whether any entry was dropped. */
static bool drop(struct retention *t, size_t count) {
        const raft_index last = storage_drop_oldest(t->storage, count);
        shipping_on_dropped(t->shipping, last);
        return last != 0;
}

static bool would_free_segment(const log_catalog *catalog, raft_index released) {
        return catalog->segment_count > COMPACTION_KEEP_SEGMENTS + 1 &&
               catalog->segments[COMPACTION_KEEP_SEGMENTS].last_index <= released;
}

static void step(void *arg) {
        struct retention *t = arg;
        const log_catalog *catalog = storage_catalog(t->storage);
        if (!node_has_writable_log(t->node))
                return;
        if (t->node->o.config.witness) {
                (void) drop(t, witness_log_droppable(t->log_release, catalog, storage_is_full(t->storage)));
        } else if (would_free_segment(catalog, driver_stream(t->node->driver)->checkpoint)) {
                const raft_index released = released_index(t, shipping_held(t->shipping));
                if (would_free_segment(catalog, released))
                        (void) drop(t, storage_pace_drop(t->storage, droppable(catalog, released)));
        }
}

bool retention_give_up(struct retention *t, raft_index index) {
        const log_catalog *catalog = storage_catalog(t->storage);
        const raft_index checkpoint = checkpointed(t), shipped = shipping_held(t->shipping);
        const size_t most = droppable(catalog, shipped < checkpoint ? shipped : checkpoint);
        size_t count = 0;
        while (count < most && catalog->segments[count].last_index < index)
                count++;
        return count < most && !node_is_restarting(t->node) && drop(t, count + 1);
}

bool retention_purge(struct retention *t, bool at_once) {
        raft_index dropped = 0;
        rq_assert(node_is_running(t->node));
        const bool is_over =
                storage_purge(t->storage, released_for_purge(t, shipping_held(t->shipping), at_once), &dropped);
        shipping_on_dropped(t->shipping, dropped);
        return is_over;
}

rq_err retention_init(struct retention *t, node_context *node, struct log_release *log_release,
                      struct shipping *shipping, const struct snapshot_sends *snapshot_sends, struct storage *storage) {
        t->node = node;
        t->log_release = log_release;
        t->shipping = shipping;
        t->snapshot_sends = snapshot_sends;
        t->storage = storage;
        return RQ_OK;
}

const part retention_part = { .size = sizeof(struct retention), .step = step };
