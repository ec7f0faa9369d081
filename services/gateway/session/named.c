#include "session/named.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/hex.h"
#include "base/table.h"
#include "gateway.h"

enum { NODE_BYTES = RQ_UUID_BYTES / 2 };

struct named_session {
        rq_list node;            /* of all, the longest unused first */
        rq_uuid name;
        rq_hash128 owner;
        uint64_t used_us;
        session session;
        session_work *at_work;   /* NULL: nobody is */
        rq_list waiting;         /* works, in their order */
        uint32_t waiting_count, held;
        bool ended;              /* only those who are here already still know it */
};

struct named_sessions {
        rq_table by_name;
        rq_list all;
        rq_list ready;           /* works whose turn has come; they begin by themselves, not within another's end */
        rq_timer wake;
};

static session_work *work_of(rq_list *turn) { return RQ_LIST_ENTRY(turn, session_work, turn); }

static void on_wake(void *arg) {
        named_sessions *all = arg;
        while (!rq_list_empty(&all->ready)) {
                session_work *w = work_of(all->ready.next);
                rq_list_remove(&w->turn);
                w->client->state = EX_RECEIVING;
                w->in_line = false;
                w->begin(w, NULL);
        }
}

rq_err named_sessions_new(rq_loop *loop, named_sessions **ret_all) {
        named_sessions *all = calloc(1, sizeof *all);
        if (all == NULL)
                return RQ_ENOMEM;
        rq_list_init(&all->all);
        rq_list_init(&all->ready);
        const rq_err r = rq_timer_init(&all->wake, loop, on_wake, all);
        if (r < 0)
                free(all);
        else
                *ret_all = all;
        return r;
}

static uint64_t place_of(const rq_uuid *name) {
        uint64_t place;
        memcpy(&place, name->bytes + NODE_BYTES, sizeof place);
        return place;
}

static bool is_used(const named_session *n) { return n->at_work != NULL || n->waiting_count > 0 || n->held > 0; }

static void free_unused(named_session *n) {
        if (!n->ended || is_used(n))
                return;
        session_end(&n->session);
        free(n);
}

void named_end(gateway *gw, named_session *n) {
        if (n->ended)
                return;
        (void) rq_table_remove(&gw->named->by_name, place_of(&n->name));
        rq_list_remove(&n->node);
        n->ended = true;
        free_unused(n);
}

named_sessions *named_sessions_free(named_sessions *all) {
        if (all == NULL)
                return NULL;
        while (!rq_list_empty(&all->all)) {
                named_session *n = RQ_LIST_ENTRY(all->all.next, named_session, node);
                named_end(n->session.gw, n);
        }
        rq_table_done(&all->by_name);
        rq_timer_done(&all->wake);
        free(all);
        return NULL;
}

rq_bytes named_take_from_path(char **path, size_t *size) {
        enum { PREFIX = sizeof NAMED_PATH - 1, WHOLE = PREFIX + NAMED_BYTES };
        if (*size < PREFIX || memcmp(*path, NAMED_PATH, PREFIX) != 0)
                return (rq_bytes) {0};
        const char *name = *path + PREFIX, *end = memchr(name, '/', *size - PREFIX);
        if (end == NULL || end == name)
                return (rq_bytes) {0};
        const rq_bytes found = rq_bytes_of(name, (size_t) (end - name));
        *size -= PREFIX + found.size;
        *path += PREFIX + found.size;
        return found;
}

/* Those that nobody has asked for in a long time end. */
static void look_through(gateway *gw) {
        const uint64_t now_us = rq_clock_mono_us();
        for (rq_list *node = gw->named->all.next, *next; node != &gw->named->all; node = next) {
                named_session *n = RQ_LIST_ENTRY(node, named_session, node);
                next = node->next;
                if (now_us - n->used_us < NAMED_IDLE_S * UINT64_C(1000000))
                        return;
                if (!is_used(n))
                        named_end(gw, n);
        }
}

static void note_use(named_session *n) {
        n->used_us = rq_clock_mono_us();
        if (n->ended)
                return;
        rq_list_remove(&n->node);
        rq_list_append(&n->session.gw->named->all, &n->node);
}

named_session *named_new(gateway *gw, rq_hash128 owner) {
        look_through(gw);
        named_session *n = gw->named->by_name.count < NAMED_SESSIONS_MAX ? calloc(1, sizeof *n) : NULL;
        if (n == NULL)
                return NULL;
        n->name = rq_uuid_random();
        memcpy(n->name.bytes, gw->node.disk_uuid, NODE_BYTES);
        n->owner = owner;
        n->session.gw = gw;
        rq_list_init(&n->waiting);
        rq_list_init(&n->node);
        if (rq_table_put(&gw->named->by_name, place_of(&n->name), n) < 0) {
                free(n);
                return NULL;
        }
        note_use(n);
        return n;
}

void named_write(const named_session *n, char name[static NAMED_BYTES + 1]) {
        rq_hex_write(n->name.bytes, RQ_UUID_BYTES, name);
}

static bool read_name(rq_bytes text, rq_uuid *ret_name) {
        if (text.size != NAMED_BYTES)
                return false;
        for (size_t i = 0; i < RQ_UUID_BYTES; i++) {
                const int high = rq_hex_digit(text.data[2 * i]), low = rq_hex_digit(text.data[2 * i + 1]);
                if (high < 0 || low < 0)
                        return false;
                ret_name->bytes[i] = (uint8_t) (high << 4 | low);
        }
        return true;
}

named_session *named_find(gateway *gw, rq_bytes text, rq_hash128 owner, named_refusal *ret_refusal) {
        static const uint8_t unknown[NODE_BYTES] = {0}; /* it began while rq-consensus was away */
        rq_uuid name;
        look_through(gw);
        const bool readable = read_name(text, &name);
        named_session *n = readable ? rq_table_get(&gw->named->by_name, place_of(&name)) : NULL;
        if (n != NULL && rq_uuid_equal(&n->name, &name) && memcmp(&n->owner, &owner, sizeof owner) == 0)
                return n;
        const bool is_elsewhere = readable && gw->node.known && memcmp(name.bytes, unknown, NODE_BYTES) != 0 &&
                                  memcmp(name.bytes, gw->node.disk_uuid, NODE_BYTES) != 0;
        *ret_refusal = (named_refusal) {
                .status = is_elsewhere ? 421 : 404,
                .text = is_elsewhere ? "this session is at another node: send its requests to the one that named it"
                                     : "no such session: it was ended, nothing came for 10 minutes, or its node was "
                                       "restarted. Nothing was done. POST /session begins a new one",
        };
        return NULL;
}

bool named_in_transaction(const named_session *n) { return n->session.in_transaction && !n->session.lost; }

bool named_goes_on(const gateway *gw, rq_bytes text) {
        rq_uuid name;
        const named_session *n = read_name(text, &name) ? rq_table_get(&gw->named->by_name, place_of(&name)) : NULL;
        return n != NULL && named_in_transaction(n);
}

void named_roll_back(named_session *n) {
        if (n->at_work == NULL)
                session_roll_back(&n->session);
}

void named_hold(named_session *n) { n->held++; }

void named_release(named_session *n) {
        n->held--;
        note_use(n);
        free_unused(n);
}

/* --- turns --------------------------------------------------------------------------- */

static void stop_waiting(session_work *w) {
        rq_list_remove(&w->turn);
        w->named->waiting_count--;
        wheel_cancel(&w->client->gw->deadlines, &w->client->deadline);
}

static void on_late(exchange *client) {
        session_work *w = client->work;
        named_session *n = w->named;
        stop_waiting(w);
        client->state = EX_RECEIVING;
        w->in_line = false;
        w->named = NULL;
        free_unused(n);
        w->begin(w, &(named_refusal) { 503, "other requests of this session are still under way: nothing was done, "
                                            "try again" });
}

static const exchange_wait for_turn = { .on_deadline = on_late };

void named_enter(named_session *n, session_work *w,
                 void (*begin)(session_work *work, const named_refusal *refusal)) {
        const uint64_t now_us = rq_clock_mono_us();
        w->begin = begin;
        rq_list_init(&w->turn);
        if (n->at_work != NULL && n->waiting_count >= NAMED_WAITING_MAX) {
                begin(w, &(named_refusal) { 503, "100 requests wait for this session: nothing was done, try again" });
                return;
        }
        w->named = n;
        w->session = &n->session;
        if (n->at_work == NULL) {
                n->at_work = w;
                begin(w, NULL);
                return;
        }
        n->waiting_count++;
        w->in_line = true;
        rq_list_append(&n->waiting, &w->turn);
        exchange_hold(w->client, &for_turn, w->client->deadline_us > now_us ? w->client->deadline_us - now_us : 0);
}

void named_leave(session_work *w) {
        named_session *n = w->named;
        if (n == NULL)
                return;
        if (n->at_work != w) {
                stop_waiting(w);
        } else {
                rq_list_remove(&w->turn); /* it may not have begun yet */
                n->at_work = NULL;
                note_use(n);
        }
        w->named = NULL;
        w->in_line = false;
        if (n->at_work == NULL && !rq_list_empty(&n->waiting)) {
                session_work *next = work_of(n->waiting.next);
                named_sessions *all = n->session.gw->named;
                stop_waiting(next);
                n->at_work = next;
                rq_list_append(&all->ready, &next->turn);
                rq_timer_set(&all->wake, 0);
        }
        free_unused(n);
}
