#include "watchdog.h"

#include <inttypes.h>
#include <unistd.h>

#include "base/clock.h"
#include "execute/crash.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "record.h"

/* After this time, a write that still runs is logged; then after twice that, and so on. */
enum { RUNNING_LONG_US = 30 * 1000 * 1000 };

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
        const catalog_entry *entry = registry_entry(s->registry, d->options.number);
        char duration[48], at[48], id[48], name[sizeof RQ_FIELD_DATABASE + sizeof entry->name];
        const char *fields[] = {
                RQ_MSG_SLOW_STATEMENT, rq_log_field_u64(duration, sizeof duration, RQ_FIELD_DURATION, took_us / 1000),
                rq_log_field_u64(id, sizeof id, RQ_FIELD_DATABASE_ID, d->options.number),
                rq_log_field_text(name, sizeof name, RQ_FIELD_DATABASE, entry != NULL ? entry->name : ""),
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

void watchdog_tick(store *s) { registry_visit(s->registry, watch, s); }
