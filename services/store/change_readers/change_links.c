#include "change_readers/change_links.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/list.h"
#include "branches/branches.h"
#include "change_readers/change_plans.h"
#include "change_readers/change_subscribers.h"
#include "changes.pb-c.h"
#include "changes/change_asks.h"

enum {
        ASKS_MAX          = 1024,
        BYTES_DEFAULT     = 256 * 1024,
        BYTES_MAX         = 4 * 1024 * 1024,
        WAIT_MAX_US       = 60 * 1000 * 1000,
        PAYLOAD_BYTES_MAX = 16 * 1024 * 1024, /* of one message; a larger row takes several */
        BODY_BYTES_MAX    = 128,
        LINK_BYTES_MAX    = 16 * 1024 * 1024, /* with so much queued to a service, further messages wait */
        SEND_AGAIN_US     = 2000,
        SOURCES_MAX       = REGISTRY_OPEN_MAX / 2, /* of named databases: each keeps its database open */
        TEND_US           = 1000 * 1000,
};

/* A database whose changes are being read. */
typedef struct source {
        rq_list node;
        change_links *links;
        uint64_t number;
        database_use use;  /* of a named one */
        database *db;      /* these two are NULL while its files are closed */
        change_asks *asks;
        size_t ask_count;  /* that have no response yet */
        bool was_asked;    /* since the last tend */
} source;

/* A client that waits for an answer. */
typedef struct asker {
        rq_list node;
        ipc_link *link; /* NULL: it has gone */
        uint64_t request_id;
        source *source;           /* while it has an ask */
        Rq__ChangesRead *message; /* until the ask is started; NULL for JSON */
        bool is_started;
        change_ask *ask; /* NULL once it is answered: the rest is the response */
        Rq__Changes body;
        rq_buf lines;
        size_t sent_bytes;
} asker;

struct change_links {
        store *store;
        rq_wake wake;
        rq_timer send_again;
        bool will_send_again;
        rq_timer tend;
        source main;
        rq_list sources; /* of named databases */
        size_t source_count;
        rq_list askers;
        size_t count;   /* of those that haven't gone */
        change_subscribers *subscribers;
        change_plans plans;
};

static void forget(change_links *n, asker *a) {
        n->count -= a->link != NULL;
        a->link = NULL;
}

/* --- answers ---------------------------------------------------------------------------- */

/* A tool gets what a service reads from the body as the first line. */
static rq_err put_head(rq_buf *lines, const Rq__Changes *c) {
        static const char *const outcomes[] = {
                "read", "off", "gone", [RQ__CHANGES__OUTCOME__RETRY] = "retry",
                [RQ__CHANGES__OUTCOME__NO_DATABASE] = "no_database",
        };
        return rq_buf_printf(lines,
                             "{\"outcome\":\"%s\",\"next\":%" PRIu64 ",\"next_sequence\":%" PRIu64
                             ",\"oldest\":%" PRIu64 ",\"applied\":%" PRIu64 "}\n",
                             outcomes[c->outcome], c->next_index, c->next_sequence, c->oldest_index, c->applied_index);
}

/* A number above the routed position may still come: a restarted store replays its catalog. */
static bool is_gone(const change_links *n, uint64_t number) {
        const database_catalog *catalog = router_catalog(n->store->router);
        const catalog_entry *entry = catalog_find(catalog, number);
        return number != DEFAULT_DATABASE && number <= catalog->index &&
               (entry == NULL || entry->state != DATABASE_LIVE);
}

static rq_err prepare_response(asker *to, change_ask *ask) {
        const database *d = to->source->db;
        Rq__Changes *body = &to->body;
        rq__changes__init(body);
        /* The router is never behind what was read, so no change that follows a revocation gets out. */
        if (router_rights_are_stale(to->source->links->store->router, rq_buf_bytes(&ask->rights))) {
                body->outcome = RQ__CHANGES__OUTCOME__RETRY;
                return RQ_OK;
        }
        body->outcome = ask->answer == CHANGES_OFF    ? RQ__CHANGES__OUTCOME__OFF
                        : ask->answer == CHANGES_GONE ? RQ__CHANGES__OUTCOME__GONE
                                                      : RQ__CHANGES__OUTCOME__READ;
        body->next_index = ask->from.index;
        body->next_sequence = ask->from.sequence;
        body->oldest_index = ask->span.oldest;
        body->applied_index = ask->of_branch ? ask->span.newest : d->state.index;
        body->applied_clock_us = d->state.clock_us;
        if (ask->form == CHANGES_BY_STEP)
                change_plans_answer(ask, body);
        if (ipc_link_role(to->link) != IPC_TOOL) {
                to->lines = RQ_TAKE(ask->lines, (rq_buf) {0});
                return RQ_OK;
        }
        const rq_err r = put_head(&to->lines, body);
        return r < 0 ? r : rq_buf_append_bytes(&to->lines, rq_buf_bytes(&ask->lines));
}

/* Returns false if the rest has to wait for the link. One row can be larger than a link's queue, and the link also
 * carries other requests. A tool gets everything at once: messages to it belong to its latest request. */
static bool send_response(asker *to) {
        uint8_t packed[BODY_BYTES_MAX];
        do {
                if (ipc_link_role(to->link) != IPC_TOOL && ipc_link_queued_bytes(to->link) >= LINK_BYTES_MAX)
                        return false;
                const size_t left = to->lines.size - to->sent_bytes;
                const rq_bytes part = left == 0 ? (rq_bytes) {0}
                                                : rq_bytes_of(to->lines.data + to->sent_bytes,
                                                              left < PAYLOAD_BYTES_MAX ? left : PAYLOAD_BYTES_MAX);
                to->sent_bytes += part.size;
                to->body.more = part.size < left;
                const size_t size = rq__changes__pack(&to->body, packed);
                if (ipc_link_send(to->link, IPC_CHANGES, to->request_id, rq_bytes_of(packed, size), part) < 0) {
                        ipc_link_close(to->link); /* it doesn't read what it has asked for */
                        return true;
                }
        } while (to->body.more);
        return true;
}

static void asker_free(change_links *n, asker *a) {
        forget(n, a);
        rq_list_remove(&a->node);
        rq_buf_done(&a->lines);
        free(a);
}

static void send_or_wait(change_links *n, asker *to) {
        if (to->link == NULL || send_response(to)) {
                asker_free(n, to);
        } else if (!n->will_send_again) {
                n->will_send_again = true;
                rq_timer_set(&n->send_again, SEND_AGAIN_US);
        }
}

static void on_send_again(void *arg) {
        change_links *n = arg;
        n->will_send_again = false;
        for (rq_list *at = n->askers.next, *next; at != &n->askers; at = next) {
                asker *a = RQ_LIST_ENTRY(at, asker, node);
                next = at->next;
                if (a->ask == NULL)
                        send_or_wait(n, a);
        }
}

static void end_ask(asker *a) {
        a->source->ask_count--;
        a->source = NULL;
        rq__changes_read__free_unpacked(RQ_TAKE(a->message, NULL), NULL);
        change_ask_free(RQ_TAKE(a->ask, NULL));
}

static void take_answers(source *from) {
        change_links *n = from->links;
        if (from->asks == NULL)
                return;
        for (change_ask *ask = change_asks_take(from->asks), *next; ask != NULL; ask = next) {
                asker *to = ask->asker;
                next = ask->next;
                if (to->link != NULL && prepare_response(to, ask) < 0) {
                        ipc_link_close(to->link);
                        forget(n, to);
                }
                if (ask->form == CHANGES_BY_STEP)
                        change_plans_release(ask);
                end_ask(to);
                send_or_wait(n, to);
        }
}

static void on_answers(void *arg) {
        change_links *n = arg;
        take_answers(&n->main);
        for (rq_list *at = n->sources.next; at != &n->sources; at = at->next)
                take_answers(RQ_LIST_ENTRY(at, source, node));
}

static void refuse(change_links *n, asker *to, uint64_t number) {
        rq__changes__init(&to->body);
        to->body.outcome = is_gone(n, number) ? RQ__CHANGES__OUTCOME__NO_DATABASE : RQ__CHANGES__OUTCOME__RETRY;
        if (to->link != NULL && ipc_link_role(to->link) == IPC_TOOL && put_head(&to->lines, &to->body) < 0) {
                ipc_link_close(to->link);
                forget(n, to);
        }
        send_or_wait(n, to);
}

/* --- sources -------------------------------------------------------------------------------- */

static void start_ask(change_links *n, asker *a) {
        const Rq__ChangesRead *m = a->message;
        database *d = a->source->db;
        uint64_t branch_base = 0;
        if (a->ask->of_branch && d->branches != NULL)
                a->ask->branch = branches_hold_changes(d->branches, rq_bytes_of(m->branch.data, m->branch.len),
                                                       rq_bytes_of(m->rights.data, m->rights.len), &branch_base);
        if (m != NULL && m->form >= RQ__CHANGES_READ__FORM__PLAN_BEGIN)
                change_plans_ask(&n->plans, d, a->link, a->request_id, m, branch_base, a->ask);
        rq__changes_read__free_unpacked(RQ_TAKE(a->message, NULL), NULL);
        a->is_started = true;
        change_asks_add(a->source->asks, a->ask);
}

/* Starts the asks that wait for the source to open, or refuses them if it is closed. */
static void end_waiting(source *s) {
        change_links *n = s->links;
        for (rq_list *at = n->askers.next, *next; at != &n->askers; at = next) {
                asker *a = RQ_LIST_ENTRY(at, asker, node);
                next = at->next;
                if (a->source != s || a->is_started)
                        continue;
                if (s->asks != NULL && a->link != NULL) {
                        start_ask(n, a);
                } else {
                        end_ask(a);
                        refuse(n, a, s->number);
                }
        }
}

static rq_err source_open(source *s, database *d) {
        const rq_err r = change_asks_new(database_changes(d), &s->links->wake, &s->asks);
        if (r >= 0)
                s->db = d;
        return r;
}

static void source_close(source *s) {
        if (s->asks == NULL)
                return;
        change_asks_stop(s->asks);
        take_answers(s);
        s->asks = change_asks_free(s->asks);
        change_plans_cancel_all(&s->links->plans, RQ_TAKE(s->db, NULL));
}

static void source_free(source *s) {
        source_close(s);
        end_waiting(s);
        registry_release(&s->use);
        rq_list_remove(&s->node);
        s->links->source_count--;
        free(s);
}

static void follow_database(source *s) {
        database *d = registry_enter(&s->use);
        if (d == NULL) { /* a load has replaced its file */
                source_close(s);
                registry_leave(&s->use);
        } else if (s->asks != NULL) {
                change_asks_look(s->asks);
        } else {
                (void) source_open(s, d); /* without memory, the asks are refused */
                end_waiting(s);
        }
}

static void on_use_event(database_use *use, use_event event) {
        source *s = RQ_LIST_ENTRY(use, source, use);
        if (event == USE_FAILED)
                source_free(s);
        else
                follow_database(s);
}

static bool is_idle(const source *s) { return s->ask_count == 0 && !change_plans_exist(&s->links->plans, s->db); }

static void on_tend(void *arg) {
        change_links *n = arg;
        for (rq_list *at = n->sources.next, *next; at != &n->sources; at = next) {
                source *s = RQ_LIST_ENTRY(at, source, node);
                next = at->next;
                if (is_gone(n, s->number) || (!RQ_TAKE(s->was_asked, false) && is_idle(s)))
                        source_free(s);
        }
        if (n->source_count > 0)
                rq_timer_set(&n->tend, TEND_US);
}

/* NULL: its changes cannot be read now. */
static source *source_for(change_links *n, uint64_t number) {
        source *idle = NULL;
        if (number == DEFAULT_DATABASE)
                return &n->main;
        if (is_gone(n, number))
                return NULL;
        for (rq_list *at = n->sources.next; at != &n->sources; at = at->next) {
                source *known = RQ_LIST_ENTRY(at, source, node);
                if (known->number == number)
                        return known;
                if (idle == NULL && is_idle(known))
                        idle = known;
        }
        if (n->source_count == SOURCES_MAX && idle != NULL)
                source_free(idle);
        source *s = n->source_count < SOURCES_MAX ? malloc(sizeof *s) : NULL;
        if (s != NULL)
                *s = (source) { .links = n, .number = number, .use = { .on_event = on_use_event } };
        if (s == NULL || registry_use(n->store->registry, number, &s->use) < 0) {
                free(s);
                return NULL;
        }
        rq_list_append(&n->sources, &s->node);
        if (n->source_count++ == 0)
                rq_timer_set(&n->tend, TEND_US);
        return s;
}

/* --- asks ----------------------------------------------------------------------------------- */

static void set_limits(change_ask *ask, uint64_t bytes, uint64_t wait_us) {
        ask->filter.bytes_max = bytes == 0 ? BYTES_DEFAULT : bytes < BYTES_MAX ? (size_t) bytes : BYTES_MAX;
        ask->until_us = rq_clock_mono_us() + (wait_us < WAIT_MAX_US ? wait_us : WAIT_MAX_US);
}

static rq_err read_message(asker *from, const ipc_frame *frame, uint64_t *ret_database) {
        const Rq__ChangesRead *m = from->message = rq__changes_read__unpack(NULL, frame->body.size, frame->body.data);
        change_ask *ask = from->ask;
        rq_err r = m == NULL ? RQ_EPROTO : RQ_OK;
        if (m == NULL)
                return r;
        ask->from = (change_cursor) { .index = m->from_index, .sequence = m->from_sequence };
        ask->newest = m->newest;
        ask->filter = (change_filter) { .row_ids_only = m->row_ids_only, .as_rqlite = m->as_rqlite,
                                        .server_sent = m->server_sent, .last_index = m->last_index,
                                        .from_us = m->from_us, .until_us = m->until_us };
        ask->form = m->form == RQ__CHANGES_READ__FORM__SUMS ? CHANGES_SUMMED : CHANGES_AS_LINES;
        ask->of_branch = m->branch.len > 0;
        set_limits(ask, m->max_bytes, m->wait_us);
        if (m->rights.len > 0 && m->form == RQ__CHANGES_READ__FORM__LINES) /* a plan is whole, or its load is refused */
                r = rq_buf_append(&ask->rights, m->rights.data, m->rights.len);
        ask->filter.reader = rights_decode(rq_buf_bytes(&ask->rights));
        for (size_t i = 0; i < m->n_tables && r >= 0; i++)
                r = change_ask_add_table(ask, rq_bytes_of(m->tables[i].data, m->tables[i].len));
        const bool is_for_plan = m->form >= RQ__CHANGES_READ__FORM__PLAN_BEGIN;
        if (m->form == RQ__CHANGES_READ__FORM__TO_TAKE_BACK ||
            (is_for_plan && ipc_link_role(from->link) != IPC_GATEWAY))
                r = RQ_EPROTO;
        *ret_database = m->database;
        return r;
}

static uint64_t number_of(const json_t *value) {
        const json_int_t number = json_integer_value(value);
        return number > 0 ? (uint64_t) number : 0;
}

/* {"from": 12, "sequence": 0, "wait": 10, "tables": ["t"], "row_ids_only": false, "bytes": 0, "newest": false,
 *  "database": 0} */
static rq_err read_json(rq_bytes payload, change_ask *ask, uint64_t *ret_database) {
        json_t *o = json_loadb((const char *) payload.data, payload.size, 0, NULL), *value;
        rq_err r = json_is_object(o) ? RQ_OK : RQ_EPROTO;
        size_t i;
        ask->from = (change_cursor) { .index = number_of(json_object_get(o, "from")),
                                      .sequence = number_of(json_object_get(o, "sequence")) };
        *ret_database = number_of(json_object_get(o, "database"));
        ask->newest = json_is_true(json_object_get(o, "newest"));
        ask->filter.row_ids_only = json_is_true(json_object_get(o, "row_ids_only"));
        const double wait = json_number_value(json_object_get(o, "wait"));
        set_limits(ask, number_of(json_object_get(o, "bytes")),
                   wait > 0 && wait < 1e6 ? (uint64_t) (wait * 1e6) : 0);
        json_array_foreach(json_object_get(o, "tables"), i, value)
                if (r >= 0)
                        r = json_is_string(value)
                                    ? change_ask_add_table(ask, rq_bytes_text(json_string_value(value)))
                                    : RQ_EPROTO;
        json_decref(o);
        return r;
}

rq_err change_links_read(change_links *n, ipc_link *link, const ipc_frame *frame) {
        if (n->count >= ASKS_MAX && ipc_link_role(link) == IPC_GATEWAY) /* it asks again; others need its link */
                return RQ_OK;
        if (n->main.asks == NULL || n->count >= ASKS_MAX) { /* it connects again, and asks again */
                ipc_link_close(link);
                return RQ_OK;
        }
        uint64_t number = DEFAULT_DATABASE;
        asker *from = malloc(sizeof *from);
        if (from == NULL)
                return RQ_ENOMEM;
        *from = (asker) { .link = link, .request_id = frame->request_id, .ask = calloc(1, sizeof *from->ask) };
        rq_list_append(&n->askers, &from->node);
        n->count++;
        const rq_err r = from->ask == NULL         ? RQ_ENOMEM
                         : frame->payload.size > 0 ? read_json(frame->payload, from->ask, &number)
                                                   : read_message(from, frame, &number);
        source *s = r >= 0 ? source_for(n, number) : NULL;
        if (s == NULL) {
                rq__changes_read__free_unpacked(RQ_TAKE(from->message, NULL), NULL);
                change_ask_free(RQ_TAKE(from->ask, NULL));
                if (r < 0)
                        asker_free(n, from);
                else
                        refuse(n, from, number);
                return r;
        }
        from->ask->asker = from;
        from->source = s;
        s->ask_count++;
        s->was_asked = true;
        if (s->asks != NULL)
                start_ask(n, from);
        else
                follow_database(s);
        return RQ_OK;
}

void change_links_cancel(change_links *n, const ipc_link *link, uint64_t request_id) {
        change_plans_cancel(&n->plans, link, request_id);
        for (rq_list *at = n->askers.next; at != &n->askers; at = at->next) {
                asker *a = RQ_LIST_ENTRY(at, asker, node);
                if (a->link != link || a->request_id != request_id)
                        continue;
                forget(n, a);
                if (a->ask != NULL)
                        a->ask->until_us = 0;
                if (a->ask != NULL && a->is_started)
                        change_asks_look(a->source->asks);
                return;
        }
}

rq_err change_links_subscribe(change_links *n, ipc_link *link, const ipc_frame *frame) {
        if (frame->type == IPC_SUBSCRIBE)
                return change_subscribers_add(n->subscribers, link, frame->body);
        change_subscribers_remove(n->subscribers, link, frame->body);
        return RQ_OK;
}

void change_links_written(change_links *n, const ipc_link *link) { change_subscribers_written(n->subscribers, link); }

void change_links_down(change_links *n, const ipc_link *link) {
        change_subscribers_down(n->subscribers, link);
        change_plans_link_down(&n->plans, link);
        for (rq_list *at = n->askers.next; at != &n->askers; at = at->next) {
                asker *a = RQ_LIST_ENTRY(at, asker, node);
                if (a->link == link)
                        forget(n, a);
        }
}

void change_links_applied(change_links *n) {
        change_subscribers_applied(n->subscribers);
        if (n->main.asks != NULL && n->count > 0)
                change_asks_look(n->main.asks);
}

size_t change_links_subscribers(const change_links *n) { return change_subscribers_count(n->subscribers); }

/* --- life ------------------------------------------------------------------------------------- */

rq_err change_links_open(change_links *n) {
        rq_err r = source_open(&n->main, &n->store->db);
        if (r >= 0)
                change_subscribers_open(n->subscribers);
        return r;
}

void change_links_close(change_links *n) {
        change_subscribers_close(n->subscribers);
        source_close(&n->main);
}

rq_err change_links_new(store *s, change_links **ret_links) {
        change_links *n = calloc(1, sizeof *n);
        if (n == NULL)
                return RQ_ENOMEM;
        n->store = s;
        rq_list_init(&n->askers);
        rq_list_init(&n->sources);
        n->main.links = n;
        change_plans_init(&n->plans);
        rq_err r = change_subscribers_new(s, &n->subscribers);
        if (r >= 0)
                r = rq_wake_init(&n->wake, rq_service_loop(s->service), on_answers, n);
        if (r >= 0)
                r = rq_timer_init(&n->send_again, rq_service_loop(s->service), on_send_again, n);
        if (r >= 0)
                r = rq_timer_init(&n->tend, rq_service_loop(s->service), on_tend, n);
        if (r >= 0)
                r = change_links_open(n);
        if (r < 0) {
                (void) change_links_free(n);
                return r;
        }
        *ret_links = n;
        return RQ_OK;
}

change_links *change_links_free(change_links *n) {
        if (n == NULL)
                return NULL;
        if (n->subscribers != NULL)
                change_links_close(n);
        for (rq_list *at = n->sources.next, *next; at != &n->sources; at = next) {
                next = at->next;
                source_free(RQ_LIST_ENTRY(at, source, node));
        }
        n->subscribers = change_subscribers_free(n->subscribers);
        for (rq_list *at = n->askers.next, *next; at != &n->askers; at = next) {
                next = at->next;
                asker_free(n, RQ_LIST_ENTRY(at, asker, node));
        }
        if (n->send_again.event != NULL)
                rq_timer_done(&n->send_again);
        if (n->tend.event != NULL)
                rq_timer_done(&n->tend);
        if (n->wake.event != NULL)
                rq_wake_done(&n->wake);
        free(n);
        return NULL;
}
