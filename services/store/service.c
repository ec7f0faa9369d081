#include "service.h"

#include <inttypes.h>
#include <sqlite_patch_set.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "change_links.h"
#include "databases.h"
#include "disk/aside.h"
#include "disk/incoming.h"
#include "disk/place.h"
#include "disk/wanted.h"
#include "dispatch.h"
#include "execute/crash.h"
#include "horizon.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "messages.h"
#include "record.h"
#include "snapshots.h"
#include "sqlite/sqlite_memory.h"
#include "transfer/cuts.h"

enum {
        STREAM_WINDOW_BYTES = 16 * 1024 * 1024, /* proto/README.md */
        TICK_US             = 1000 * 1000,
        /* After that time, a write that still runs is logged; then after twice that, and so on. */
        RUNNING_LONG_US     = 30 * 1000 * 1000,
        TELL_APPLIED_US     = 5 * 1000,
        REFETCH_US          = 100 * 1000,       /* between two FETCH after a batch that didn't fit */
        STOP_APPLY_US       = 5 * 1000 * 1000,  /* for applying what is queued, at the end */
        STOP_READS_US       = 2 * 1000 * 1000,  /* for reads that still run */
        STOP_EXTEND_US      = 30 * 1000 * 1000,
};

/* --- what it says of itself ------------------------------------------------------- */

char *store_condition(store *s, char *text, size_t size) {
        apply_status status;
        apply_thread_status(s->db.writer, &status);
        unsigned long long index = s->db.state.index, next = status.failed_index, commit = s->commit_index;
        if (s->reopening)
                (void) snprintf(text, size, "replacing the database, at entry %llu", index);
        else if (s->stopping)
                (void) snprintf(text, size, "stopping, at entry %llu", index);
        else if (status.condition == APPLY_STOPPED)
                (void) snprintf(text, size, "stopped: cannot apply entry %llu: %s; reads go on", next,
                                rq_err_text(status.error));
        else if (status.condition == APPLY_STUCK && status.held)
                (void) snprintf(text, size, "stopped before entry %llu, for which no node has room: all leave it out; "
                                            "reads go on", next);
        else if (status.condition == APPLY_STUCK)
                (void) snprintf(text, size, "stopped before entry %llu, which ends this service: asking the other "
                                            "nodes; reads go on", next);
        else if (status.condition == APPLY_RETRYING && status.large_index != 0)
                (void) snprintf(text, size, "stopped: entry %llu needs more disk than is free; goes on when there is "
                                            "space, or when no node has it", next);
        else if (status.condition == APPLY_RETRYING && status.error == RQ_ENOSPC)
                (void) snprintf(text, size, "stopped: disk full, at entry %llu; goes on when there is space", next);
        else if (status.condition == APPLY_RETRYING)
                (void) snprintf(text, size, "stopped: %s, at entry %llu; trying again",
                                rq_err_text(status.error), next);
        else if (s->named.stopped || s->named.damaged_count > 0)
                (void) snprintf(text, size, "a named database is stopped or damaged, see the log; the others are at "
                                            "entry %llu", index);
        else if (s->misfit[0] != '\0')
                (void) snprintf(text, size, "serving nothing, at entry %llu: %.140s", index, s->misfit);
        else if (s->consensus == NULL)
                (void) snprintf(text, size, "waiting for rq-consensus, at entry %llu", index);
        else if (s->commit_index == 0)
                (void) snprintf(text, size, "waiting to learn what is committed, at entry %llu", index);
        else if (index + 1000 < commit)
                (void) snprintf(text, size, "catching up, at entry %llu of %llu", index, commit);
        else
                (void) snprintf(text, size, "applying, at entry %llu", index);
        return text;
}

static void tell_status(store *s) {
        char text[sizeof s->status];
        (void) store_condition(s, text, sizeof text);
        if (strcmp(text, s->status) == 0)
                return;
        memcpy(s->status, text, sizeof text);
        rq_service_ready(s->service, "%s", text);
}

/* --- the stream of committed records ------------------------------------------------ */

/* 0 is no entry. */
static bool is_before(uint64_t index, uint64_t other) { return index != 0 && (other == 0 || index < other); }

/* Tells consensus at which entry the store is stuck. APPLIED doesn't say it, since there may be no
 * APPLIED for long. */
static void tell_stuck(store *s) {
        apply_status status;
        apply_thread_status(s->db.writer, &status);
        if (s->consensus == NULL || s->reopening || s->stream.phase == STREAM_NONE)
                return;
        if (is_before(s->named.large_index, status.large_index))
                status.large_index = s->named.large_index;
        if (is_before(s->named.stuck_index, status.stuck_index)) {
                status.stuck_index = s->named.stuck_index;
                status.held = s->named.held;
        }
        if (status.stuck_index != 0 && router_is_active(s->router) && !store_has_all_before(s, status.stuck_index))
                status.stuck_index = 0;
        if (status.large_index != s->told_large_index && status.large_index != 0)
                send_stuck(s->consensus, status.large_index, RQ__STUCK__WHY__LACKS_ROOM);
        s->told_large_index = status.large_index;
        if (status.stuck_index != s->told_stuck_index && status.stuck_index != 0)
                send_stuck(s->consensus, status.stuck_index,
                           status.held ? RQ__STUCK__WHY__HELD : RQ__STUCK__WHY__ENDS_STORE);
        s->told_stuck_index = status.stuck_index;
}

/* Where FETCH begins. Consensus answers for all entries up to there whose results it doesn't know. So without the
 * router, everything that was taken must be applied first; false: it isn't yet. The router ignores what it has. */
static bool fetch_position(store *s, store_state *ret_from) {
        *ret_from = s->db.state;
        if (router_is_active(s->router)) {
                router_position at;
                router_position_get(s->router, &at);
                ret_from->index = at.all.applied_index;
                ret_from->term = at.applied_term;
                return true;
        }
        apply_status status;
        apply_thread_status(s->db.writer, &status);
        if (status.queued_records > 0 && status.condition == APPLY_STUCK)
                apply_thread_drop(s->db.writer);
        if (status.queued_records > 0 || applier_lo(s->db.applier) != s->db.state.index)
                return false;
        router_passed(s->router, s->db.state.index, s->db.state.term);
        return true;
}

/* Of any database, since they share the log. */
static uint64_t forgotten_us(const store *s) {
        return s->db.forgotten_us > s->named_history.forgotten_us ? s->db.forgotten_us : s->named_history.forgotten_us;
}

static void tell_applied_soon(store *s, bool went_on);

static void fetch_if_wanted(store *s) {
        store_state from;
        if (!s->fetch_wanted || s->consensus == NULL || s->stopping || s->reopening || !fetch_position(s, &from))
                return;
        s->fetch_wanted = false;
        s->db.forgotten_us = applier_forgotten_us(s->db.applier);
        s->told_checkpoint_index = router_floor_index(s->router);
        s->told_disk_full = false; /* FETCH doesn't tell it */
        send_fetch(s->consensus, &from, s->told_checkpoint_index, s->db.wanted_index, s->out, &s->profile,
                   forgotten_us(s));
        if (s->is_moved) /* consensus responds with MISFIT if the database doesn't belong to its log */
                reads_alone_soon(s->reads);
        s->is_moved = false;
        s->db.marks = s->db.marks_made; /* all marks are told again, since consensus may be another process */
        commit_stream_asked(&s->stream, from.index, from.term);
        if (router_is_active(s->router)) {
                store_tell_full_databases(s, true);
                store_progressed(s);
        } else if (s->db.marks.count > 0) {
                tell_applied_soon(s, true);
        }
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
        if (store_rejects_records(s, records)) {
                if (s->reopening) /* no FETCH was sent */
                        refetch_soon(s);
                return RQ_EAGAIN;
        }
        const rq_err r = router_take(s->router, records, &batch->disk_uuid);
        if (r == RQ_EAGAIN)
                refetch_soon(s);
        else if (r < 0 && r != RQ_ECORRUPT)
                rq_service_fail(s->service, RQ_EXIT_FAILURE);
        store_progressed(s);
        return r;
}

static rq_err submit(store *s, const committed_batch *batch, rq_bytes records, uint64_t last_term,
                     uint64_t newest_clock_us) {
        apply_status status;
        apply_thread_status(s->db.writer, &status);
        if (status.queued_bytes > 0 && status.queued_bytes + records.size > 2 * STREAM_WINDOW_BYTES)
                return RQ_EPROTO; /* more than twice the window has come without our APPLIED */
        const rq_err r = apply_thread_submit(s->db.writer, records, batch->count, newest_clock_us, &batch->disk_uuid);
        if (r >= 0)
                router_passed(s->router, batch->first_index + batch->count - 1, last_term);
        return r;
}

rq_err store_committed(store *s, const committed_batch *batch, uint64_t commit_index, rq_bytes records) {
        if (s->stopping || s->replacing || (s->reopening && !router_is_active(s->router)))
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
                r = router_wants(s->router, records) ? route(s, batch, records)
                                                     : submit(s, batch, records, last_term, newest_clock_us);
                if (r < 0)
                        return r == RQ_EAGAIN ? RQ_OK : r;
                commit_stream_taken(&s->stream, batch->first_index + batch->count - 1, last_term);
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
        reads_commit_known(s->reads, commit_index);
        reads_routed(s->reads);
        return RQ_OK;
}

void store_misfit(store *s, rq_bytes reason) {
        if (s->stopping || s->reopening || s->out) /* another FETCH will follow; or nothing is served already */
                return;
        if (s->db.wanted_index > 0)
                (void) snprintf(s->misfit, sizeof s->misfit,
                                "this node waits for the database of another node, in the place of its own");
        else
                (void) snprintf(s->misfit, sizeof s->misfit, "this node's database does not belong to its log: %.*s",
                                reason.size > 100 ? 100 : (int) reason.size, (const char *) reason.data);
        reads_refuse(s->reads, s->misfit);
        store_tell_access(s, NULL);
}

void store_consensus_up(store *s, ipc_link *link) {
        if (s->consensus != NULL) { /* consensus is a new process, or it has lost the link before we did */
                snapshots_link_down(s->snapshots, s->consensus);
                ipc_link_close(s->consensus);
        }
        s->consensus = link;
        horizon_consensus_up(s->horizon);
        commit_stream_reset(&s->stream);
        s->fetch_wanted = true;
        fetch_if_wanted(s);
}

void store_consensus_down(store *s, ipc_link *link) {
        if (s->consensus != link)
                return;
        s->consensus = NULL;
        commit_stream_reset(&s->stream);
        snapshots_link_down(s->snapshots, link);
        rq_timer_cancel(&s->refetch);
}

static uint64_t lower(uint64_t a, uint64_t b) { return a < b ? a : b; }

static bool lacks_space(const store *s, const apply_status *status) {
        return (status->condition == APPLY_RETRYING && status->error == RQ_ENOSPC) || s->named.disk_full;
}

/* Takes stock of all databases. After another FETCH, the router may be ahead of the stream. */
static void survey(store *s, router_position *ret_at, uint64_t *ret_taken_index) {
        registry_summary *all = &ret_at->all;
        apply_status status;
        router_position_get(s->router, ret_at);
        s->named = *all;
        apply_thread_status(s->db.writer, &status);
        s->disk_full = lacks_space(s, &status);
        reads_disk_full(s->reads, s->disk_full);
        all->applied_index = lower(all->applied_index, s->stream.index);
        all->ranges_index = lower(all->ranges_index, s->stream.index);
        ret_at->floor_index = lower(ret_at->floor_index, all->applied_index);
        const uint64_t counted = all->queued_bytes - lower(all->longest_queue_bytes, ROUTER_LONGEST_QUEUE_BYTES);
        *ret_taken_index = counted <= ROUTER_QUEUED_BYTES_MAX ? s->stream.index : all->applied_index;
}

static void tell_applied(void *arg) {
        store *s = arg;
        router_position at;
        applied_report report = {
                .state = &s->db.state, .checkpoint_index = router_floor_index(s->router), .shortage = &s->shortage,
                .forgotten_us = forgotten_us(s), .profile = &s->profile,
        };
        s->tell_pending = false;
        s->told_checkpoint_index = report.checkpoint_index;
        if (router_is_active(s->router)) {
                survey(s, &at, &report.taken_index);
                report.routed = &at.all;
                report.checkpoint_index = at.floor_index;
                store_tell_full_databases(s, false);
                tell_stuck(s);
        }
        s->told_disk_full = report.disk_full = s->disk_full;
        /* Before FETCH, consensus couldn't use it. */
        if (s->consensus != NULL && s->stream.phase != STREAM_NONE)
                send_applied(s->consensus, &report, &s->db.marks);
        s->shortage = (load_shortage) {0};
        if (s->consensus != NULL && s->db.marks.count > 0)
                tell_applied_soon(s, true);
}

/* Sends APPLIED after a short while. Nobody waits for it unless the stream's window is full, and
 * sending it for each batch would wake consensus once more each time. */
static void tell_applied_soon(store *s, bool went_on) {
        if (s->tell_pending || (!went_on && router_floor_index(s->router) == s->told_checkpoint_index &&
                                s->disk_full == s->told_disk_full))
                return;
        s->tell_pending = true;
        rq_timer_set(&s->tell, TELL_APPLIED_US);
}

/* --- gateways ----------------------------------------------------------------------------- */

void store_gateway_up(store *s, ipc_link *link) {
        gateway *gw;
        if (gateways_add(&s->gateways, link, &gw) < 0) {
                ipc_link_close(link);
                return;
        }
        apply_thread_gateway(s->db.writer, &gw->incarnation, true);
        registry_gateway(s->registry, &gw->incarnation, true);
        store_tell_access(s, link);
        results_gateway_up(s->results, gw);
}

void store_gateway_down(store *s, ipc_link *link) {
        gateway *gw = gateways_of_link(link);
        request *req;
        if (gw == NULL)
                return;
        while ((req = request_any(gw)) != NULL) {
                if (req->kind == REQUEST_READ)
                        reads_cancel(s->reads, req);
                else
                        results_cancel(s->results, req);
        }
        rq_uuid incarnation = gw->incarnation;
        gateways_remove(gw);
        if (gateways_find(&s->gateways, &incarnation) != NULL)
                return;
        apply_thread_gateway(s->db.writer, &incarnation, false);
        registry_gateway(s->registry, &incarnation, false);
}

/* --- outcomes that aren't a majority's ------------------------------------------------------ */

/* Another node's database didn't help, so the cause is on this machine. The database isn't thrown
 * away once more. */
static void stay_out(store *s, uint64_t index, const rq_buf *why) {
        char field[48];
        const char *fields[] = { RQ_MSG_DIVERGED, rq_log_field_u64(field, sizeof field, RQ_FIELD_INDEX, index), NULL };
        rq_err r = out_write(rq_service_folder_fd(s->service), rq_buf_bytes(why));
        if (r < 0)
                (void) rq_log_error(r, "Cannot write %s/" OUT_FILE_NAME, rq_service_folder_path(s->service));
        rq_log_write(LOG_ERR, fields,
                     "The database has diverged again, after it was that of another node: %.*s. This node serves "
                     "nothing any more. Look for "
                     "the cause (disk, memory, another build), then stop it, delete %s/" RQ_ASIDE_NAME ", and start it",
                     (int) why->size, (const char *) why->data, rq_service_folder_path(s->service));
        store_serve_nothing(s);
        store_fetch(s); /* so that consensus knows */
}

void store_serve_nothing(store *s) {
        s->out = true;
        (void) snprintf(s->misfit, sizeof s->misfit,
                        "this node's database differs from that of a majority of the nodes again: see its journal");
        reads_refuse(s->reads, s->misfit);
}

/* The database may be wrong. That is noted for the next start, and nothing more is served from it. */
void store_set_aside(store *s, uint64_t index, uint64_t own_hash, uint64_t majority_hash) {
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        uint64_t hash;
        const bool content = outcome_marks_find(&s->db.digests, index, &hash) && hash == own_hash;
        if (s->out) /* that is known, and the database stays as it is */
                return;
        const bool own = content || (outcome_marks_find(&s->db.marks_made, index, &hash) && hash == own_hash);
        if (s->stopping || s->reopening || !own || own_hash == majority_hash) {
                rq_log_warning("The outcome at index %llu that a majority is said to differ from isn't this "
                               "database's: it stays",
                               (unsigned long long) index);
                return;
        }
        rq_err r = rq_buf_printf(
                &text, "%s index %llu (%016llx) differ from those of a majority of the nodes (%016llx)",
                content ? "the rows as of" : "the outcomes of the log's entries up to", (unsigned long long) index,
                (unsigned long long) own_hash, (unsigned long long) majority_hash);
        if (r >= 0 && aside_has_marked(rq_service_folder_fd(s->service))) {
                stay_out(s, index, &text);
                return;
        }
        if (r >= 0) /* the log would lead to the same result again */
                r = wanted_write(rq_service_folder_fd(s->service), index, rq_buf_bytes(&text));
        if (r >= 0)
                r = aside_mark(rq_service_folder_fd(s->service), rq_buf_bytes(&text));
        if (r < 0) {
                (void) rq_log_error_event(r, RQ_MSG_DIVERGED, "The database has diverged, and that can't be noted in "
                                                              "%s: it stays until it can",
                                          rq_service_folder_path(s->service));
                return;
        }
        char field[48];
        const char *fields[] = { RQ_MSG_DIVERGED, rq_log_field_u64(field, sizeof field, RQ_FIELD_INDEX, index), NULL };
        rq_log_write(LOG_ERR, fields,
                     "The database has diverged: %.*s. Starting anew with an empty one, which another node fills; this "
                     "one is "
                     "kept in %s/" RQ_ASIDE_NAME,
                     (int) text.size, (const char *) text.data, rq_service_folder_path(s->service));
        rq_service_fail(s->service, RQ_EXIT_FAILURE);
}

void store_reseed(store *s, uint64_t index, rq_bytes reason) {
        if (s->stopping || s->reopening || router_applied_index(s->router) >= index) /* they came meanwhile */
                return;
        rq_err r = wanted_write(rq_service_folder_fd(s->service), index, reason);
        if (r < 0)
                (void) rq_log_error(r, "Cannot write %s/" WANTED_FILE_NAME, rq_service_folder_path(s->service));
        char field[48];
        const char *fields[] = { RQ_MSG_DIVERGED, rq_log_field_u64(field, sizeof field, RQ_FIELD_INDEX, index), NULL };
        rq_log_write(LOG_ERR, fields,
                     "The database of another node is to take the place of this one, as of index %" PRIu64
                     " or later: %.*s",
                     index, (int) reason.size, (const char *) reason.data);
        s->db.wanted_index = index;
        store_fetch(s);
}

/* --- news of the writer's thread ---------------------------------------------------------- */

static void stop_if_done(store *s) {
        if (s->stopping && s->finished && reads_count(s->reads) == 0 && registry_has_finished(s->registry))
                rq_task_post(&s->stopped);
}

void store_progressed(store *s) {
        tell_applied_soon(s, true);
        stop_if_done(s);
}

static void on_applied(void *arg) {
        store *s = arg;
        apply_status status;
        bool went_on = false;
        apply_thread_status(s->db.writer, &status);
        const bool has_ended = status.condition == APPLY_ENDED; /* so the following output is its last */
        for (apply_output *out = apply_thread_take(s->db.writer), *next; out != NULL; out = next) {
                next = out->next;
                out->next = NULL;
                if (out->replaced) /* before any answer, so that no read that follows it sees the old database */
                        store_reopen(s);
                results_deliver(s->results, out);
                s->db.state = out->state;
                if (out->forks)
                        registry_fork_from(s->registry, &s->db, out);
                for (size_t i = 0; i < out->marks.count; i++) {
                        outcome_marks_add(&s->db.marks, out->marks.v[i]);
                        outcome_marks_add(&s->db.marks_made, out->marks.v[i]);
                }
                if (out->shortage.group != 0)
                        s->shortage = out->shortage;
                went_on = true;
                apply_thread_recycle(s->db.writer, out);
        }
        for (digest_result digest; apply_thread_digest(s->db.writer, &digest);)
                store_digested(s, &digest);
        s->db.forgotten_us = applier_forgotten_us(s->db.applier);
        apply_thread_status(s->db.writer, &status);
        s->disk_full = lacks_space(s, &status);
        tell_applied_soon(s, went_on);
        reads_applied(s->reads, s->db.state.index);
        reads_disk_full(s->reads, s->disk_full);
        router_progress(s->router);
        reads_routed(s->reads);
        fetch_if_wanted(s);
        tell_stuck(s);
        snapshots_applied(s->snapshots);
        change_links_applied(s->change_links);

        apply_thread_status(s->db.writer, &status);
        if (status.condition == APPLY_SWAPPED)
                store_reopen(s);
        if (status.condition != APPLY_WORKING)
                tell_status(s);
        if (status.condition == APPLY_STOPPED && files_broken(s->db.files)) {
                rq_log_warning("The database's files must be opened anew: restarting");
                rq_service_fail(s->service, RQ_EXIT_FAILURE);
        }
        s->finished = has_ended || status.condition == APPLY_SWAPPED;
        stop_if_done(s);
}

/* Ends the process because a write has been running for too long. A write that never ends can't be
 * told from one that takes long. But a clock may decide here: all nodes agree on what becomes of
 * the entry, and it stands if one of them has got through (execute/obstacle.h). A statement that
 * works on one value, or in an extension, can't be stopped from outside. A process can. */
static void give_up_writing(const database *d, uint64_t index, uint64_t took_us) {
        char at[48];
        const char *fields[] = { RQ_MSG_ENTRY_OBSTACLE, rq_log_field_u64(at, sizeof at, RQ_FIELD_INDEX, index), NULL };
        rq_log_write(LOG_ERR, fields,
                     "The write at index %" PRIu64 " has been running for %" PRIu64
                     " s (-write-time-limit): this service ends, and asks the other nodes "
                     "what they made of it",
                     index, took_us / 1000000);
        obstacle_give_up(files_notes(d->files), index);
        crash_excuse_others(files_notes(d->files));
        _exit(RQ_EXIT_FAILURE);
}

/* Ends the process if a load or the like makes no progress: nothing else stops a function that never returns. As after
 * a crash, the next run verifies a file only as part of its last entry, which the nodes can leave out. */
static void watch_progress(const store *s, database *d) {
        const applier *a = apply_thread_applier(d->writer);
        const uint64_t stalled_us = pulse_stalled_us(applier_pulse(a), &d->running.progress, rq_clock_mono_us());
        if (s->config.write_us == 0 || stalled_us < s->config.write_us || s->stopping ||
            d->state.feature_level < SQL_RULES_0_2)
                return;
        const uint64_t index = applier_may_take_long(a) ? applier_running_index(a) : 0;
        obstacle_blame(files_notes(d->files), index != 0 ? OBSTACLE_WRITER : OBSTACLE_OTHER);
        if (index != 0)
                give_up_writing(d, index, stalled_us);
        rq_log_event(LOG_ERR, RQ_MSG_ENTRY_OBSTACLE,
                     "The verification of a loaded file has made no progress for %" PRIu64
                     " s (-write-time-limit), so this service restarts. Check the extension functions that the "
                     "file's schema calls", stalled_us / 1000000);
        crash_excuse_others(files_notes(d->files));
        _exit(RQ_EXIT_FAILURE);
}

static void watch_writer(const store *s, database *d) {
        const uint64_t now_us = rq_clock_mono_us(), index = applier_running_index(d->applier);
        if (index == 0 || index != d->running.index) {
                d->running.index = index;
                d->running.since_us = now_us;
                d->running.tell_us = RUNNING_LONG_US;
                return;
        }
        const uint64_t took_us = now_us - d->running.since_us;
        /* Members of an older version can't agree on that. */
        if (s->config.write_us != 0 && took_us >= s->config.write_us &&
            (d->state.feature_level >= SQL_RULES_0_2 || s->members_level >= SQL_RULES_0_2) && !s->stopping &&
            !applier_may_take_long(d->applier))
                give_up_writing(d, index, took_us);
        if (took_us < d->running.tell_us)
                return;
        d->running.tell_us = 2 * took_us;
        char duration[48], at[48], id[48];
        const char *fields[] = {
                RQ_MSG_SLOW_STATEMENT, rq_log_field_u64(duration, sizeof duration, RQ_FIELD_DURATION, took_us / 1000),
                rq_log_field_u64(id, sizeof id, RQ_FIELD_DATABASE_ID, d->options.number),
                rq_log_field_u64(at, sizeof at, RQ_FIELD_INDEX, index), NULL,
        };
        if (applier_may_take_long(d->applier))
                rq_log_write(LOG_WARNING, fields,
                             "The load or VACUUM at index %" PRIu64 " has been running for %" PRIu64
                             " s, and other writes to its database wait for it",
                             index, took_us / 1000000);
        else
                rq_log_write(LOG_WARNING, fields,
                             "The write at index %" PRIu64 " has been running for %" PRIu64
                             " s, and other writes to its database wait for it, at most until -write-time-limit",
                             index, took_us / 1000000);
}

static void watch(void *arg, database *d) {
        watch_writer(arg, d);
        watch_progress(arg, d);
}

/* A database that was set aside may be the only copy, until this one has all that its cluster has committed. */
static void forget_aside(const store *s) {
        if (s->consensus != NULL && s->commit_index > 0 && router_applied_index(s->router) >= s->commit_index &&
            s->db.wanted_index == 0 && s->misfit[0] == '\0')
                aside_forget(rq_service_folder_fd(s->service), rq_service_folder_path(s->service), forgotten_us(s),
                             s->db.state.history ? s->config.files.history_us : 0);
}

static void on_tick(void *arg) {
        store *s = arg;
        if (s->db.writer != NULL) {
                watch(s, &s->db);
                registry_visit(s->registry, watch, s);
                router_tick(s->router);
                if (!s->stopping && named_history_tick(&s->named_history, s->router, &s->db, &s->config))
                        tell_applied_soon(s, true);
                horizon_tick(s->horizon);
        }
        store_tell_access(s, NULL);
        results_tick(s->results);
        reads_tick(s->reads);
        database_tend(&s->db);
        forget_aside(s);
        tell_status(s);
        if (s->stopping && rq_clock_mono_us() >= s->stop_by_us)
                reads_interrupt(s->reads);
        stop_if_done(s);
        rq_timer_set(&s->tick, s->stopping ? TICK_US / 20 : TICK_US);
}

static void on_stopped(void *arg) {
        store *s = arg;
        rq_service_stopped(s->service);
}

/* --- life ------------------------------------------------------------------------------------ */

static rq_err open_extensions(store *s) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        const char *paths = rq_config_string(rq_service_config(s->service), "extensions-path");
        uint32_t crc32c;
        const char *name;
        rq_err r = extensions_open(paths, &s->extensions, &problem);
        if (r < 0)
                return rq_log_error(r, "%.*s", (int) problem.size, (const char *) problem.data);
        for (size_t i = 0; (name = extensions_at(s->extensions, i, &crc32c)) != NULL; i++)
                rq_log_info("Extension %s, CRC-32C %08x", name, (unsigned) crc32c);
        s->config.files.extensions = s->extensions;
        return RQ_OK;
}

rq_err store_open_database(store *s) {
        const rq_config *config = rq_service_config(s->service);
        const rq_err r = database_open(&s->db);
        if (r < 0)
                return r;
        crash_watch(files_notes(s->db.files));
        return database_check_extensions(&s->db, rq_config_is_set(config, "extensions-path") &&
                                                         rq_config_string(config, "extensions-path")[0] == '\0');
}

static database_options options_of_database(store *s) {
        transaction_limits limits = s->config.transactions;
        limits.budget = &s->transaction_budget;
        const int folder_fd = rq_service_folder_fd(s->service);
        return (database_options) {
                .folder_fd = folder_fd,
                .folder_path = rq_service_folder_path(s->service),
                .run_dir_fd = rq_service_run_dir_fd(s->service),
                .branch_count = &s->branch_count,
                .files = s->config.files,
                .applier = { .spill_dir_fd = folder_fd,
                             .figures = s->figures,
                             .skip_index = s->config.skip_index,
                             .temporaries = s->temporaries,
                             .cuts = s->cuts,
                             .changes_bytes_max = s->config.changes_bytes_max,
                             .history_changes_bytes_max = s->config.history_changes_bytes_max,
                             .history_share = &s->named_history.budget.share,
                             .new_keeps_history = true },
                .transactions = limits,
                .applied = &s->applied,
        };
}

static rq_err start_parts(store *s) {
        rq_loop *loop = rq_service_loop(s->service);
        const ipc_identity self = { .role = IPC_STORE, .incarnation = *rq_service_incarnation(s->service) };
        const ipc_handlers handlers = dispatch_handlers(s);

        rq_err r = rq_wake_init(&s->applied, loop, on_applied, s);
        if (r >= 0)
                r = rq_timer_init(&s->tick, loop, on_tick, s);
        if (r >= 0)
                r = rq_timer_init(&s->refetch, loop, on_refetch, s);
        if (r >= 0)
                r = rq_timer_init(&s->tell, loop, tell_applied, s);
        if (r >= 0)
                r = store_reopen_init(s);
        if (r >= 0)
                r = snapshots_new(s, &s->snapshots);
        if (r >= 0)
                r = rq_task_init(&s->stopped, loop, on_stopped, s);
        if (r >= 0)
                r = results_new(&s->gateways, &s->results);
        if (r >= 0)
                r = database_start(&s->db);
        if (r >= 0)
                r = store_databases_new(s);
        if (r >= 0)
                r = reads_new(loop, &s->db, s->router, s->config.readers_max, &s->reads);
        if (r >= 0)
                r = horizon_new(s, &s->horizon);
        if (r >= 0)
                r = change_links_new(s, &s->change_links);
        if (r < 0)
                return rq_log_error(r, "Cannot start");
        r = store_open_databases(s);
        if (r < 0)
                return r;
        r = ipc_listen(loop, rq_service_run_dir_fd(s->service), IPC_SOCKET_STORE, &self, &handlers, &s->listener);
        return r < 0 ? rq_log_error(r, "Cannot listen on %s", IPC_SOCKET_STORE) : RQ_OK;
}

static void store_free(void *state) {
        store *s = state;
        if (s == NULL)
                return;
        /* The links go first: their end takes the requests out of everything else. */
        s->listener = ipc_listener_free(s->listener);
        s->snapshots = snapshots_free(s->snapshots);
        s->horizon = horizon_free(s->horizon);
        s->reads = reads_free(s->reads);
        s->results = results_free(s->results);
        gateways_done(&s->gateways);
        s->change_links = change_links_free(s->change_links);
        s->router = router_free(s->router);
        rq_buf_done(&s->told_full);
        history_budget_done(&s->named_history.budget);
        database_stop(&s->db);
        rq_task_done(&s->stopped);
        rq_timer_done(&s->tick);
        rq_timer_done(&s->refetch);
        rq_timer_done(&s->tell);
        rq_timer_done(&s->reopen);
        crash_watch(NULL);
        if (s->applied.event != NULL)
                rq_wake_done(&s->applied);
        s->figures = statement_figures_free(s->figures);
        s->temporaries = temporaries_free(s->temporaries);
        database_close(&s->db);
        s->cuts = cuts_free(s->cuts);
        s->extensions = extensions_free(s->extensions);
        free(s);
}

static rq_err store_start(rq_service *service, void **ret_state) {
        /* 'localtime' and strftime mean UTC on every node (hazard 36). */
        (void) setenv("TZ", "UTC", 1);
        tzset();
        files_prepare_process();
        crash_thread_begin(OBSTACLE_OTHER);

        store *s = calloc(1, sizeof *s);
        if (s == NULL)
                return RQ_ENOMEM;
        s->service = service;
        gateways_init(&s->gateways);
        store_config_read(rq_service_config(service), rq_service_folder_fd(service), &s->config);
        sqlite_memory_reads_max(s->config.read_memory_bytes, s->config.read_memory_bytes / 2);
        s->temporaries = temporaries_new();
        s->cuts = cuts_new();
        rq_err r = s->temporaries != NULL && s->cuts != NULL ? RQ_OK : RQ_ENOMEM;
        if (r >= 0)
                r = statement_figures_new(s->config.slow_us, s->config.slow_values, &s->figures);
        if (r >= 0)
                r = open_extensions(s);
        s->db.options = options_of_database(s);
        incoming_discard(rq_service_folder_fd(service));
        if (r >= 0)
                r = store_finish_install(s);
        if (r >= 0)
                r = database_quarantine_if_marked(&s->db);
        if (r >= 0)
                r = store_open_database(s);
        if (r >= 0)
                r = execution_profile_of(RQ_SQLITE_PATCH_SET, s->extensions, files_foreign_keys(s->db.files),
                                         &s->profile);
        if (r >= 0)
                r = start_parts(s);
        if (r < 0) {
                store_free(s);
                return r;
        }
        if (out_is_there(rq_service_folder_fd(service)))
                store_serve_nothing(s);
        /* If an empty database replaces one that couldn't be used, it has nothing to serve by
         * itself. */
        const bool is_empty =
                s->db.wanted_index > 0 || (s->db.state.index == 0 && aside_is_there(rq_service_folder_fd(service)));
        s->is_moved = !is_empty && place_has_changed(rq_service_folder_fd(service), rq_service_folder_path(service));
        if (is_empty || s->is_moved)
                reads_never_alone(s->reads);
        if (s->is_moved)
                rq_log_notice("%s was copied or moved here, so reads wait until rq-consensus has checked it. To read "
                              "it without that check, delete its file " PLACE_FILE_NAME " and restart",
                              rq_service_folder_path(service));
        rq_timer_set(&s->tick, TICK_US);
        tell_status(s);
        *ret_state = s;
        return RQ_OK;
}

static void store_shutdown(void *state) {
        store *s = state;
        s->stopping = true;
        s->stop_by_us = rq_clock_mono_us() + STOP_READS_US;
        rq_service_extend(s->service, STOP_EXTEND_US);
        reads_stop(s->reads);
        apply_thread_forgive(s->db.writer);
        s->finished = s->reopening; /* the writer's thread has ended */
        apply_thread_finish(s->db.writer, STOP_APPLY_US);
        registry_finish(s->registry, STOP_APPLY_US);
        rq_timer_set(&s->tick, TICK_US / 20);
        tell_status(s);
        stop_if_done(s);
}

/* --check-config: whether the extensions are there and can be loaded. */
static rq_err store_check(const rq_config *config, char *const *argv, rq_buf *problem) {
        extensions *loaded = NULL;
        (void) argv;
        rq_err r = extensions_open(rq_config_string(config, "extensions-path"), &loaded, problem);
        (void) extensions_free(loaded);
        return r;
}

static rq_err store_next(void *state, const rq_config *config, rq_buf *problem) {
        const store *s = state;
        const bool created_with = s->profile.foreign_keys;
        if (s->db.state.foreign_keys.switched || rq_config_bool(config, "fk") == created_with)
                return store_config_next(config, problem);
        return rq_buf_printf(problem, "the database was created with fk = %s: restore that value, or run rqctl "
                                      "foreign-keys %s", created_with ? "true" : "false",
                             created_with ? "off" : "on") < 0 ? RQ_ENOMEM : RQ_ECONFIG;
}

const rq_service_def store_service = {
        .name = "rq-store",
        .folder = "store",
        .start = store_start,
        .check = store_check,
        .next = store_next,
        .shutdown = store_shutdown,
        .free = store_free,
};
