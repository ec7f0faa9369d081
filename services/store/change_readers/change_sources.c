#include "change_readers/change_sources.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/table.h"

enum {
        TEND_US         = 1000 * 1000,
        CROWDED_TEND_US = 10 * 1000,        /* while the registry is crowded */
        QUIET_US        = 10 * 1000 * 1000, /* otherwise, a source rests after so long without news */
};

typedef struct change_source {
        rq_list node;
        change_sources *all;
        uint64_t number;
        rq_list readers;
        database_use use;     /* unless it rests */
        database *db;         /* these two are NULL until its database runs */
        change_asks *asks;
        bool has_news;        /* since the last tend */
        uint64_t news_us;
        change_log_span span; /* while it rests */
        store_state state;
} source;

struct change_sources {
        store *store;
        change_plans *plans;
        change_source_events events;
        rq_wake wake;
        rq_timer tend;
        uint64_t tend_us; /* when that fires; UINT64_MAX: it isn't set */
        rq_list sources;
        rq_table by_number;
};

#define EACH(list, type, item)                                                                                         \
        for (rq_list *at_ = (list)->next, *next_ = at_->next; at_ != (list); at_ = next_, next_ = at_->next)           \
                for (__typeof__(type) *(item) = RQ_LIST_ENTRY(at_, type, node); (item) != NULL; (item) = NULL)

/* A number above the routed position may still come: a restarted store replays its catalog. */
bool change_sources_is_gone(const change_sources *all, uint64_t number) {
        const catalog_entry *entry = registry_entry(all->store->registry, number);
        return number <= router_catalog(all->store->router)->index && (entry == NULL || entry->state != DATABASE_LIVE);
}

static void tend_by(change_sources *all, uint64_t when_us) {
        if (when_us >= all->tend_us)
                return;
        const uint64_t now_us = rq_clock_mono_us();
        all->tend_us = when_us;
        rq_timer_set(&all->tend, when_us > now_us ? when_us - now_us : 0);
}

static void tend_soon(change_sources *all) {
        tend_by(all, rq_clock_mono_us() + (registry_is_crowded(all->store->registry) ? CROWDED_TEND_US : TEND_US));
}

static void end_reader(change_reader *reader, const store_state *at) {
        const change_source_events *events = &RQ_TAKE(reader->source, NULL)->all->events;
        rq_list_remove(&reader->node);
        events->on_end(events->arg, reader, at);
}

/* --- active ----------------------------------------------------------------------------------- */

static void take_answers(source *s) {
        for (change_ask *ask = s->asks != NULL ? change_asks_take(s->asks) : NULL, *next; ask != NULL; ask = next) {
                next = ask->next;
                end_reader(ask->asker, &s->db->state);
        }
}

static void on_answers(void *arg) {
        change_sources *all = arg;
        EACH(&all->sources, source, s)
                take_answers(s);
}

static void start_reader(source *s, change_reader *reader) {
        s->all->events.on_start(s->all->events.arg, reader, s->db);
        reader->is_started = true;
        reader->ask->asker = reader;
        change_asks_add(s->asks, reader->ask);
}

/* Started readers are answered with what they have. */
static void end_thread(source *s) {
        if (s->asks == NULL)
                return;
        change_asks_stop(s->asks);
        take_answers(s);
        s->asks = change_asks_free(s->asks);
        change_plans_cancel_all(s->all->plans, RQ_TAKE(s->db, NULL));
}

static void source_free(source *s) {
        end_thread(s);
        EACH(&s->readers, change_reader, reader)
                end_reader(reader, NULL);
        registry_release(&s->use);
        rq_list_remove(&s->node);
        (void) rq_table_remove(&s->all->by_number, s->number);
        free(s);
}

static void follow_database(source *s) {
        database *d = registry_enter(&s->use);
        if (d == NULL) { /* its file was replaced, or isn't open yet */
                end_thread(s);
                registry_leave(&s->use);
        } else if (s->asks != NULL) {
                change_asks_look(s->asks);
        } else if (change_asks_new(database_changes(d), &s->all->wake, &s->asks) >= 0) {
                s->db = d;
                EACH(&s->readers, change_reader, reader)
                        start_reader(s, reader);
        } else {
                source_free(s);
        }
}

static void on_use_event(database_use *use, use_event event) {
        source *s = RQ_LIST_ENTRY(use, source, use);
        if (event == USE_FAILED)
                source_free(s);
        else
                follow_database(s);
}

/* --- resting ---------------------------------------------------------------------------------- */

static bool rests(const source *s) { return s->use.slot == NULL; }

/* False: the source was freed instead. */
static bool activate(source *s) {
        const rq_err r = rq_list_empty(&s->readers) ? RQ_ENOENT
                                                    : registry_use(s->all->store->registry, s->number, &s->use);
        if (r < 0) {
                EACH(&s->readers, change_reader, reader)
                        reader->is_damaged = r == RQ_EIO;
                source_free(s);
                return false;
        }
        s->has_news = true;
        tend_soon(s->all);
        return true;
}

/* A database that cannot be opened gives no output, and its readers must not be told that nothing has changed. */
static bool has_unopened_entries(const source *s) {
        const store *st = s->all->store;
        return registry_running(st->registry, s->number) == NULL &&
               registry_reached_index(st->registry, s->number) < router_catalog(st->router)->index;
}

static bool has_read_all(const source *s, const change_ask *ask) {
        return s->span.on && ask->form == CHANGES_AS_LINES && !ask->of_branch && !ask->newest &&
               ask->from.index > s->span.newest && ask->from.index >= s->span.oldest;
}

/* If the writer commits more from now on, its output activates the source again. */
static void try_to_rest(source *s) {
        if (s->asks == NULL || change_plans_exist(s->all->plans, s->db) || !change_asks_withdraw(s->asks))
                return;
        bool may_rest = true;
        s->span = change_log_followed_get(database_changes(s->db));
        s->state = s->db->state;
        EACH(&s->readers, change_reader, reader) {
                reader->is_started = false;
                may_rest &= has_read_all(s, reader->ask);
        }
        if (!may_rest) {
                EACH(&s->readers, change_reader, reader)
                        start_reader(s, reader);
                return;
        }
        end_thread(s);
        registry_release(&s->use);
}

static void answer_when_due(source *s, change_reader *reader, uint64_t now_us) {
        if (now_us < reader->ask->until_us) {
                tend_by(s->all, reader->ask->until_us);
                return;
        }
        reader->ask->answer = CHANGES_READ;
        reader->ask->span = s->span;
        end_reader(reader, &s->state);
}

static void tend(source *s, uint64_t now_us, bool is_crowded) {
        if (RQ_TAKE(s->has_news, false))
                s->news_us = now_us;
        if (now_us - s->news_us >= (is_crowded ? CROWDED_TEND_US : QUIET_US))
                try_to_rest(s);
        if (!rests(s))
                tend_soon(s->all);
        else if (has_unopened_entries(s))
                (void) activate(s);
        else
                EACH(&s->readers, change_reader, reader)
                        answer_when_due(s, reader, now_us);
}

static void on_tend(void *arg) {
        change_sources *all = arg;
        const uint64_t now_us = rq_clock_mono_us();
        const bool is_crowded = registry_is_crowded(all->store->registry);
        all->tend_us = UINT64_MAX;
        if (!rq_list_empty(&all->sources))
                tend_by(all, now_us + TEND_US);
        EACH(&all->sources, source, s) {
                const bool opens_in_vain = !rests(s) && s->db == NULL && rq_list_empty(&s->readers);
                if (opens_in_vain || change_sources_is_gone(all, s->number))
                        source_free(s);
                else
                        tend(s, now_us, is_crowded);
        }
}

/* USE_NEWS follows the output. */
void change_sources_applied(change_sources *all, uint64_t number) {
        source *s = rq_list_empty(&all->sources) ? NULL : rq_table_get(&all->by_number, number);
        if (s != NULL && rests(s))
                (void) activate(s);
        else if (s != NULL)
                s->has_news = true;
}

/* USE_NEWS follows the opening of each database. */
void change_sources_replaced(change_sources *all) {
        EACH(&all->sources, source, s)
                if (rests(s))
                        (void) activate(s);
}

/* --- readers ---------------------------------------------------------------------------------- */

/* A new one rests without knowing any changes. NULL: out of memory. */
static source *source_for(change_sources *all, uint64_t number) {
        source *s = rq_table_get(&all->by_number, number);
        if (s != NULL)
                return s;
        s = malloc(sizeof *s);
        if (s == NULL || rq_table_put(&all->by_number, number, s) < 0) {
                free(s);
                return NULL;
        }
        *s = (source) { .all = all, .number = number, .use = { .on_event = on_use_event } };
        rq_list_init(&s->readers);
        rq_list_append(&all->sources, &s->node);
        return s;
}

void change_sources_add(change_sources *all, change_reader *reader) {
        source *s = change_sources_is_gone(all, reader->database) ? NULL : source_for(all, reader->database);
        if (s == NULL) {
                all->events.on_end(all->events.arg, reader, NULL);
                return;
        }
        reader->source = s;
        rq_list_append(&s->readers, &reader->node);
        if (s->asks != NULL)
                start_reader(s, reader);
        else if (rests(s) && has_read_all(s, reader->ask) && !has_unopened_entries(s))
                answer_when_due(s, reader, rq_clock_mono_us());
        else if (!rests(s) || activate(s))
                follow_database(s);
}

void change_sources_end_soon(change_reader *reader) {
        reader->ask->until_us = 0;
        if (reader->is_started)
                change_asks_look(reader->source->asks);
        else
                end_reader(reader, NULL);
}

/* --- life ------------------------------------------------------------------------------------- */

rq_err change_sources_new(store *s, change_plans *plans, change_source_events events, change_sources **ret_sources) {
        rq_loop *loop = rq_service_loop(s->service);
        change_sources *all = malloc(sizeof *all);
        if (all == NULL)
                return RQ_ENOMEM;
        *all = (change_sources) { .store = s, .plans = plans, .events = events, .wake.fd = -1, .tend_us = UINT64_MAX };
        rq_list_init(&all->sources);
        rq_err r = rq_wake_init(&all->wake, loop, on_answers, all);
        if (r >= 0)
                r = rq_timer_init(&all->tend, loop, on_tend, all);
        *ret_sources = r < 0 ? change_sources_free(all) : all;
        return r;
}

change_sources *change_sources_free(change_sources *all) {
        if (all == NULL)
                return NULL;
        EACH(&all->sources, source, s)
                source_free(s);
        rq_table_done(&all->by_number);
        rq_timer_done(&all->tend);
        rq_wake_done(&all->wake);
        free(all);
        return NULL;
}
