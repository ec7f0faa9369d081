/* Decides when a read may run: the gate, the router, its database, and the read horizon. */
#include "requests/read_request.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/clock.h"
#include "disk/damage.h"

/* After so long without a word of consensus, level none is served anyway. */
enum { ALONE_US = 3 * 1000 * 1000 };

static const char unusable_text[] = "it cannot be used: see the log of rq-store";

static read_request *of_wait(wait_item *item) { return RQ_LIST_ENTRY(item, read_request, wait); }
static read_request *of_index_node(rq_list *node) { return of_wait(RQ_LIST_ENTRY(node, wait_item, by_index)); }

/* Whether it now waits for a database other than its own. */
static bool is_surveying(const read_request *q) { return q->survey_index != 0 && q->database != DEFAULT_DATABASE; }

static bool checks_readiness(const read_request *q) {
        return q->waits_for == RQ__REQUEST__WAIT__READINESS || is_surveying(q);
}

static bool may_be_lowered(const read_request *q) {
        return q->waits_for == RQ__REQUEST__WAIT__VISIBLE || checks_readiness(q);
}

bool read_is_stalled(const reads *r, uint64_t number) {
        const database *d = registry_running(r->registry, number);
        apply_status status = {0};
        if (d != NULL && damage_get(files_damage(d->files), NULL) != DAMAGE_NONE)
                apply_thread_status(d->writer, &status);
        return status.condition == APPLY_DAMAGED;
}

/* Returns true. */
static bool wait_for(reads *r, read_request *q, read_wait what, uint64_t index, uint64_t deadline_us) {
        wait_applied_add(&r->waits[what], &q->wait, index, deadline_us);
        if (what >= WAIT_DATABASE && may_be_lowered(q) && r->on_wait != NULL)
                r->on_wait(r->on_wait_arg, q->database);
        return true;
}

/* While the disk is full, nobody knows when the gate's index is applied. Level none is served from
 * what is here then, as without a word of consensus. */
static uint64_t gated(const reads *r, const read_request *q, uint64_t index) {
        if (index >= r->gate_index || !q->behind_gate)
                return index;
        return r->disk_full && !q->ordered && r->alone_at_us != UINT64_MAX ? index : r->gate_index;
}

/* For a reason that concerns only the request's database. Returns false. */
static bool refuse_database(reads *r, read_request *q, Rq__RequestFailed__Reason reason, const char *text) {
        if (q->archive != NULL)
                read_continue_archive(r, q, text, reason == RQ__REQUEST_FAILED__REASON__DATABASE_DAMAGED);
        else
                read_refuse(r, q, reason, text);
        return false;
}

static bool refuse_damaged(reads *r, read_request *q, const char *cause) {
        char text[READ_DAMAGE_TEXT_BYTES];
        return refuse_database(r, q, RQ__REQUEST_FAILED__REASON__DATABASE_DAMAGED, read_damage_text(r, q, cause, text));
}

/* --- the survey: whether the other databases have caught up (docs/internals/reads.md#readiness) ------------------- */

/* Visits the databases by rising number. True: it waits for one. */
static bool continue_survey(reads *r, read_request *q, uint64_t deadline_us) {
        if (!is_surveying(q) || !registry_catches_up(r->registry, q->database, gated(r, q, q->index))) {
                q->index = q->survey_index;
                q->database = registry_next_catching_up(r->registry, q->database, gated(r, q, q->index));
        }
        if (q->database != UINT64_MAX)
                return wait_for(r, q, WAIT_SURVEY, 0, deadline_us);
        q->database = DEFAULT_DATABASE;
        q->index = q->survey_index = 0;
        return false;
}

/* The default database has reached the index. After a restart it may be ahead of the router. True: it waits. */
static bool begin_survey(reads *r, read_request *q, uint64_t index, uint64_t deadline_us) {
        if (router_is_active(r->router) && router_catalog(r->router)->index < index)
                return wait_for(r, q, WAIT_ROUTER, index, deadline_us);
        return continue_survey(r, q, deadline_us);
}

/* --- its own database --------------------------------------------------------------------------- */

static void on_use_event(database_use *use, use_event event) {
        read_request *q = RQ_LIST_ENTRY(use, read_request, use);
        reads *r = q->reads;
        if (q->in_pool) {
                if (event == USE_EVICT)
                        read_pool_interrupt_database(r->pool, q->job.database);
                else if (event == USE_FAILED)
                        registry_release(use);
                return;
        }
        if (event == USE_NEWS && (q->wait.in != &r->waits[WAIT_DATABASE] ||
                                  (!registry_is_applied(use, q->wait.index) && registry_blocked_by(use) == RQ_OK &&
                                   !read_is_stalled(r, q->database))))
                return;
        wait_applied_remove(q->wait.in, &q->wait);
        if (event == USE_FAILED)
                (void) refuse_damaged(r, q, unusable_text);
        else
                (void) read_advance(r, q, q->wait.deadline_us);
}

/* False: it was refused. */
static bool begin_use(reads *r, read_request *q) {
        const catalog_entry *entry = q->archive != NULL ? archive_source_entry(q->archive)
                                                        : registry_entry(r->registry, q->database);
        q->use.on_event = on_use_event;
        const rq_err e = entry != NULL && entry->state == DATABASE_LIVE
                                 ? registry_use_entry(r->registry, entry, &q->use)
                                 : RQ_ENOENT;
        if (e == RQ_ENOENT && q->database > router_catalog(r->router)->index) /* the entry that creates it */
                return refuse_database(r, q, RQ__REQUEST_FAILED__REASON__STORE_FAILED,
                                       "this node has not caught up with the database yet");
        if (e == RQ_ENOENT)
                read_refuse(r, q, RQ__REQUEST_FAILED__REASON__NO_DATABASE, "no such database");
        else if (e == RQ_EIO)
                return refuse_damaged(r, q, unusable_text);
        else if (e < 0)
                return refuse_database(r, q, RQ__REQUEST_FAILED__REASON__OVERLOADED, "out of memory");
        return e >= 0;
}

static bool wait_for_database(reads *r, read_request *q, uint64_t index, uint64_t deadline_us) {
        const rq_err blocked_by = registry_blocked_by(&q->use);
        if (r->disk_full && !registry_is_applied(&q->use, index))
                return refuse_database(r, q, RQ__REQUEST_FAILED__REASON__DISK_FULL,
                                       "this node can't apply what the read asks for; others may have space");
        if (blocked_by != RQ_OK)
                return refuse_database(r, q,
                                       blocked_by == RQ_ENOSPC ? RQ__REQUEST_FAILED__REASON__DISK_FULL
                                                               : RQ__REQUEST_FAILED__REASON__STORE_FAILED,
                                       "this node cannot copy or open the database yet: see the log of rq-store");
        return wait_for(r, q, WAIT_DATABASE, index, deadline_us);
}

/* The database will not reach the index before its repair. But the read horizon may show that no client has seen the
 * stalled write. That isn't known of a write from before the start, which may have been applied then. */
static bool wait_for_stalled(reads *r, read_request *q, uint64_t index, uint64_t deadline_us) {
        const bool is_from_before = !registry_is_applied(&q->use, gated(r, q, 0));
        if (may_be_lowered(q) && !q->knows_horizon && !is_from_before &&
            registry_is_applied(&q->use, q->job.query->min_index))
                return wait_for(r, q, WAIT_DATABASE, index, deadline_us);
        return refuse_damaged(r, q, "a write that this read must see has met a damaged page; level=none reads the "
                                    "state before it");
}

/* A stalled database doesn't make the node unready. Level none is served from what is here, as on a full disk. */
static bool needs_no_stalled_write(const read_request *q) {
        return q->survey_index != 0 ||
               (!q->ordered && q->archive == NULL && q->reads->alone_at_us != UINT64_MAX &&
                registry_is_applied(&q->use, q->index > q->database ? q->index : q->database));
}

/* A mirror's position comes with a digest, so it finds out by itself what it has lost. */
static bool refuse_lost_position(reads *r, read_request *q) {
        const Rq__Request *query = q->job.query;
        const index_gaps *gaps = &router_catalog(r->router)->gaps;
        if (gaps->count == 0 || request_export_content(query) == RQ__EXPORT__CONTENT_PAGES)
                return false;
        if (query->as_of != NULL && index_gaps_find(gaps, query->as_of->index) != NULL)
                read_refuse(r, q, RQ__REQUEST_FAILED__REASON__GONE, "as_of: " INDEX_GAP_TEXT);
        else if (index_gaps_find(gaps, query->min_index) != NULL)
                read_refuse(r, q, RQ__REQUEST_FAILED__REASON__GONE, "min_index: " INDEX_GAP_TEXT);
        else
                return false;
        return true;
}

/* No read runs before the entry that created its database. */
static bool advance_in_database(reads *r, read_request *q, uint64_t index, uint64_t deadline_us) {
        if (q->use.slot == NULL && !begin_use(r, q))
                return false;
        if (index < q->database)
                index = q->database;
        bool is_applied = registry_is_applied(&q->use, index);
        if (!is_applied && read_is_stalled(r, q->database) && !(is_applied = needs_no_stalled_write(q)))
                return wait_for_stalled(r, q, index, deadline_us);
        if (q->survey_index != 0 && is_applied && begin_survey(r, q, index, deadline_us))
                return true;
        database *d = is_applied ? registry_enter(&q->use) : NULL;
        if (d == NULL)
                return wait_for_database(r, q, index, deadline_us);
        if (refuse_lost_position(r, q))
                return false;
        if (q->mirror.waits && read_mirror_is_current(r, q)) {
                registry_release(&q->use);
                return wait_for(r, q, WAIT_CHANGE, 0, deadline_us);
        }
        if (q->mirror.has_lane && read_mirror_queues(r, q, d, deadline_us)) {
                registry_leave(&q->use);
                return true;
        }
        /* The log may continue beyond the database's last entry, and its state there is the same. */
        Rq__Moment *as_of = q->job.query->as_of;
        if (as_of != NULL && as_of->index > d->state.index && as_of->index <= router_catalog(r->router)->index &&
            registry_is_applied(&q->use, as_of->index))
                as_of->index = d->state.index;
        const catalog_entry *entry = registry_entry(r->registry, q->database);
        if (entry != NULL)
                database_set_size_limit(d, entry->size_limit);
        if (q->job.query->interactive != NULL)
                q->job.query->interactive->is_read_only =
                        catalog_has_switch(router_catalog(r->router), q->database, DB_SETTING_READ_ONLY);
        q->job.database = d;
        q->job.readers = registry_readers(&q->use);
        read_run(r, q);
        return false;
}

/* The wait for the router is never lowered: it tells whether the database is live, and the rights are current. */
bool read_advance(reads *r, read_request *q, uint64_t deadline_us) {
        if (q->behind_gate && !r->gate_known && !r->alone)
                return wait_for(r, q, WAIT_GATE, 0, deadline_us);
        if (is_surveying(q) && continue_survey(r, q, deadline_us))
                return true;
        const uint64_t index = gated(r, q, q->index);
        const Rq__Request *query = q->job.query;
        if (q->asks_router) {
                if (router_catalog(r->router)->index < index)
                        return wait_for(r, q, WAIT_ROUTER, index, deadline_us);
                if (query->wait == RQ__REQUEST__WAIT__EVERY_DATABASE && router_applied_index(r->router) < index)
                        return wait_for(r, q, WAIT_EVERYWHERE, index, deadline_us);
                if (q->archive == NULL && read_exports_archive(query))
                        return read_begin_archive(r, q, deadline_us);
                if (query->kind == RQ__REQUEST__KIND__CATALOG && q->database == DEFAULT_DATABASE) {
                        read_answer_catalog(r, q);
                        return false;
                }
        }
        if (q->mirror.waits && q->use.slot == NULL && registry_reached_index(r->registry, q->database) >= index &&
            read_mirror_is_current(r, q))
                return wait_for(r, q, WAIT_CHANGE, 0, deadline_us);
        if (request_export_content(query) == RQ__EXPORT__CONTENT_PAGES && read_confirm_mirror(r, q))
                return false;
        return advance_in_database(r, q, index, deadline_us);
}

/* --- events ------------------------------------------------------------------------------------- */

void reads_advance_ready(reads *r, wait_applied *list, uint64_t index) {
        for (wait_item *item; (item = wait_applied_ready(list, index)) != NULL;)
                (void) read_advance(r, of_wait(item), item->deadline_us);
}

/* They may return to the same list. */
static void advance_all(reads *r, read_wait what) {
        wait_applied all;
        wait_applied_init(&all);
        for (wait_item *item; (item = wait_applied_ready(&r->waits[what], UINT64_MAX)) != NULL;)
                wait_applied_add(&all, item, 0, item->deadline_us);
        reads_advance_ready(r, &all, UINT64_MAX);
        reads_set_deadlines(r);
}

void reads_routed(reads *r) {
        if (r->mirrors.has_news)
                reads_wake_mirrors(r);
        if (r->waits[WAIT_ROUTER].count + r->waits[WAIT_EVERYWHERE].count + r->waits[WAIT_SURVEY].count == 0)
                return;
        reads_advance_ready(r, &r->waits[WAIT_ROUTER], router_catalog(r->router)->index);
        if (r->waits[WAIT_EVERYWHERE].count > 0)
                reads_advance_ready(r, &r->waits[WAIT_EVERYWHERE], router_applied_index(r->router));
        advance_all(r, WAIT_SURVEY);
}

void reads_commit_known(reads *r, uint64_t commit_index) {
        if (r->gate_known)
                return;
        r->gate_known = true;
        r->gate_index = commit_index;
        advance_all(r, WAIT_GATE);
}

void reads_disk_full(reads *r, bool full) {
        r->disk_full = full;
        if (full)
                advance_all(r, WAIT_DATABASE); /* refuses them, or lets them pass */
}

void reads_refuse_waiting(reads *r, Rq__RequestFailed__Reason reason, const char *text) {
        for (read_wait w = 0; w < READ_WAITS; w++)
                for (wait_item *item; (item = wait_applied_ready(&r->waits[w], UINT64_MAX)) != NULL;)
                        read_refuse(r, of_wait(item), reason, text);
}

/* --- the read horizon --------------------------------------------------------------------------- */

void reads_on_wait(reads *r, reads_wait_handler *handler, void *arg) {
        r->on_wait = handler;
        r->on_wait_arg = arg;
}

uint64_t reads_last_number(const reads *r) { return r->last_number; }
uint64_t reads_next_number(reads *r) { return ++r->last_number; }

static bool awaits_horizon(const read_request *q, uint64_t database_number, uint64_t after) {
        return may_be_lowered(q) && q->number > after && q->database == database_number;
}

static bool any_waits(const reads *r, uint64_t database_number, uint64_t after, bool only_readiness) {
        for (const wait_applied *list = &r->waits[WAIT_DATABASE]; list <= &r->waits[WAIT_SURVEY]; list++)
                for (rq_list *node = list->by_index.prev; node != &list->by_index; node = node->prev)
                        if (awaits_horizon(of_index_node(node), database_number, after) &&
                            (!only_readiness || checks_readiness(of_index_node(node))))
                                return true;
        return false;
}

bool reads_await_horizon(const reads *r, uint64_t database_number, uint64_t after) {
        return any_waits(r, database_number, after, false);
}

bool reads_await_readiness(const reads *r, uint64_t database_number) { return any_waits(r, database_number, 0, true); }

static uint64_t lowered_index(const read_request *q, const reads_horizon *h) {
        const uint64_t index = q->waits_for == RQ__REQUEST__WAIT__VISIBLE ? h->visible
                               : q->waits_for == RQ__REQUEST__WAIT__SYNC  ? h->sync
                               : is_surveying(q)                          ? h->survey
                                                                          : h->readiness;
        return index > q->job.query->min_index ? index : q->job.query->min_index;
}

void reads_lower(reads *r, const reads_horizon *h) {
        const bool is_final = read_is_stalled(r, h->database);
        wait_applied lowered;
        wait_applied_init(&lowered);
        for (wait_applied *list = &r->waits[WAIT_DATABASE]; list <= &r->waits[WAIT_SURVEY]; list++) {
                for (rq_list *node = list->by_index.next, *next; node != &list->by_index; node = next) {
                        read_request *q = of_index_node(node);
                        next = node->next;
                        if (!awaits_horizon(q, h->database, h->after) || q->number > h->until ||
                            (lowered_index(q, h) >= q->index && !is_final))
                                continue;
                        q->knows_horizon = true;
                        q->index = lowered_index(q, h) < q->index ? lowered_index(q, h) : q->index;
                        wait_applied_remove(list, &q->wait);
                        wait_applied_add(&lowered, &q->wait, 0, q->wait.deadline_us);
                }
        }
        reads_advance_ready(r, &lowered, UINT64_MAX);
        reads_set_deadlines(r);
}

void reads_refuse_readiness(reads *r, uint64_t database_number, const char *why) {
        wait_applied *list = &r->waits[WAIT_DATABASE];
        for (rq_list *node = list->by_index.next, *next; node != &list->by_index; node = next) {
                read_request *q = of_index_node(node);
                next = node->next;
                if (!checks_readiness(q) || q->database != database_number)
                        continue;
                wait_applied_remove(list, &q->wait);
                read_refuse(r, q, RQ__REQUEST_FAILED__REASON__STORE_FAILED, why);
        }
}

/* --- time --------------------------------------------------------------------------------------- */

void reads_set_deadlines(reads *r) {
        uint64_t next_us = UINT64_MAX;
        for (read_wait w = 0; w < READ_WAITS; w++)
                if (r->waits[w].count > 0 && wait_applied_next_deadline(&r->waits[w]) < next_us)
                        next_us = wait_applied_next_deadline(&r->waits[w]);
        if (!r->gate_known && !r->alone && r->alone_at_us < next_us && r->waits[WAIT_GATE].count > 0)
                next_us = r->alone_at_us;
        if (next_us == UINT64_MAX) {
                rq_timer_cancel(&r->deadlines);
                return;
        }
        const uint64_t now_us = rq_clock_mono_us();
        rq_timer_set(&r->deadlines, next_us > now_us ? next_us - now_us : 0);
}

/* A survey gives no database's name: anybody may be allowed to ask /readyz. */
static void refuse_late(reads *r, read_request *q, read_wait what) {
        char text[200];
        const database *d = what >= WAIT_DATABASE ? registry_running(r->registry, q->database) : NULL;
        const uint64_t running = d != NULL ? applier_running_index(d->applier) : 0;
        const bool is_in_lane = what >= WAIT_LANE && what <= WAIT_LAST_LANE;
        const char *goal = what == WAIT_GATE       ? "this node knows what is committed"
                           : what == WAIT_DATABASE ? registry_waits_for(&q->use)
                           : is_in_lane            ? "the mirrors before this one are served"
                                                   : "this node has applied what the read asks for";
        const int size = what == WAIT_SURVEY
                                 ? snprintf(text, sizeof text, "this node is still catching up with the database whose "
                                                               "id is %" PRIu64, q->database)
                                 : snprintf(text, sizeof text, "timed out waiting until %s", goal);
        if (running != 0)
                (void) snprintf(text + size, sizeof text - (size_t) size,
                                ": the write at index %" PRIu64 " is still running", running);
        (void) refuse_database(r, q, checks_readiness(q) ? RQ__REQUEST_FAILED__REASON__LAGGING
                                                         : RQ__REQUEST_FAILED__REASON__TIMEOUT, text);
}

static void on_deadlines(void *arg) {
        reads *r = arg;
        const uint64_t now_us = rq_clock_mono_us();
        if (!r->gate_known && !r->alone && now_us >= r->alone_at_us) {
                r->alone = true;
                rq_log_notice("This node has not caught up with a leader yet. Until it has, reads at consistency level "
                              "none use its local data");
                advance_all(r, WAIT_GATE);
        }
        for (read_wait w = 0; w < READ_WAITS; w++)
                for (wait_item *item; (item = wait_applied_expired(&r->waits[w], now_us)) != NULL;)
                        refuse_late(r, of_wait(item), w);
        reads_set_deadlines(r);
}

void reads_never_alone(reads *r) { r->alone_at_us = UINT64_MAX; }

void reads_alone_soon(reads *r) {
        r->alone_at_us = rq_clock_mono_us() + ALONE_US;
        reads_set_deadlines(r);
}

rq_err reads_init_waits(reads *r, rq_loop *loop) {
        r->alone_at_us = rq_clock_mono_us() + ALONE_US;
        for (read_wait w = 0; w < READ_WAITS; w++)
                wait_applied_init(&r->waits[w]);
        return rq_timer_init(&r->deadlines, loop, on_deadlines, r);
}
