#include "feed/change_feed.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "changes.pb-c.h"
#include "feed/table_filter.h"
#include "ipc/ipc_dealer.h"

enum {
        ASKED_BYTES      = 1024 * 1024,
        KEPT_BYTES       = 4 * 1024 * 1024,
        WAIT_US          = 10 * 1000 * 1000,
        SMALL_BODY_BYTES = 256,
};

struct change_feed {
        change_feed_options o;
        ipc_dealer *store;
        uint64_t request_id;
        uint64_t continuation; /* as in Changes */
        bool asked, looks; /* a question is open; it is FEED_LOOK */
        rq_buf lines;
};

static feed_outcome outcome_of(const change_feed *f, Rq__Changes__Outcome outcome) {
        return outcome == RQ__CHANGES__OUTCOME__OFF           ? FEED_OFF
               : outcome == RQ__CHANGES__OUTCOME__GONE        ? FEED_GONE
               : outcome == RQ__CHANGES__OUTCOME__NO_DATABASE ? FEED_NO_DATABASE
               : outcome == RQ__CHANGES__OUTCOME__RETRY       ? FEED_RETRY
               : outcome == RQ__CHANGES__OUTCOME__REFUSED     ? FEED_RETRY
               : f->looks                                     ? FEED_LOOKED
                                                              : FEED_READ;
}

static rq_err on_changes(void *arg, const ipc_frame *frame) {
        change_feed *f = arg;
        Rq__Changes *m = rq__changes__unpack(NULL, frame->body.size, frame->body.data);
        if (m == NULL)
                return RQ_EPROTO;
        const bool is_last = !m->more, is_known = f->asked && frame->request_id == f->request_id;
        change_feed_answer answer = {
                .outcome = outcome_of(f, m->outcome),
                .next = { .index = m->next_index, .sequence = m->next_sequence },
                .oldest = m->oldest_index, .applied = m->applied_index, .lines = frame->payload,
                .jump = m->jump_index, .lacks_changes = m->lacks_changes,
        };
        if (f->o.config->databases != NULL && m->continuation == 0)
                answer = (change_feed_answer) { .outcome = FEED_RETRY,
                                                .lines = rq_bytes_text("rq-store is of an older version: restart it") };
        if (is_known && is_last && answer.outcome == FEED_READ)
                f->continuation = m->continuation;
        rq__changes__free_unpacked(m, NULL);
        if (!is_known)
                return RQ_OK;
        if (answer.outcome == FEED_READ && (!is_last || f->lines.size > 0 || f->o.config->filters)) {
                rq_err r = rq_buf_append_bytes(&f->lines, frame->payload);
                if (r >= 0 && is_last && f->o.config->filters)
                        r = table_filter_lines(&f->o.config->table_filter, &f->lines);
                if (r < 0 || !is_last)
                        return r;
                answer.lines = rq_buf_bytes(&f->lines);
        }
        f->asked = false;
        f->o.on_answer(f->o.arg, &answer);
        if (f->lines.capacity > KEPT_BYTES)
                rq_buf_done(&f->lines);
        return RQ_OK;
}

static void tell_link(const change_feed *f) {
        if (f->o.on_link != NULL) /* else it is at its end */
                f->o.on_link(f->o.arg);
}

static void on_up(void *arg, ipc_role peer) {
        (void) peer;
        tell_link(arg);
}

static void on_down(void *arg, ipc_role peer) {
        change_feed *f = arg;
        (void) peer;
        change_feed_forget(f);
        tell_link(f);
}

void change_feed_ask(change_feed *f, uint64_t database, change_place from, feed_question question) {
        uint8_t packed[SMALL_BODY_BYTES];
        Rq__ChangesRead body = RQ__CHANGES_READ__INIT;
        if (f->asked || !ipc_dealer_is_up(f->store))
                return;
        body.database = database;
        body.from_index = from.index;
        body.from_sequence = from.sequence;
        body.max_bytes = ASKED_BYTES;
        body.wait_us = question == FEED_WAIT ? WAIT_US : 0;
        body.newest = f->looks = question == FEED_LOOK;
        body.databases = f->o.config->databases ?: body.databases;
        body.continuation = f->continuation;
        body.row_ids_only = f->o.config->row_ids_only;
        body.as_rqlite = !f->o.config->all_events;
        f->lines.size = 0;
        f->asked = ipc_dealer_send(f->store, IPC_CHANGES_READ, ++f->request_id,
                                   rq_bytes_of(packed, rq__changes_read__pack(&body, packed)), (rq_bytes) {0}) >= 0;
}

void change_feed_forget(change_feed *f) {
        f->asked = false;
        f->continuation = 0;
}

rq_err change_feed_new(const change_feed_options *options, change_feed **ret_feed) {
        static const ipc_dealer_rule rules[] = {
                { IPC_CHANGES, IPC_STORE, SMALL_BODY_BYTES, IPC_PAYLOAD_BYTES_MAX, on_changes },
        };
        change_feed *f = calloc(1, sizeof *f);
        if (f == NULL)
                return RQ_ENOMEM;
        f->o = *options;
        const ipc_identity self = { .role = IPC_CDC, .incarnation = rq_uuid_random() };
        const ipc_dealer_handlers handlers = {
                .rules = rules, .rule_count = 1, .on_up = on_up, .on_down = on_down, .arg = f,
        };
        const rq_err r = ipc_dealer_new(options->loop, options->run_dir_fd, IPC_STORE, &self, &handlers, &f->store);
        if (r < 0) {
                free(f);
                return r;
        }
        *ret_feed = f;
        return RQ_OK;
}

change_feed *change_feed_free(change_feed *f) {
        if (f == NULL)
                return NULL;
        f->o.on_link = NULL;
        (void) ipc_dealer_free(f->store);
        rq_buf_done(&f->lines);
        free(f);
        return NULL;
}
