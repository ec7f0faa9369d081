#include "change_readers/change_links.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/list.h"
#include "branches/branches.h"
#include "change_readers/change_plans.h"
#include "change_readers/change_sources.h"
#include "change_readers/change_subscribers.h"
#include "change_readers/merged_readers.h"
#include "changes.pb-c.h"
#include "changes/change_asks.h"

enum {
        ASKS_MAX          = 2560, /* RESOURCE_CHANGE_READERS with its reserve, and as many being cancelled */
        BYTES_DEFAULT     = 256 * 1024,
        BYTES_MAX         = 4 * 1024 * 1024,
        WAIT_MAX_US       = 60 * 1000 * 1000,
        PAYLOAD_BYTES_MAX = 16 * 1024 * 1024, /* of one message; a larger row takes several */
        BODY_BYTES_MAX    = 128,
        LINK_BYTES_MAX    = 16 * 1024 * 1024, /* with so much queued to a service, further messages wait */
        SEND_AGAIN_US     = 2000,
};

/* A client that waits for an answer. */
typedef struct asker {
        rq_list node;
        ipc_link *link; /* NULL: it has gone */
        uint64_t request_id;
        change_reader reader;     /* its ask is NULL once it has ended: the rest is the response */
        change_cursor from;       /* as it was asked */
        Rq__ChangesRead *message; /* until a single database starts the ask; NULL for JSON */
        Rq__Changes body;
        rq_buf lines;
        size_t sent_bytes;
} asker;

struct change_links {
        store *store;
        rq_timer send_again;
        bool will_send_again;
        change_sources *sources;
        merged_readers *merged;
        rq_list askers;
        size_t count;   /* of those that haven't gone */
        change_subscribers *subscribers;
        change_plans plans;
};

static bool is_merged(const asker *a) { return a->message != NULL && a->message->databases[0] != '\0'; }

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

/* For a service, READ without lines means that no change is left. A tool just continues from the next position. */
static Rq__Changes__Outcome outcome_for(const asker *to) {
        const enum change_answer answer = to->reader.ask->answer;
        if (answer == CHANGES_INTERRUPTED && ipc_link_role(to->link) != IPC_TOOL)
                return RQ__CHANGES__OUTCOME__RETRY;
        return answer == CHANGES_OFF    ? RQ__CHANGES__OUTCOME__OFF
               : answer == CHANGES_GONE ? RQ__CHANGES__OUTCOME__GONE
                                        : RQ__CHANGES__OUTCOME__READ;
}

/* Adds what the log's gaps mean for the response. A jump may have come while the ask waited, so this is done last. The
 * router is never behind what was read. */
static bool is_refused_for_gap(const change_links *n, asker *to) {
        const database_catalog *catalog = router_catalog(n->store->router);
        const change_ask *ask = to->reader.ask;
        to->body.jump_index = catalog->gaps.count > 0 ? catalog->gaps.v[catalog->gaps.count - 1].after : 0;
        const index_gap *gap = index_gaps_find_position(&catalog->gaps, to->from.index, to->from.sequence);
        if (gap == NULL || ask->newest || ask->of_branch)
                return false;
        to->body.outcome = RQ__CHANGES__OUTCOME__GONE;
        to->body.is_lost = true;
        to->body.next_index = to->from.index;
        to->body.next_sequence = to->from.sequence;
        to->body.oldest_index = ask->span.oldest > gap->after ? ask->span.oldest : gap->after + 1;
        to->body.applied_index = catalog->index;
        return true;
}

static rq_err prepare_response(const change_links *n, asker *to, const store_state *at) {
        change_ask *ask = to->reader.ask;
        Rq__Changes *body = &to->body;
        rq__changes__init(body);
        /* The router is never behind what was read, so no change that follows a revocation gets out. */
        if (router_rights_are_stale(n->store->router, rq_buf_bytes(&ask->rights))) {
                body->outcome = RQ__CHANGES__OUTCOME__RETRY;
                return RQ_OK;
        }
        if (is_refused_for_gap(n, to))
                return ipc_link_role(to->link) == IPC_TOOL ? put_head(&to->lines, body) : RQ_OK;
        body->outcome = outcome_for(to);
        body->next_index = ask->from.index;
        body->next_sequence = ask->from.sequence;
        body->oldest_index = ask->span.oldest;
        body->applied_index = ask->of_branch ? ask->span.newest : at->index;
        body->applied_clock_us = at->clock_us;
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
                if (a->reader.ask == NULL)
                        send_or_wait(n, a);
        }
}

static rq_err prepare_refusal(const change_links *n, asker *to) {
        rq__changes__init(&to->body);
        to->body.outcome = change_sources_is_gone(n->sources, to->reader.database) ? RQ__CHANGES__OUTCOME__NO_DATABASE
                                                                                   : RQ__CHANGES__OUTCOME__RETRY;
        to->body.damaged = to->reader.is_damaged;
        return ipc_link_role(to->link) == IPC_TOOL ? put_head(&to->lines, &to->body) : RQ_OK;
}

static void free_ask(asker *a) {
        rq__changes_read__free_unpacked(RQ_TAKE(a->message, NULL), NULL);
        change_ask_free(RQ_TAKE(a->reader.ask, NULL));
}

static void on_end(void *arg, change_reader *reader, const store_state *at) {
        change_links *n = arg;
        asker *to = RQ_LIST_ENTRY(reader, asker, reader);
        if (to->link != NULL && (at != NULL ? prepare_response(n, to, at) : prepare_refusal(n, to)) < 0) {
                ipc_link_close(to->link);
                forget(n, to);
        }
        if (reader->ask->form == CHANGES_BY_STEP && reader->is_started)
                change_plans_release(reader->ask);
        free_ask(to);
        send_or_wait(n, to);
}

static void on_merged_end(void *arg, change_reader *reader, const Rq__Changes *response) {
        const change_links *n = arg;
        asker *to = RQ_LIST_ENTRY(reader, asker, reader);
        to->body = *response;
        if (router_rights_are_stale(n->store->router, rq_buf_bytes(&reader->ask->rights)))
                to->body.outcome = RQ__CHANGES__OUTCOME__RETRY;
        else if (!is_refused_for_gap(n, to))
                to->lines = RQ_TAKE(reader->ask->lines, (rq_buf) {0});
        free_ask(to);
        send_or_wait(arg, to);
}

static void on_start(void *arg, change_reader *reader, database *d) {
        change_links *n = arg;
        asker *a = RQ_LIST_ENTRY(reader, asker, reader);
        Rq__ChangesRead *m = RQ_TAKE(a->message, NULL);
        uint64_t branch_base = 0;
        if (m == NULL)
                return;
        if (reader->ask->of_branch)
                reader->ask->branch = branches_hold_changes(d->branches, rq_bytes_of(m->branch.data, m->branch.len),
                                                            rq_bytes_of(m->rights.data, m->rights.len), &branch_base);
        if (m->form >= RQ__CHANGES_READ__FORM__PLAN_1_BEGIN)
                change_plans_ask(&n->plans, d, a->link, a->request_id, m, branch_base, reader->ask);
        rq__changes_read__free_unpacked(m, NULL);
}

/* --- asks ----------------------------------------------------------------------------------- */

static void set_limits(change_ask *ask, uint64_t bytes, uint64_t wait_us) {
        ask->filter.bytes_max = bytes == 0 ? BYTES_DEFAULT : bytes < BYTES_MAX ? (size_t) bytes : BYTES_MAX;
        ask->until_us = rq_clock_mono_us() + (wait_us < WAIT_MAX_US ? wait_us : WAIT_MAX_US);
}

/* No entry since the last reset of the clock is dated later. 0: not known. */
static uint64_t newest_clock_us(const store *s) {
        enum { SLACK_US = 5 * 1000 * 1000 }; /* for the entries that are applied while the ask runs */
        const int64_t start_us = router_clock(s->router).start_us;
        return start_us != 0 ? (uint64_t) start_us + rq_clock_mono_us() + SLACK_US : 0;
}

static rq_err read_message(const store *s, asker *from, const ipc_frame *frame, uint64_t *ret_database) {
        const Rq__ChangesRead *m = from->message = rq__changes_read__unpack(NULL, frame->body.size, frame->body.data);
        change_ask *ask = from->reader.ask;
        rq_err r = m == NULL ? RQ_EPROTO : RQ_OK;
        if (m == NULL)
                return r;
        ask->from = (change_cursor) { .index = m->from_index, .sequence = m->from_sequence };
        ask->newest = m->newest;
        ask->filter = (change_filter) { .row_ids_only = m->row_ids_only, .as_rqlite = m->as_rqlite,
                                        .server_sent = m->server_sent, .last_index = m->last_index,
                                        .from_us = m->from_us, .until_us = m->until_us,
                                        .newest_us = newest_clock_us(s) };
        ask->form = m->form == RQ__CHANGES_READ__FORM__SUMS ? CHANGES_SUMMED : CHANGES_AS_LINES;
        ask->of_branch = m->branch.len > 0;
        set_limits(ask, m->max_bytes, m->wait_us);
        if (m->rights.len > 0 && m->form == RQ__CHANGES_READ__FORM__LINES) /* a plan is whole, or its load is refused */
                r = rq_buf_append(&ask->rights, m->rights.data, m->rights.len);
        if (is_merged(from))
                ask->filter.with_position = ipc_link_role(from->link) == IPC_GATEWAY;
        else
                ask->filter.reader = rights_decode(rq_buf_bytes(&ask->rights));
        for (size_t i = 0; i < m->n_tables && r >= 0; i++)
                r = change_ask_add_table(ask, rq_bytes_of(m->tables[i].data, m->tables[i].len));
        const bool is_for_plan = m->form >= RQ__CHANGES_READ__FORM__PLAN_1_BEGIN;
        if (is_for_plan)
                ask->form = CHANGES_BY_STEP;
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
        if (n->count >= ASKS_MAX) { /* it connects again, and asks again */
                ipc_link_close(link);
                return RQ_OK;
        }
        asker *from = malloc(sizeof *from);
        if (from == NULL)
                return RQ_ENOMEM;
        *from = (asker) { .link = link, .request_id = frame->request_id, .reader.ask = calloc(1, sizeof(change_ask)) };
        change_reader *reader = &from->reader;
        rq_list_append(&n->askers, &from->node);
        n->count++;
        const rq_err r = reader->ask == NULL       ? RQ_ENOMEM
                         : frame->payload.size > 0 ? read_json(frame->payload, reader->ask, &reader->database)
                                                   : read_message(n->store, from, frame, &reader->database);
        if (r < 0) {
                free_ask(from);
                asker_free(n, from);
                return r;
        }
        from->from = reader->ask->from;
        if (is_merged(from))
                merged_readers_add(n->merged, reader, from->message);
        else
                change_sources_add(n->sources, reader);
        return RQ_OK;
}

/* May free it. */
static void abandon(change_links *n, asker *a) {
        forget(n, a);
        if (is_merged(a))
                merged_readers_cancel(n->merged, &a->reader);
        else if (a->reader.ask != NULL)
                change_sources_end_soon(&a->reader);
}

void change_links_cancel(change_links *n, const ipc_link *link, uint64_t request_id) {
        change_plans_cancel(&n->plans, link, request_id);
        for (rq_list *at = n->askers.next; at != &n->askers; at = at->next) {
                asker *a = RQ_LIST_ENTRY(at, asker, node);
                if (a->link == link && a->request_id == request_id) {
                        abandon(n, a);
                        return;
                }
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
        for (rq_list *at = n->askers.next, *next; at != &n->askers; at = next) {
                asker *a = RQ_LIST_ENTRY(at, asker, node);
                next = at->next;
                if (a->link == link)
                        abandon(n, a);
        }
}

void change_links_applied(change_links *n, uint64_t number) {
        change_sources_applied(n->sources, number);
        merged_readers_applied(n->merged);
}

void change_links_replaced(change_links *n) {
        change_sources_replaced(n->sources);
        merged_readers_replaced(n->merged);
}

size_t change_links_subscribers(const change_links *n) { return change_subscribers_count(n->subscribers); }

/* --- life ------------------------------------------------------------------------------------- */

rq_err change_links_new(store *s, change_links **ret_links) {
        change_links *n = calloc(1, sizeof *n);
        if (n == NULL)
                return RQ_ENOMEM;
        n->store = s;
        rq_list_init(&n->askers);
        change_plans_init(&n->plans);
        rq_err r = change_subscribers_new(s, &n->subscribers);
        if (r >= 0)
                r = rq_timer_init(&n->send_again, rq_service_loop(s->service), on_send_again, n);
        if (r >= 0)
                r = change_sources_new(s, &n->plans, (change_source_events) { on_start, on_end, n }, &n->sources);
        if (r >= 0)
                r = merged_readers_new(s, on_merged_end, n, &n->merged);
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
        n->sources = change_sources_free(n->sources);
        n->merged = merged_readers_free(n->merged);
        n->subscribers = change_subscribers_free(n->subscribers);
        for (rq_list *at = n->askers.next, *next; at != &n->askers; at = next) {
                next = at->next;
                asker_free(n, RQ_LIST_ENTRY(at, asker, node));
        }
        if (n->send_again.event != NULL)
                rq_timer_done(&n->send_again);
        free(n);
        return NULL;
}
