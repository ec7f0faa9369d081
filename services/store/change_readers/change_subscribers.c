#include "change_readers/change_subscribers.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/list.h"
#include "changes/change_asks.h"

enum {
        TOPICS_BYTES_MAX = 64 * 1024,         /* of one subscriber */
        ANSWER_BYTES     = 256 * 1024,
        QUEUE_BYTES_MAX  = 1024 * 1024,       /* what it hasn't read; then it is waited for */
        WAIT_US          = 60 * 1000 * 1000,
};

typedef struct subscriber {
        rq_list node;
        ipc_link *link;     /* NULL: it has gone, and the ask is still to come back */
        rq_buf topics;      /* each behind its size_t */
        change_cursor from;
        change_ask *ask;    /* under way; NULL: none is */
        bool is_off;        /* it was told that no changes are kept */
} subscriber;

struct change_subscribers {
        store *store;
        rq_wake wake;
        change_asks *asks;  /* made for the first subscriber */
        database_use use;   /* of the default database, from then on */
        rq_list all;
};

static change_log *log_of(const change_subscribers *n) {
        return database_changes(n->store->db);
}

static void forget(subscriber *s) {
        rq_list_remove(&s->node);
        rq_buf_done(&s->topics);
        free(s);
}

/* --- topics --------------------------------------------------------------------------------- */

/* Moves *at behind the next one. False: there is none. */
static bool next_topic(const subscriber *s, size_t *at, rq_bytes *ret_topic) {
        size_t size;
        if (*at >= s->topics.size)
                return false;
        memcpy(&size, s->topics.data + *at, sizeof size);
        *ret_topic = rq_bytes_of(s->topics.data + *at + sizeof size, size);
        *at += sizeof size + size;
        return true;
}

/* *ret_at: where it begins. */
static bool find_topic(const subscriber *s, rq_bytes topic, size_t *ret_at) {
        rq_bytes found;
        for (size_t at = *ret_at = 0; next_topic(s, &at, &found); *ret_at = at)
                if (rq_bytes_equal(found, topic))
                        return true;
        return false;
}

/* --- what it gets ------------------------------------------------------------------------------ */

/* What is of no table comes under the first topic: the socket at the other end drops what it hasn't subscribed to. */
static rq_err publish(const subscriber *s, rq_bytes table, rq_bytes line) {
        size_t at = 0;
        if (table.size == 0)
                (void) next_topic(s, &at, &table);
        return ipc_link_send(s->link, IPC_CHANGES, 0, table, line);
}

static void say(const subscriber *s, rq_bytes table, uint64_t index, const char *error) {
        RQ_CLEANUP(rq_buf_done) rq_buf line = {0};
        rq_err r = rq_buf_printf(&line, "{\"index\":%" PRIu64 ",\"commit_timestamp\":%" PRIu64
                                        ",\"events\":[{\"error\":\"%s\"}]}", index, rq_clock_wall_us() / 1000, error);
        if (r >= 0)
                r = publish(s, table, rq_buf_bytes(&line));
        if (r < 0)
                ipc_link_close(s->link);
}

static void publish_all(const subscriber *s, rq_bytes lines) {
        for (size_t at = 0; at < lines.size;) {
                change_topic topic;
                memcpy(&topic, lines.data + at, sizeof topic);
                const rq_bytes table = rq_bytes_of(lines.data + at + sizeof topic, topic.name_bytes);
                const uint8_t *line = table.data + table.size;
                const rq_err r = publish(s, table, rq_bytes_of(line, topic.line_bytes - 1)); /* without its end */
                if (r == RQ_ETOOBIG)
                        say(s, table, topic.index, "a change is too large for a message: read the table anew");
                else if (r < 0)
                        ipc_link_close(s->link);
                at += sizeof topic + topic.name_bytes + topic.line_bytes;
        }
}

static void tell_gap(subscriber *s, const change_ask *ask) {
        char text[128];
        const uint64_t first = ask->from.index, next = ask->span.oldest > first ? ask->span.oldest
                                                       : ask->span.newest >= first ? ask->span.newest + 1
                                                                                   : first + 1;
        (void) snprintf(text, sizeof text,
                        "changes from index %" PRIu64 " to %" PRIu64 " are missing: read the tables anew", first,
                        next - 1);
        say(s, (rq_bytes) {0}, next - 1, text);
        s->from = (change_cursor) { .index = next };
}

/* --- asks ------------------------------------------------------------------------------------------- */

static rq_err make_ask(const subscriber *s, change_ask **ret_ask) {
        change_ask *ask = calloc(1, sizeof *ask);
        rq_err r = ask == NULL ? RQ_ENOMEM : RQ_OK;
        rq_bytes topic;
        for (size_t at = 0; r >= 0 && next_topic(s, &at, &topic);)
                r = change_ask_add_table(ask, topic);
        if (r < 0) {
                change_ask_free(ask);
                return r;
        }
        ask->from = s->from;
        ask->filter.by_table = true;
        ask->filter.bytes_max = ANSWER_BYTES;
        ask->until_us = rq_clock_mono_us() + WAIT_US;
        *ret_ask = ask;
        return RQ_OK;
}

static void ask_on(change_subscribers *n, subscriber *s) {
        if (s->ask != NULL || s->link == NULL || !ipc_link_is_up(s->link) || s->topics.size == 0 ||
            ipc_link_queued_bytes(s->link) >= QUEUE_BYTES_MAX || n->store->stopping ||
            registry_enter(&n->use) == NULL ||
            (s->is_off && !change_log_followed_get(log_of(n)).on))
                return;
        s->is_off = false;
        rq_err r = n->asks == NULL ? change_asks_new(log_of(n), &n->wake, &n->asks) : RQ_OK;
        if (r >= 0)
                r = make_ask(s, &s->ask);
        if (r < 0) {
                ipc_link_close(s->link);
                return;
        }
        s->ask->asker = s;
        change_asks_add(n->asks, s->ask);
}

static void ask_all(change_subscribers *n) {
        for (rq_list *at = n->all.next; at != &n->all; at = at->next)
                ask_on(n, RQ_LIST_ENTRY(at, subscriber, node));
}

static void take_answer(subscriber *s, const change_ask *ask) {
        s->from = ask->from;
        if (s->topics.size == 0) /* it wants nothing any more */
                return;
        publish_all(s, rq_buf_bytes(&ask->lines));
        if (ask->answer == CHANGES_GONE) {
                tell_gap(s, ask);
        } else if (ask->answer == CHANGES_OFF) {
                s->is_off = true;
                s->from = (change_cursor) {0}; /* once they are kept: all of them */
                say(s, (rq_bytes) {0}, ask->from.index, "changes aren't switched on: PUT /db/changes");
        }
}

static void on_answers(void *arg) {
        change_subscribers *n = arg;
        for (change_ask *ask = n->asks != NULL ? change_asks_take(n->asks) : NULL, *next; ask != NULL; ask = next) {
                subscriber *s = ask->asker;
                next = ask->next;
                s->ask = NULL;
                if (s->link != NULL)
                        take_answer(s, ask);
                change_ask_free(ask);
                if (s->link != NULL)
                        ask_on(n, s);
                else
                        forget(s);
        }
}

/* The ask at hand comes back soon, and the next one knows better. */
static void ask_anew(change_subscribers *n, subscriber *s) {
        if (s->ask == NULL) {
                ask_on(n, s);
                return;
        }
        s->ask->until_us = 0;
        change_asks_look(n->asks);
}

/* --- who subscribes ------------------------------------------------------------------------------------ */

static subscriber *find(const change_subscribers *n, const ipc_link *link) {
        for (rq_list *at = n->all.next; at != &n->all; at = at->next)
                if (RQ_LIST_ENTRY(at, subscriber, node)->link == link)
                        return RQ_LIST_ENTRY(at, subscriber, node);
        return NULL;
}

rq_err change_subscribers_add(change_subscribers *n, ipc_link *link, rq_bytes topic) {
        subscriber *s = find(n, link);
        size_t at;
        if (n->use.slot == NULL && registry_use(n->store->registry, DEFAULT_DATABASE, &n->use) < 0)
                return RQ_ENOMEM;
        if (s == NULL) {
                s = calloc(1, sizeof *s);
                if (s == NULL)
                        return RQ_ENOMEM;
                s->link = link;
                rq_list_append(&n->all, &s->node);
        }
        if (find_topic(s, topic, &at))
                return RQ_OK;
        if (s->topics.size + sizeof topic.size + topic.size > TOPICS_BYTES_MAX)
                return RQ_ETOOBIG;
        if (s->topics.size == 0)
                s->from = (change_cursor) { .index = n->store->db->state.index + 1 };
        rq_err r = rq_buf_reserve(&s->topics, sizeof topic.size + topic.size);
        if (r < 0)
                return r;
        (void) rq_buf_append(&s->topics, &topic.size, sizeof topic.size);
        (void) rq_buf_append_bytes(&s->topics, topic);
        ask_anew(n, s);
        return RQ_OK;
}

void change_subscribers_remove(change_subscribers *n, const ipc_link *link, rq_bytes topic) {
        subscriber *s = find(n, link);
        const size_t size = sizeof topic.size + topic.size;
        size_t at;
        if (s == NULL || !find_topic(s, topic, &at))
                return;
        memmove(s->topics.data + at, s->topics.data + at + size, s->topics.size - at - size);
        s->topics.size -= size;
        ask_anew(n, s);
}

void change_subscribers_written(change_subscribers *n, const ipc_link *link) {
        subscriber *s = find(n, link);
        if (s != NULL)
                ask_on(n, s);
}

void change_subscribers_down(change_subscribers *n, const ipc_link *link) {
        subscriber *s = find(n, link);
        if (s == NULL)
                return;
        s->link = NULL;
        if (s->ask != NULL)
                ask_anew(n, s);
        else
                forget(s);
}

size_t change_subscribers_count(const change_subscribers *n) {
        size_t count = 0;
        for (const rq_list *at = n->all.next; at != &n->all; at = at->next)
                count += RQ_LIST_ENTRY(at, subscriber, node)->link != NULL;
        return count;
}

/* --- life -------------------------------------------------------------------------------------------------- */

static void end_asks(change_subscribers *n) {
        if (n->asks == NULL)
                return;
        change_asks *asks = n->asks;
        change_asks_stop(asks);
        for (change_ask *ask = change_asks_take(asks), *next; ask != NULL; ask = next) {
                subscriber *s = ask->asker;
                next = ask->next;
                s->ask = NULL;
                if (s->link != NULL)
                        take_answer(s, ask);
                else
                        forget(s);
                change_ask_free(ask);
        }
        n->asks = change_asks_free(asks);
}

static void on_use_event(database_use *use, use_event event) {
        change_subscribers *n = RQ_LIST_ENTRY(use, change_subscribers, use);
        if (event == USE_FAILED || registry_must_leave(use)) { /* after a failure the service ends */
                end_asks(n);
                registry_leave(use);
                return;
        }
        ask_all(n); /* changes may have been switched on */
        if (n->asks != NULL)
                change_asks_look(n->asks);
}

rq_err change_subscribers_new(store *s, change_subscribers **ret_subscribers) {
        change_subscribers *n = calloc(1, sizeof *n);
        if (n == NULL)
                return RQ_ENOMEM;
        n->store = s;
        n->use.on_event = on_use_event;
        rq_list_init(&n->all);
        rq_err r = rq_wake_init(&n->wake, rq_service_loop(s->service), on_answers, n);
        if (r < 0) {
                (void) change_subscribers_free(n);
                return r;
        }
        *ret_subscribers = n;
        return RQ_OK;
}

change_subscribers *change_subscribers_free(change_subscribers *n) {
        if (n == NULL)
                return NULL;
        end_asks(n);
        registry_release(&n->use);
        while (!rq_list_empty(&n->all))
                forget(RQ_LIST_ENTRY(n->all.next, subscriber, node));
        if (n->wake.event != NULL)
                rq_wake_done(&n->wake);
        free(n);
        return NULL;
}
