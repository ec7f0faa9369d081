#include "storage/purge.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "folder/aside.h"
#include "io/identity.h"
#include "log/log.h"

#define PURGED_NAME "purged"
#define WITNESS_US  (UINT64_C(3600) * 1000 * 1000) /* it can't see which entry forgets the past */

enum {
        BUSY_US    = 200 * 1000,
        REST_US    = 60 * 1000 * 1000,
        AWAY_US    = 10 * 60 * 1000 * 1000, /* a member that comes back within this time still gets the log */
        LINE_BYTES = 64,
};

/* The folder has nothing that was logged before a purge began. */
typedef struct purged {
        uint64_t wall_us;      /* when it began */
        uint64_t forgotten_us; /* what the store had said then */
        uint64_t purged_index;
} purged;

struct purge {
        node_context *node;
        const struct clocks *clocks;
        struct retention *retention;
        struct storage *storage;

        bool history;          /* as the store says */
        uint64_t forgotten_us, purged_index;
        uint64_t due_us;
        bool loaded;
        purged done;
        bool runs;
        purged running;
        uint64_t began_us;     /* monotonic */
};

static uint64_t next_deadline_us(const void *arg) {
        const struct purge *p = arg;
        return p->due_us;
}

void purge_on_store(struct purge *p, bool history, uint64_t forgotten_us) {
        if (history == p->history && forgotten_us == p->forgotten_us)
                return;
        p->history = history;
        p->forgotten_us = forgotten_us;
        p->due_us = 0;
        node_wake(p->node);
}

/* A store that replays the log names earlier purges again. */
void purge_on_database_purged(struct purge *p, uint64_t index) {
        if (index <= p->purged_index)
                return;
        p->purged_index = index;
        p->due_us = 0;
        node_wake(p->node);
}

/* --- the file -------------------------------------------------------------------------------- */

/* Without the file, nothing is older than the node. */
static purged load(const node_context *node) {
        RQ_CLEANUP(rq_buf_done) rq_buf line = {0};
        struct stat st;
        char *rest;
        if (log_io_load(node->o.io, node->o.dir_fd, PURGED_NAME, LINE_BYTES, &line) >= 0 &&
            rq_buf_append(&line, "", 1) >= 0) {
                const uint64_t wall_us = strtoull((const char *) line.data, &rest, 10),
                               forgotten_us = strtoull(rest, &rest, 10);
                return (purged) { wall_us, forgotten_us, strtoull(rest, NULL, 10) };
        }
        const bool is_born = node->o.io->stat(node->o.io->arg, node->o.dir_fd, IDENTITY_NAME, &st) == 0;
        return (purged) { .wall_us = is_born ? (uint64_t) st.st_mtime * 1000000 : rq_clock_wall_us() };
}

/* If that fails, the next start purges once more. */
static void store(const node_context *node, const purged *done) {
        char line[LINE_BYTES];
        (void) snprintf(line, sizeof line, "%" PRIu64 " %" PRIu64 " %" PRIu64 "\n", done->wall_us, done->forgotten_us,
                        done->purged_index);
        (void) log_io_replace(node->o.io, node->o.dir_fd, PURGED_NAME, rq_bytes_text(line));
}

/* --- the step -------------------------------------------------------------------------------- */

/* How long an entry may stay; 0: for ever. */
static uint64_t time_us_of(const struct purge *p) {
        return p->history || p->node->o.config.witness ? p->node->o.config.history_us : 0;
}

static bool is_news(const struct purge *p, const purged *since) {
        return p->forgotten_us != 0 && p->forgotten_us != since->forgotten_us;
}

static bool has_lost_database(const struct purge *p) {
        return p->purged_index != 0 && p->purged_index != p->done.purged_index;
}

bool purge_is_pending(const struct purge *p) { return is_news(p, &p->done) || has_lost_database(p); }
uint64_t purge_erased_index(const struct purge *p) { return p->done.purged_index; }

/* A clock that was set back counts as well. */
static uint64_t age_us(const struct purge *p) {
        const uint64_t wall_us = rq_clock_wall_us();
        return wall_us > p->done.wall_us ? wall_us - p->done.wall_us : p->done.wall_us - wall_us;
}

static bool is_due(const struct purge *p) {
        const uint64_t half_us = time_us_of(p) / 2,
                       every_us = p->node->o.config.witness && half_us > WITNESS_US ? WITNESS_US : half_us;
        if (p->runs) /* further purged databases share the next run, so that each doesn't add a segment */
                return is_news(p, &p->running);
        return purge_is_pending(p) || (every_us > 0 && age_us(p) >= every_us && !storage_is_blank(p->storage));
}

/* Whether a member that lacks the entries has to get a snapshot instead. Beside a witness, the writes that it lacks may
 * be on this node alone, and then they are to be in its log and in its database. A snapshot ends the member's
 * histories, so only `history forget` is in a hurry. */
static bool waits_no_more(const struct purge *p, uint64_t now_us) {
        const uint64_t time_us = p->node->o.config.history_us;
        return membership_witness(node_members(p->node)) == NULL &&
               now_us - p->began_us >= (time_us < AWAY_US ? time_us : AWAY_US) &&
               (is_news(p, &p->done) || (p->history && p->done.wall_us <= clocks_cutoff_us(p->clocks, time_us)) ||
                ((p->history || has_lost_database(p)) && now_us - p->began_us >= time_us));
}

/* What was set aside may be the only copy, until this node follows a leader and has a database that fits. */
static bool delete_aside(const struct purge *p) {
        const raft *r = node_raft(p->node);
        const rq_aside_limit limit = { .forgotten_us = p->forgotten_us,
                                       .cutoff_us = time_us_of(p) > 0 ? clocks_cutoff_us(p->clocks, time_us_of(p))
                                                                      : 0 };
        const bool is_well = raft_leader_of(r) != 0 && raft_commit_is_known(r) && !node_is_removed(p->node) &&
                             (p->node->o.config.witness || driver_stream(p->node->driver)->state == STREAM_OPEN);
        if (!is_well)
                return rq_aside_is_there(p->node->o.dir_fd);
        const unsigned count = rq_aside_delete(p->node->o.dir_fd, &limit);
        if (count > 0)
                rq_log_notice("Deleted files in %s/" RQ_ASIDE_NAME ", since their past is to be forgotten",
                              p->node->o.dir_path);
        return count == RQ_ASIDE_DELETES_MAX;
}

static void step(void *arg) {
        struct purge *p = arg;
        const uint64_t now_us = rq_clock_mono_us(), part_us = p->node->o.config.history_us / 48;
        if (now_us < p->due_us)
                return;
        p->due_us = now_us + (part_us > REST_US || part_us == 0 ? REST_US : part_us > BUSY_US ? part_us : BUSY_US);
        if (!node_is_running(p->node))
                return;
        if (!p->loaded)
                p->done = load(p->node);
        p->loaded = true;
        if (is_due(p)) {
                if (!p->runs)
                        p->began_us = now_us;
                p->runs = true;
                p->running = (purged) { rq_clock_wall_us(), p->forgotten_us, p->purged_index ?: p->done.purged_index };
                storage_purge_begin(p->storage);
        }
        if (p->runs && retention_purge(p->retention, waits_no_more(p, now_us))) {
                if (is_news(p, &p->done))
                        rq_log_notice("The log entries from before the history was erased are deleted");
                if (p->running.purged_index != p->done.purged_index)
                        rq_log_notice("The log entries of the databases purged up to index %" PRIu64 " are deleted",
                                      p->running.purged_index);
                p->runs = false;
                p->done = p->running;
                store(p->node, &p->done);
        }
        if (delete_aside(p) || p->runs || purge_is_pending(p))
                p->due_us = now_us + BUSY_US;
}

rq_err purge_init(struct purge *p, node_context *node, const struct clocks *clocks, struct retention *retention,
                  struct storage *storage) {
        p->node = node;
        p->clocks = clocks;
        p->retention = retention;
        p->storage = storage;
        return RQ_OK;
}

const part purge_part = { .size = sizeof(struct purge), .step = step, .deadline_us = next_deadline_us };
