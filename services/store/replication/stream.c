#include "replication/stream.h"

#include "base/cleanup.h"
#include "disk/place.h"
#include "history/forgotten.h"
#include "log/log.h"
#include "replication/outcomes.h"
#include "replication/relay.h"
#include "replication/repair.h"
#include "replication/size_limits.h"
#include "requests/messages.h"
#include "state/access_state.h"

enum {
        STREAM_WINDOW_BYTES = 16 * 1024 * 1024, /* proto/README.md */
        TELL_APPLIED_US     = 5 * 1000,
        REFETCH_US          = 100 * 1000,       /* between two FETCH after a batch that didn't fit */
};

static uint64_t lower(uint64_t a, uint64_t b) { return a < b ? a : b; }

/* Tells consensus at which entry the store is stuck. It concludes that all earlier entries are applied, so the
 * databases that aren't stuck must have reached that one. */
static void tell_stuck(store *s) {
        const registry_summary *all = &s->all;
        if (s->consensus == NULL || s->stream.phase == STREAM_NONE)
                return;
        const bool is_next = !router_is_active(s->router) ||
                             lower(s->db->state.index, all->unstuck_index) + 1 >= all->stuck_index;
        const uint64_t stuck_index = is_next ? all->stuck_index : 0;
        if (all->large_index != s->told_large_index && all->large_index != 0)
                send_stuck(s->consensus, all->large_index, RQ__STUCK__WHY__LACKS_ROOM);
        s->told_large_index = all->large_index;
        if (stuck_index != s->told_stuck_index && stuck_index != 0)
                send_stuck(s->consensus, stuck_index, all->held ? RQ__STUCK__WHY__HELD : RQ__STUCK__WHY__ENDS_STORE);
        s->told_stuck_index = stuck_index;
}

/* Of any database, since they share the log. */
uint64_t store_forgotten_us(const store *s) {
        return forgotten_latest_us(s->db->forgotten_us, s->named_history.forgotten_us);
}

static void fetch_if_wanted(store *s) {
        if (!s->fetch_wanted || s->consensus == NULL || s->stopping || s->replacing || !router_may_fetch(s->router))
                return;
        router_position at;
        router_position_get(s->router, &at);
        store_state from = s->db->state;
        from.index = at.all.applied_index;
        from.term = at.applied_term;
        s->all = at.all;
        s->fetch_wanted = false;
        s->db->forgotten_us = applier_forgotten_us(s->db->applier);
        s->told_checkpoint_index = router_floor_index(s->router);
        s->told_disk_full = false; /* FETCH doesn't tell it */
        send_fetch(s->consensus, &from, s->told_checkpoint_index, s->wanted_index, s->out, &s->profile,
                   store_forgotten_us(s));
        if (s->is_moved) /* consensus responds with MISFIT if the database doesn't belong to its log */
                reads_alone_soon(s->reads);
        s->is_moved = false;
        outcomes_on_fetch(s);
        commit_stream_asked(&s->stream, from.index, from.term);
        relay_tell_state(s, false);
        if (router_is_active(s->router))
                store_tell_full_databases(s, true);
        stream_report_soon(s, repairs_want_snapshot(s->repairs));
        s->told_stuck_index = s->told_large_index = 0;
        tell_stuck(s);
}

void store_fetch(store *s) {
        s->fetch_wanted = true;
        fetch_if_wanted(s);
}

static void on_refetch(void *arg) { store_fetch(arg); }

static void refetch_soon(store *s) {
        const rq_uuid id = s->stream.id;
        commit_stream_reset(&s->stream);
        s->stream.id = id;
        rq_timer_set(&s->refetch, REFETCH_US);
}

/* RQ_EAGAIN: nothing was taken. */
static rq_err route(store *s, const committed_batch *batch, rq_bytes records) {
        if (store_rejects_records(s, records))
                return RQ_EAGAIN;
        const uint64_t queued = router_is_active(s->router) ? 0 : registry_queued_bytes(s->registry, DEFAULT_DATABASE);
        if (queued > 0 && queued + records.size > 2 * STREAM_WINDOW_BYTES)
                return RQ_EPROTO; /* more than twice the window has come without our APPLIED */
        const rq_err r = router_take(s->router, records, &batch->disk_uuid);
        if (r == RQ_EAGAIN)
                refetch_soon(s);
        else if (r < 0 && r != RQ_ECORRUPT)
                rq_service_fail(s->service, RQ_EXIT_FAILURE);
        if (router_is_active(s->router))
                stream_report_soon(s, true);
        return r;
}

rq_err store_committed(store *s, const committed_batch *batch, uint64_t commit_index, rq_bytes records) {
        if (s->stopping || s->replacing)
                return RQ_OK;
        switch (commit_stream_judge(&s->stream, batch)) {
        case STREAM_IGNORE:
                return RQ_OK;
        case STREAM_ASK_AGAIN:
                rq_log_info("A batch behind entry %llu doesn't follow entry %llu: asking again",
                            (unsigned long long) batch->previous_index, (unsigned long long) s->stream.index);
                refetch_soon(s);
                return RQ_OK;
        case STREAM_TAKE:
                break;
        }

        uint64_t last_term, newest_clock_us;
        uint32_t level;
        rq_err r = commit_stream_check(batch, records, &last_term, &newest_clock_us, &level);
        if (r < 0)
                return r;
        if (level > s->members_level)
                s->members_level = level;
        if (batch->count > 0) {
                r = route(s, batch, records);
                if (r < 0)
                        return r == RQ_EAGAIN ? RQ_OK : r;
                commit_stream_taken(&s->stream, record_peek_index(records_last(records)), last_term);
        }
        if (s->commit_index < commit_index)
                s->commit_index = commit_index;
        if (s->misfit[0] != '\0' && !s->out) {
                s->misfit[0] = '\0';
                reads_refuse(s->reads, NULL);
        }
        if (!s->place_recorded)
                place_record(rq_service_folder_fd(s->service), rq_service_folder_path(s->service));
        s->place_recorded = true;
        if (s->first_commit_index == 0)
                s->first_commit_index = commit_index;
        store_tell_access(s, NULL);
        if (commit_index != 0)
                reads_commit_known(s->reads, commit_index);
        reads_routed(s->reads);
        return RQ_OK;
}

/* Takes stock of all databases. After another FETCH, the router may be ahead of the stream. */
static void survey(store *s, router_position *ret_at, uint64_t *ret_taken_index) {
        registry_summary *all = &ret_at->all;
        router_position_get(s->router, ret_at);
        s->all = *all;
        s->disk_full = all->disk_full;
        reads_disk_full(s->reads, s->disk_full);
        all->applied_index = lower(all->applied_index, s->stream.index);
        all->ranges_index = lower(all->ranges_index, s->stream.index);
        ret_at->floor_index = lower(ret_at->floor_index, all->applied_index);
        const uint64_t counted = all->queued_bytes - lower(all->longest_queue_bytes, ROUTER_LONGEST_QUEUE_BYTES);
        *ret_taken_index = counted <= ROUTER_QUEUED_BYTES_MAX ? s->stream.index : all->applied_index;
}

static void tell_applied(void *arg) {
        store *s = arg;
        const steady_clock clock = router_clock(s->router);
        router_position at;
        applied_report report = {
                .state = &s->db->state, .checkpoint_index = router_floor_index(s->router), .shortage = &s->shortage,
                .forgotten_us = store_forgotten_us(s), .clock = &clock, .profile = &s->profile,
                .purged_index = router_catalog(s->router)->purged_index,
                .wants_snapshot = repairs_want_snapshot(s->repairs), .repair_is_stuck = repairs_are_stuck(s->repairs),
                .silent = RQ_TAKE(s->silent, (silent_load) {0}),
        };
        s->tell_pending = false;
        survey(s, &at, &report.taken_index);
        tell_stuck(s);
        if (!RQ_TAKE(s->has_news, false) && !router_is_active(s->router) && s->disk_full == s->told_disk_full &&
            report.checkpoint_index == s->told_checkpoint_index)
                return;
        s->told_checkpoint_index = report.checkpoint_index;
        if (router_is_active(s->router)) {
                report.routed = &at.all;
                report.checkpoint_index = at.floor_index;
                store_tell_full_databases(s, false);
        }
        s->told_disk_full = report.disk_full = s->disk_full;
        /* Before FETCH, consensus couldn't use it. */
        if (s->consensus != NULL && s->stream.phase != STREAM_NONE) {
                database_mark marks[APPLIED_MARKS_MAX];
                send_applied(s->consensus, &report, marks, outcomes_take_marks(s, marks));
        }
        s->shortage = (load_shortage) {0};
        if (outcomes_are_pending(s))
                stream_report_soon(s, true);
}

/* Sends APPLIED after a short while. Nobody waits for it unless the stream's window is full, and
 * sending it for each batch would wake consensus once more each time. */
void stream_report_soon(store *s, bool has_news) {
        s->has_news |= has_news;
        if (s->tell_pending)
                return;
        s->tell_pending = true;
        rq_timer_set(&s->tell, TELL_APPLIED_US);
}

void stream_progressed(store *s) {
        fetch_if_wanted(s);
        stream_report_soon(s, false);
}

rq_err stream_init(store *s) {
        const rq_err r = rq_timer_init(&s->refetch, rq_service_loop(s->service), on_refetch, s);
        return r < 0 ? r : rq_timer_init(&s->tell, rq_service_loop(s->service), tell_applied, s);
}
