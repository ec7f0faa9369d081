#include "scrub/scrub.h"

#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "disk/damage.h"
#include "log/log.h"
#include "scrub/scrub_job.h"

enum {
        SECOND_US          = 1000 * 1000,
        PASS_REST_FACTOR   = 19,              /* a pass works for 5% of the time */
        URGENT_REST_FACTOR = 3,
        /* After a check that has changed nothing, so that SQL which fails again and again cannot occupy the scrub. */
        FUTILE_FACTOR      = 10,
        FUTILE_US_MIN      = 10 * SECOND_US,
        FIRST_PASS_US      = 600 * SECOND_US, /* after the start, if there never was a pass */
        LATER_PASS_US      = 60 * SECOND_US,
        OPENING_US_MAX     = 60 * SECOND_US,
        GAP_US_MIN         = 10 * 1000,       /* between two databases */
        GAP_US_MAX         = SECOND_US,
        URGENT_MAX         = 256,             /* others are found again by a later tick */
};

struct scrub {
        router *router;
        registry *registry;
        int store_fd;
        uint64_t interval_us;
        rq_timer timer;
        rq_wake wake;
        bool is_stopped;

        scrub_progress pass;
        uint64_t pass_at_us, urgent_at_us; /* monotonic; no job of that kind begins earlier */

        uint64_t urgent[URGENT_MAX];       /* databases that are suspected or lack checksums, the oldest first */
        size_t urgent_count;

        struct {
                database_use use;          /* its slot is NULL between two databases */
                uint64_t number, since_us;
                bool is_urgent, was_suspected;
                scrub_job *job;            /* NULL while the database opens */
        } current;
};

static const char *name_of(const scrub *s, uint64_t number) {
        const catalog_entry *entry = registry_entry(s->registry, number);
        return entry != NULL ? entry->name : "";
}

static bool is_urgent(database *d) {
        const damage_kind damage = damage_get(files_damage(d->files), NULL);
        return damage == DAMAGE_SUSPECTED || (damage < DAMAGE_PAGE && files_lack_sums(d->files));
}

/* --- one database ----------------------------------------------------------------------------- */

/* A closed database stays open for a while after its scrub, so few may be opened in that time. A pass still takes only
 * a quarter of the interval for its gaps. */
static uint64_t gap_us(const scrub *s) {
        const uint64_t share_us = s->interval_us / 4 / (router_catalog(s->router)->count + 1);
        if (share_us > GAP_US_MAX || registry_is_crowded(s->registry))
                return GAP_US_MAX;
        return share_us > GAP_US_MIN ? share_us : GAP_US_MIN;
}

static void note_urgent_result(scrub *s, const scrub_job_result *result) {
        const uint64_t now_us = rq_clock_mono_us(), pause_us = (now_us - s->current.since_us) * FUTILE_FACTOR;
        if (result->error == RQ_ECORRUPT || (result->error >= 0 && !s->current.was_suspected))
                s->urgent_at_us = now_us + result->rest_us;
        else
                s->urgent_at_us = now_us + (pause_us > FUTILE_US_MIN ? pause_us : FUTILE_US_MIN);
}

/* Waits for the job, if there is one. skipped: why there is none. */
static void leave(scrub *s, rq_err skipped) {
        scrub_job_result result = { .error = skipped, .progress = s->pass };
        if (s->current.job != NULL)
                result = scrub_job_end(RQ_TAKE(s->current.job, NULL));
        else if (skipped != RQ_ECANCELED)
                result.progress = scrub_progress_after_database(s->pass, scrub_has_skipped(skipped));
        registry_release(&s->current.use);
        if (scrub_has_skipped(result.error))
                rq_log_warning("Cannot scrub the database \"%s\": %s. The next pass tries again",
                               name_of(s, s->current.number), rq_err_text(result.error));
        if (s->current.is_urgent) {
                note_urgent_result(s, &result);
        } else {
                s->pass = result.progress;
                s->pass_at_us = rq_clock_mono_us() + result.rest_us + gap_us(s);
        }
        rq_timer_set(&s->timer, 0);
}

static void start_job(scrub *s) {
        database *d = registry_enter(&s->current.use);
        if (d == NULL)
                return;
        const damage_kind damage = damage_get(files_damage(d->files), NULL);
        s->current.was_suspected = damage == DAMAGE_SUSPECTED;
        const scrub_job_options options = {
                .files = d->files, .wake = &s->wake,
                .progress = s->current.is_urgent ? (scrub_progress) { .page = 1 } : s->pass,
                .store_fd = s->current.is_urgent ? -1 : s->store_fd,
                .rest_factor = s->current.is_urgent || is_urgent(d) ? URGENT_REST_FACTOR : PASS_REST_FACTOR,
        };
        const rq_err r = damage >= DAMAGE_PAGE ? RQ_ECORRUPT : scrub_job_start(&options, &s->current.job);
        if (r < 0)
                leave(s, r);
}

static void on_use_event(database_use *use, use_event event) {
        scrub *s = RQ_LIST_ENTRY(use, scrub, current.use);
        if (event == USE_FAILED)
                leave(s, RQ_ECANCELED);
        else if (s->current.job == NULL)
                start_job(s);
        else if (event == USE_EVICT || registry_must_leave(use))
                scrub_job_stop(s->current.job);
}

static void on_job_done(void *arg) {
        scrub *s = arg;
        if (s->current.job != NULL && scrub_job_is_done(s->current.job))
                leave(s, RQ_OK);
}

static void begin(scrub *s, uint64_t number, bool urgent) {
        s->current.use = (database_use) { .on_event = on_use_event };
        s->current.number = number;
        s->current.is_urgent = urgent;
        s->current.was_suspected = false;
        s->current.since_us = rq_clock_mono_us();
        const rq_err r = registry_use(s->registry, number, &s->current.use);
        if (r < 0)
                leave(s, r == RQ_ENOMEM ? r : RQ_ECORRUPT); /* it is gone, or known to be damaged */
        else
                start_job(s);
}

/* --- which is next ---------------------------------------------------------------------------- */

static void note_if_urgent(void *arg, database *d) {
        scrub *s = arg;
        const uint64_t number = d->options.number;
        if (s->urgent_count == URGENT_MAX || !is_urgent(d) ||
            (s->current.use.slot != NULL && s->current.number == number))
                return;
        for (size_t i = 0; i < s->urgent_count; i++)
                if (s->urgent[i] == number)
                        return;
        s->urgent[s->urgent_count++] = number;
}

static bool has_urgent_work(const scrub *s) { return s->urgent_count > 0 && rq_clock_mono_us() >= s->urgent_at_us; }

static uint64_t take_urgent(scrub *s) {
        const uint64_t number = s->urgent[0];
        memmove(s->urgent, s->urgent + 1, --s->urgent_count * sizeof s->urgent[0]);
        return number;
}

/* The lowest number from `from` on that has files worth keeping; UINT64_MAX: none. */
static uint64_t next_database(const scrub *s, uint64_t from) {
        const database_catalog *c = router_catalog(s->router);
        if (from == DEFAULT_DATABASE)
                return from;
        for (size_t i = 0; i < c->count; i++)
                if (c->entries[i].number >= from &&
                    (c->entries[i].state == DATABASE_LIVE || c->entries[i].state == DATABASE_DROPPED))
                        return c->entries[i].number;
        return UINT64_MAX;
}

/* A pass that began in the future shows that the clock was set back. */
static bool is_pass_due(const scrub *s) {
        const uint64_t now_us = rq_clock_wall_us();
        return now_us >= s->pass.began_us + s->interval_us || now_us + s->interval_us < s->pass.began_us;
}

static void continue_pass(scrub *s) {
        if (!s->pass.is_running)
                s->pass = (scrub_progress) { .began_us = rq_clock_wall_us(), .completed_us = s->pass.completed_us,
                                             .completed_skipped_count = s->pass.completed_skipped_count,
                                             .page = 1, .is_running = true };
        const uint64_t number = next_database(s, s->pass.database);
        if (number == UINT64_MAX) {
                s->pass.is_running = false;
                s->pass.completed_us = rq_clock_wall_us();
                s->pass.completed_skipped_count = s->pass.skipped_count;
                (void) scrub_file_write(s->store_fd, &s->pass);
                rq_log_info("The scrub has finished a pass over %" PRIu64 " pages", s->pass.pages);
                return;
        }
        if (number != s->pass.database)
                s->pass.page = 1;
        s->pass.database = number;
        begin(s, number, false);
}

static void advance(void *arg) {
        scrub *s = arg;
        const uint64_t now_us = rq_clock_mono_us();
        if (s->is_stopped || s->current.use.slot != NULL)
                return;
        if (has_urgent_work(s))
                begin(s, take_urgent(s), true);
        else if (s->interval_us == 0 || (!s->pass.is_running && !is_pass_due(s)))
                return;
        else if (now_us < s->pass_at_us)
                rq_timer_set(&s->timer, s->pass_at_us - now_us);
        else
                continue_pass(s);
}

void scrub_tick(scrub *s) {
        registry_visit(s->registry, note_if_urgent, s);
        if (s->current.use.slot == NULL) {
                advance(s);
        } else if (s->current.job == NULL) {
                if (rq_clock_mono_us() - s->current.since_us > OPENING_US_MAX)
                        leave(s, RQ_ETIMEOUT);
        } else if (registry_entry(s->registry, s->current.number) == NULL || registry_must_leave(&s->current.use)) {
                scrub_job_stop(s->current.job); /* it was purged, or replaced */
        } else if (!s->current.is_urgent && has_urgent_work(s)) {
                scrub_job_yield(s->current.job);
        }
}

/* --- life ------------------------------------------------------------------------------------- */

rq_err scrub_new(rq_loop *loop, router *databases, int store_fd, uint64_t interval_us, scrub **ret_scrub) {
        scrub *s = malloc(sizeof *s);
        if (s == NULL)
                return RQ_ENOMEM;
        *s = (scrub) { .router = databases, .registry = router_registry(databases), .store_fd = store_fd,
                       .interval_us = interval_us, .wake.fd = -1, .pass = scrub_file_read(store_fd) };
        const uint64_t delay_us = s->pass.began_us == 0 ? FIRST_PASS_US : LATER_PASS_US;
        s->pass_at_us = rq_clock_mono_us() + (delay_us < interval_us ? delay_us : interval_us);
        rq_err r = rq_wake_init(&s->wake, loop, on_job_done, s);
        if (r >= 0)
                r = rq_timer_init(&s->timer, loop, advance, s);
        *ret_scrub = r < 0 ? scrub_free(s) : s;
        return r;
}

void scrub_stop(scrub *s) {
        s->is_stopped = true;
        if (s->current.job != NULL)
                scrub_job_stop(s->current.job);
        else if (s->current.use.slot != NULL)
                leave(s, RQ_ECANCELED);
}

scrub *scrub_free(scrub *s) {
        if (s == NULL)
                return NULL;
        if (s->current.use.slot != NULL)
                leave(s, RQ_ECANCELED);
        rq_timer_done(&s->timer);
        if (s->wake.fd >= 0)
                rq_wake_done(&s->wake);
        free(s);
        return NULL;
}

json_t *scrub_json(const scrub *s) {
        const bool is_at_work = s->current.use.slot != NULL;
        const uint64_t now_us = rq_clock_wall_us(), completed_us = s->pass.completed_us,
                       pages = s->current.job != NULL && !s->current.is_urgent ? scrub_job_pages(s->current.job)
                                                                               : s->pass.pages;
        json_t *o = json_pack("{s:I, s:b, s:s, s:I, s:I}",
                              "interval_seconds", (json_int_t) (s->interval_us / SECOND_US),
                              "running", is_at_work || (s->pass.is_running && s->interval_us != 0),
                              "database", is_at_work ? name_of(s, s->current.number) : "",
                              "database_id", (json_int_t) (is_at_work ? s->current.number : 0),
                              "pages", (json_int_t) pages);
        const time_t completed = (time_t) (completed_us / SECOND_US);
        char text[32];
        struct tm tm;
        if (completed_us == 0 || gmtime_r(&completed, &tm) == NULL || strftime(text, sizeof text, "%FT%TZ", &tm) == 0)
                return o;
        (void) json_object_set_new(o, "last_completed", json_string(text));
        (void) json_object_set_new(o, "skipped_databases", json_integer(s->pass.completed_skipped_count));
        (void) json_object_set_new(o, "age_seconds",
                                   json_integer(now_us > completed_us ? (json_int_t) (now_us - completed_us) / SECOND_US
                                                                      : 0));
        return o;
}
