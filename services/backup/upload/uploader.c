#include "upload/uploader.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/duration.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "objects/object_store.h"
#include "upload/uploader_state.h"

enum {
        WINDOW_BYTES     = 2 * 1024 * 1024, /* of the copy, between rq-store and the object store's client */
        ANSWER_WAIT_US   = 10 * 1000 * 1000,
        COPY_WAIT_US     = 60 * 1000 * 1000,
        DATE_AGAIN_US    = 20 * 1000,
        NODE_AGAIN_US    = 500 * 1000,
        START_WAIT_US    = 15 * 1000 * 1000,
        KEEP_US          = 10 * 1000 * 1000, /* rq-store gives a read up that it may send nothing of for 30 s */
        SETTLED_US       = 60 * 1000 * 1000, /* after which nothing comes of a leader before us any more */
};

static uint64_t now_us(void) { return rq_clock_mono_us(); }

static void set_due(uploader *u) {
        const uint64_t now = now_us();
        rq_timer_set(&u->due, u->schedule.due_us > now ? u->schedule.due_us - now : 0);
}

static rq_err describe(const uploader *u, const char *key, char where[static DESTINATION_BYTES]) {
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        const rq_err r = object_place_text(&u->o.config->target.place, key, &text);
        if (r >= 0)
                (void) snprintf(where, DESTINATION_BYTES, "%.*s", (int) text.size, (const char *) text.data);
        return r;
}

/* --- the end of a run ------------------------------------------------------------------ */

static void answer_waiters(uploader *u, const char *why, const char *where, uint64_t bytes) {
        size_t kept = 0;
        for (size_t i = 0; i < u->waiter_count; i++) {
                if (u->waiters[i].begun)
                        u->waiters[i].done(u->waiters[i].arg, u->waiters[i].waiter, why, where, bytes);
                else
                        u->waiters[kept++] = u->waiters[i];
        }
        u->waiter_count = kept;
}

static void end_run(uploader *u) {
        rq_timer_cancel(&u->again);
        u->step = STEP_IDLE;
        u->forced = false;
        u->omitted[0] = '\0';
        if (u->waiter_count > 0)
                u->schedule.due_us = now_us();
        set_due(u);
}

static void skipped(uploader *u, uint64_t *count) {
        (*count)++;
        node_link_say_made(u->node);
        schedule_done(&u->schedule, now_us());
        end_run(u);
}

static void failed(uploader *u, const char *why) {
        char pause[32];
        (void) snprintf(u->last_error, sizeof u->last_error, "%s", why);
        u->last_error_wall_us = rq_clock_wall_us();
        u->figures.failed++;
        schedule_failed(&u->schedule, now_us());
        const uint64_t pause_ms = (u->schedule.due_us - now_us()) / 1000;
        (void) rq_duration_text((int64_t) pause_ms * 1000000, pause, sizeof pause);
        rq_log_event(LOG_WARNING, RQ_MSG_BACKUP_FAILED, "The backup to %s failed, and will be retried in %s: %s",
                     u->destination, pause, why);
        answer_waiters(u, why, u->destination, 0);
        u->o.on_activity(u->o.arg, "the last backup failed");
        end_run(u);
}

static void succeeded(uploader *u, const transfer_result *result) {
        const uint64_t took_us = now_us() - u->begun_us;
        char duration[48], index[48], took[32], where[DESTINATION_BYTES] = "";
        const char *fields[] = {
                RQ_MSG_BACKUP_MADE, rq_log_field_u64(duration, sizeof duration, RQ_FIELD_DURATION, took_us / 1000),
                rq_log_field_u64(index, sizeof index, RQ_FIELD_INDEX, u->copy_index), NULL,
        };
        (void) rq_duration_text((int64_t) (took_us / 1000) * 1000000, took, sizeof took);
        (void) describe(u, result->name, where);
        rq_log_write(LOG_INFO, fields, "Backed up the database to %s: %" PRIu64 " bytes in %s", where,
                     result->bytes, took);
        u->has_newest = true;
        u->newest_id = result->id;
        u->newest_wall_us = u->begun_wall_us;
        u->o.on_times(u->o.arg, (last_backups) { .made_us = u->newest_wall_us });
        u->looked_us = now_us();
        u->last_wall_us = rq_clock_wall_us();
        u->last_took_us = took_us;
        u->last_error[0] = '\0';
        u->figures.ok++;
        node_link_say_made(u->node);
        u->figures.bytes += result->bytes;
        u->figures.last_bytes = result->bytes;
        schedule_done(&u->schedule, now_us());
        answer_waiters(u, NULL, where, result->bytes);
        u->o.on_uploaded(u->o.arg, result->name, result->digest);
        u->o.on_activity(u->o.arg, "waiting for the next backup");
        end_run(u);
}

/* The worker may be amid it: its end is what ends the run. */
static void stop_worker(uploader *u) {
        rq_timer_cancel(&u->again);
        u->step = STEP_STOPPING;
        transfer_cancel(u->transfer);
}

/* It is another node's task, which goes on from what the object store has. */
static void lost_task(uploader *u) {
        if (u->step == STEP_IDLE || u->step == STEP_STOPPING || u->forced)
                return;
        node_link_give_up(u->node);
        if (u->step == STEP_LOOKING || u->step == STEP_SENDING) {
                stop_worker(u);
                return;
        }
        schedule_done(&u->schedule, now_us());
        end_run(u);
}

/* --- the steps, in their order ------------------------------------------------------------ */

static void begin_job(uploader *u, transfer_job job) {
        (void) snprintf(job.cluster, sizeof job.cluster, "%s", node_link_cluster(u->node));
        transfer_begin(u->transfer, &job);
}

static void look(uploader *u) {
        u->step = STEP_LOOKING;
        rq_timer_cancel(&u->again);
        begin_job(u, (transfer_job) { .kind = TRANSFER_LOOK });
}

static void copy(uploader *u) {
        u->copy_index = u->copy_id = u->copied_bytes = 0;
        u->copy_problem[0] = '\0';
        u->begun_us = now_us();
        u->begun_wall_us = rq_clock_wall_us();
        transfer_prepare(u->transfer);
        u->database_failed = false;
        u->copies_all = node_link_knows_archives(u->node);
        const node_copy what = { .content = u->copies_all ? COPY_BACKUP : COPY_FILE, .vacuum = u->o.config->vacuum,
                                 .skips_failed = u->omitted[0] != '\0', .ahead_bytes = WINDOW_BYTES };
        if (!node_link_copy(u->node, &what)) {
                failed(u, "rq-consensus or rq-store is unavailable");
                return;
        }
        u->step = STEP_COPYING;
        if (u->o.config->vacuum || u->copies_all) /* made or checked before the first byte, which may take long */
                rq_timer_cancel(&u->again);
        else
                rq_timer_set(&u->again, COPY_WAIT_US);
        u->o.on_activity(u->o.arg, "making a backup");
}

/* One database must not prevent the backup of the others. Failures are retried more often than that is repeated. */
static void fail_or_copy_others(uploader *u, const char *why) {
        if (!u->database_failed || u->omitted[0] != '\0' || (!u->forced && now_us() < u->partial_due_us)) {
                failed(u, why);
                return;
        }
        (void) snprintf(u->omitted, sizeof u->omitted, "%s", why);
        copy(u);
}

/* It counts as a failure, so the alarm is raised and retention deletes nothing. */
static void stored_partial(uploader *u, const transfer_result *result) {
        char why[TRANSFER_PROBLEM_BYTES];
        u->partial_due_us = now_us() + u->o.config->interval_us;
        (void) snprintf(why, sizeof why, "%.300s. The incomplete backup was saved as %.250s", u->omitted, result->name);
        failed(u, why);
}

static bool has_all(const uploader *u) { return u->has_newest && u->newest_id == u->changed_index; }

/* An earlier leader's upload may have replaced a newer backup since. */
static bool is_settled(const uploader *u) {
        return u->looked_us >= u->led_since_us + SETTLED_US || now_us() < u->led_since_us + SETTLED_US;
}

static void compared(uploader *u) {
        if (u->forced || (u->changed_index != 0 && !(has_all(u) && is_settled(u)))) {
                look(u);
                return;
        }
        const bool by_id = u->found && has_all(u);
        u->found = u->found && !by_id;
        skipped(u, by_id ? &u->figures.skipped_by_id : &u->figures.skipped);
}

static void looked(uploader *u, const transfer_result *result) {
        const bool first = !u->looked;
        const bool is_ours = result->err == RQ_OK && !result->is_others;
        u->looked = true;
        u->looked_us = now_us();
        u->has_newest = is_ours && result->has_id;
        u->newest_id = result->id;
        u->newest_wall_us = is_ours ? result->modified_wall_us : 0;
        u->o.on_times(u->o.arg, (last_backups) { .made_us = u->newest_wall_us });
        if (result->err < 0 && result->err != RQ_ENOENT) { /* credentials may be for writing alone */
                u->figures.look_failed++;
                if (first)
                        rq_log_notice("Cannot identify the latest backup in %s, so the next one will not be skipped: "
                                      "%s", u->destination, result->problem);
        }
        u->found = first && u->has_newest;
        if (first && !u->forced) { /* to know when the next one is due */
                if (u->newest_wall_us > 0)
                        schedule_last_was(&u->schedule, u->newest_wall_us, rq_clock_wall_us(), now_us());
                else if (!is_ours) /* none, or none that is known */
                        schedule_never_was(&u->schedule, now_us());
                end_run(u);
        } else if (!u->forced && (result->err == RQ_EIO || result->err == RQ_ETIMEOUT)) {
                failed(u, result->problem); /* nobody knows what this one would replace */
        } else if (!u->forced && has_all(u)) {
                skipped(u, &u->figures.skipped_by_id);
        } else {
                copy(u);
        }
}

/* The id is rqlite's: the last change that the copy has. An archive begins only when the status covers its index, but
 * a damaged database may hold applied_index below that. */
static void date(uploader *u) {
        if (!u->copies_all && u->applied_index < u->copy_index) {
                rq_timer_set(&u->again, DATE_AGAIN_US);
                return;
        }
        if (node_link_has_catalog(u->node) && !u->copies_all) {
                node_link_give_up(u->node);
                failed(u, "rq-store has just started or runs an older version, and cannot copy all databases");
                return;
        }
        rq_timer_set(&u->again, KEEP_US);
        /* One behind the copy: then nobody asks which was the one before it. */
        u->copy_id = u->changed_index <= u->copy_index ? u->changed_index : u->copy_index;
        u->step = STEP_SENDING;
        begin_job(u, (transfer_job) { .kind = TRANSFER_UPLOAD, .id = u->copy_id, .index = u->copy_index,
                                      .bytes = node_link_database_bytes(u->node), .forced = u->forced,
                                      .keys = node_link_keys(u->node), .is_partial = u->omitted[0] != '\0' });
}

/* --- events --------------------------------------------------------------------------------- */

static void on_changed(void *arg, uint64_t changed_index, uint64_t applied_index) {
        uploader *u = arg;
        u->changed_index = changed_index;
        u->applied_index = applied_index;
        if (u->step == STEP_COMPARING)
                compared(u);
        else if (u->step == STEP_DATING)
                date(u);
        u->o.on_status(u->o.arg);
}

static void copy_broke_off(uploader *u, const char *why) {
        (void) snprintf(u->copy_problem, sizeof u->copy_problem, "%s", why);
        transfer_feed_end(u->transfer, RQ_EPIPE);
        if (u->step != STEP_SENDING && u->step != STEP_STOPPING)
                fail_or_copy_others(u, why);
}

static void on_copy_failed(void *arg, const char *why, bool is_of_database) {
        uploader *u = arg;
        u->database_failed = is_of_database && u->copies_all;
        copy_broke_off(u, why);
}

static void on_piece(void *arg, uint64_t index, rq_bytes piece, bool last) {
        uploader *u = arg;
        if (transfer_feed(u->transfer, piece) < 0) {
                node_link_give_up(u->node);
                copy_broke_off(u, rq_err_text(RQ_ENOMEM));
                return;
        }
        u->copied_bytes += piece.size;
        if (last)
                transfer_feed_end(u->transfer, RQ_OK);
        if (u->step != STEP_COPYING)
                return;
        u->copy_index = index;
        u->step = STEP_DATING;
        rq_timer_set(&u->again, DATE_AGAIN_US);
        (void) node_link_ask_changed(u->node);
}

static void on_transfer(void *arg) {
        uploader *u = arg;
        transfer_result result;
        const uint64_t taken = transfer_taken(u->transfer);
        if (taken > 0)
                node_link_credit(u->node, taken);
        if (!transfer_ended(u->transfer, &result))
                return;
        if (result.kept[0] != '\0')
                rq_log_warning("%s had a backup of another cluster. It is kept as %s", u->destination, result.kept);
        if (u->step == STEP_STOPPING) {
                schedule_done(&u->schedule, now_us());
                end_run(u);
        } else if (result.kind == TRANSFER_LOOK) {
                looked(u, &result);
        } else if (result.err >= 0 && u->omitted[0] != '\0') {
                stored_partial(u, &result);
        } else if (result.err >= 0) {
                succeeded(u, &result);
        } else {
                node_link_give_up(u->node);
                fail_or_copy_others(u, u->copy_problem[0] != '\0' ? u->copy_problem : result.problem);
        }
}

/* Patience is over, or it is time to ask once more. */
static void on_again(void *arg) {
        uploader *u = arg;
        if (u->step == STEP_DATING) {
                rq_timer_set(&u->again, DATE_AGAIN_US);
                (void) node_link_ask_changed(u->node);
                return;
        }
        if (u->step == STEP_SENDING) { /* a part that takes long to send: nothing else is taken meanwhile */
                rq_timer_set(&u->again, KEEP_US);
                node_link_keep(u->node);
                return;
        }
        node_link_give_up(u->node);
        failed(u, u->step == STEP_COMPARING ? "rq-store is not responding" : "rq-store sent no database copy");
}

/* The node is starting: no backup has failed. A request for one waits as long as a start may take. */
static bool waits_for_node(uploader *u) {
        if (node_link_is_up(u->node) || (u->waiter_count > 0 && now_us() >= u->asked_us + START_WAIT_US))
                return false;
        u->schedule.due_us = now_us() + NODE_AGAIN_US;
        set_due(u);
        return true;
}

static void begin(uploader *u) {
        if (waits_for_node(u))
                return;
        u->forced = u->waiter_count > 0;
        for (size_t i = 0; i < u->waiter_count; i++)
                u->waiters[i].begun = true;
        u->step = STEP_COMPARING;
        rq_timer_set(&u->again, ANSWER_WAIT_US);
        if (!node_link_ask_changed(u->node))
                failed(u, "rq-store is unavailable");
}

static void on_due(void *arg) {
        uploader *u = arg;
        if (u->step != STEP_IDLE)
                return; /* its end sets the timer */
        if (u->waiter_count > 0 || node_link_is_maker(u->node)) {
                begin(u);
                return;
        }
        schedule_done(&u->schedule, now_us());
        set_due(u);
}

static void on_state(void *arg) {
        uploader *u = arg;
        const bool is_maker = node_link_is_maker(u->node);
        u->o.on_times(u->o.arg, node_link_times(u->node));
        if (is_maker == u->led)
                return;
        u->led = is_maker;
        u->led_since_us = now_us();
        u->looked = false;
        if (!is_maker)
                lost_task(u);
        else if (u->step == STEP_IDLE)
                look(u);
}

/* --- from outside ------------------------------------------------------------------------------ */

rq_err uploader_now(uploader *u, uploader_done *done, void *arg, uint64_t waiter) {
        if (u->waiter_count == NOW_WAITERS_MAX)
                return RQ_EFULL;
        u->waiters[u->waiter_count].done = done;
        u->waiters[u->waiter_count].arg = arg;
        u->waiters[u->waiter_count].waiter = waiter;
        u->waiters[u->waiter_count].begun = false;
        if (u->waiter_count++ == 0)
                u->asked_us = now_us();
        if (u->step == STEP_IDLE)
                begin(u);
        return RQ_OK;
}

void uploader_say_times(uploader *u, last_backups times) { node_link_say_times(u->node, times); }

const steady_clock *uploader_clock(const uploader *u) { return node_link_clock(u->node); }

void uploader_ask_status(uploader *u) {
        if (!node_link_ask_changed(u->node))
                u->o.on_status(u->o.arg);
}

/* --- life ---------------------------------------------------------------------------------------- */

void uploader_stop(uploader *u) {
        if (u != NULL && u->transfer != NULL)
                transfer_cancel(u->transfer);
}

uploader *uploader_free(uploader *u) {
        if (u == NULL)
                return NULL;
        for (size_t i = 0; i < u->waiter_count; i++)
                u->waiters[i].done(u->waiters[i].arg, u->waiters[i].waiter, UPLOADER_INTERRUPTED, u->destination, 0);
        (void) transfer_free(u->transfer);
        (void) node_link_free(u->node);
        if (u->wake.event != NULL)
                rq_wake_done(&u->wake);
        if (u->due.event != NULL)
                rq_timer_done(&u->due);
        if (u->again.event != NULL)
                rq_timer_done(&u->again);
        free(u);
        return NULL;
}

rq_err uploader_new(const uploader_options *options, uploader **ret_uploader) {
        uploader *u = calloc(1, sizeof *u);
        if (u == NULL)
                return RQ_ENOMEM;
        u->o = *options;
        u->schedule = schedule_begin(options->config->interval_us, now_us());
        const node_link_events events = {
                .on_state = on_state, .on_changed = on_changed, .on_piece = on_piece,
                .on_copy_failed = on_copy_failed, .arg = u,
        };
        rq_err r = describe(u, options->config->target.key, u->destination);
        if (r >= 0)
                r = rq_wake_init(&u->wake, options->loop, on_transfer, u);
        if (r >= 0)
                r = rq_timer_init(&u->due, options->loop, on_due, u);
        if (r >= 0)
                r = rq_timer_init(&u->again, options->loop, on_again, u);
        if (r >= 0)
                r = transfer_new(options->config, &u->wake, &u->transfer);
        if (r >= 0)
                r = node_link_new(options->loop, options->run_dir_fd, options->config->interval_us, &events, &u->node);
        if (r < 0) {
                (void) uploader_free(u);
                return r;
        }
        set_due(u);
        *ret_uploader = u;
        return RQ_OK;
}
