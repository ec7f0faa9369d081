/* /db/undo: changes of rows are taken back (docs/undo.md).
 *
 *   GET   which requests have changed most rows, and what would be taken back
 *   POST  takes them back, as a load
 *
 * POST /db/branches/ID/apply goes the same way, with the changes of a branch.
 *
 * The store of this node gives them, from what it keeps for /db/changes. */
#include <stdio.h>

#include "api/endpoint.h"
#include "backend.h"
#include "base/clock.h"
#include "change_tables.h"
#include "changes.pb-c.h"
#include "load_changes.h"
#include "loads.h"
#include "moment.h"

enum {
        UNDO_MINOR     = 15,
        ANSWER_WAIT_US = 60 * 1000 * 1000, /* all that is kept may have to be read */
        PIECES_BYTES   = 1024 * 1024,
        WORDS_BYTES    = 320,
};

#define HOUR_AGO "-1h"

typedef struct undo_request {
        load_request load;                  /* of POST */
        uint64_t next_index, next_sequence, last_index;
        uint64_t from_us, until_us;         /* of GET */
        bool sums;
} undo_request;

_Static_assert(sizeof(undo_request) <= EXCHANGE_OWN_BYTES, "it has its place in the exchange");

/* --- the store ------------------------------------------------------------------------------ */

static rq_err send_ask(exchange *ex, ipc_link *store) {
        const undo_request *r = exchange_own(ex);
        ProtobufCBinaryData tables[CHANGE_TABLES_MAX];
        Rq__ChangesRead m = RQ__CHANGES_READ__INIT;
        m.from_index = r->next_index;
        m.from_sequence = r->next_sequence;
        m.last_index = r->last_index;
        m.from_us = r->from_us;
        m.until_us = r->until_us;
        m.form = r->sums ? RQ__CHANGES_READ__FORM__SUMS : RQ__CHANGES_READ__FORM__TO_TAKE_BACK;
        m.max_bytes = PIECES_BYTES;
        m.branch = (ProtobufCBinaryData) { ex->params.branch.size, (uint8_t *) (uintptr_t) ex->params.branch.data };
        m.newest = ex->params.has_branch && r->last_index == 0;
        m.n_tables = change_tables_split(ex->params.tables, tables);
        m.tables = tables;
        return change_tables_ask(store, ex->id, &m);
}

static void refuse(exchange *ex, unsigned status, const char *text) {
        const undo_request *r = exchange_own(ex);
        if (r->load.load != NULL)
                load_fail(ex, status, text);
        else if (status == 503)
                api_answer_try_later(ex, text);
        else
                api_answer_text(ex, status, text);
}

static const char *against_branch(const Rq__Changes *m, unsigned *ret_status) {
        *ret_status = m->outcome == RQ__CHANGES__OUTCOME__OFF ? 404 : 409;
        switch (m->outcome) {
        case RQ__CHANGES__OUTCOME__OFF: return "no such branch at this node";
        case RQ__CHANGES__OUTCOME__GONE: return "nothing was applied: the branch has more changes than it keeps";
        case RQ__CHANGES__OUTCOME__REPLACED:
                return "nothing was applied: the branch has changed the schema. Send these statements to the database";
        default: return NULL;
        }
}

/* Says why there are no such changes. True: it was said. */
static bool refused(exchange *ex, const Rq__Changes *m) {
        const undo_request *r = exchange_own(ex);
        char words[WORDS_BYTES];
        unsigned status;
        const char *against = ex->params.has_branch ? against_branch(m, &status) : NULL;
        if (against != NULL) {
                refuse(ex, status, against);
                return true;
        }
        switch (m->outcome) {
        case RQ__CHANGES__OUTCOME__OFF:
                refuse(ex, 404, "no history is kept, so nothing can be taken back: `rqctl history on` or PUT "
                                "/db/history has all nodes keep it from now on. What was before is in the backups");
                return true;
        case RQ__CHANGES__OUTCOME__GONE:
                (void) snprintf(words, sizeof words,
                                "this node has changes from index %llu on: ask another node, or restore a backup. "
                                "-history-time and -changes-limit say how much is kept",
                                (unsigned long long) m->oldest_index);
                refuse(ex, 410, words);
                return true;
        case RQ__CHANGES__OUTCOME__REPLACED:
                (void) snprintf(words, sizeof words,
                                "the request at index %llu has loaded another database: what was before it is in a "
                                "backup with as_of=%llu, or in an older backup. Take back what is behind it by itself",
                                (unsigned long long) m->next_index, (unsigned long long) m->next_index - 1);
                refuse(ex, 409, words);
                return true;
        default:
                break;
        }
        if (!r->sums && r->last_index > m->applied_index) {
                (void) snprintf(words, sizeof words, "this node has no entry %llu yet: its last one is %llu",
                                (unsigned long long) r->last_index, (unsigned long long) m->applied_index);
                refuse(ex, 400, words);
                return true;
        }
        return false;
}

static void answer_sums(exchange *ex, const Rq__Changes *m, rq_bytes sums) {
        rq_buf document = {0};
        rq_err e = rq_buf_append_bytes(&document, sums);
        if (e >= 0)
                e = rq_buf_printf(&document, ",\"oldest\":%llu}\n", (unsigned long long) m->oldest_index);
        if (e >= 0) {
                api_answer_json(ex, &document);
                return;
        }
        rq_buf_done(&document);
        api_answer_try_later(ex, "out of memory");
}

static void go_on(exchange *ex) {
        const undo_request *r = exchange_own(ex);
        load_go_on(ex, r->next_index > r->last_index);
}

static rq_err on_reply(exchange *ex, ipc_link *link, const ipc_frame *frame) {
        undo_request *r = exchange_own(ex);
        Rq__Changes *m = rq__changes__unpack(NULL, frame->body.size, frame->body.data);
        (void) link;
        if (m == NULL)
                return RQ_EPROTO;
        if (refused(ex, m)) {
                rq__changes__free_unpacked(m, NULL);
                return RQ_OK;
        }
        if (r->sums) {
                answer_sums(ex, m, frame->payload);
        } else if (ex->params.has_branch && r->last_index == 0) { /* it was asked how far the branch is */
                r->last_index = m->applied_index;
                ex->go_on = go_on;
                exchange_go_on(ex);
        } else if (load_fed(ex, frame->payload) < 0) {
                refuse(ex, 503, "out of memory, nothing was taken back");
        } else if (!m->more) {
                r->next_index = m->next_index;
                r->next_sequence = m->next_sequence;
                ex->go_on = go_on;
                exchange_go_on(ex);
        }
        rq__changes__free_unpacked(m, NULL);
        return RQ_OK;
}

static void no_store(exchange *ex) { refuse(ex, 503, "rq-store does not answer, nothing was done, try again"); }

static void on_deadline(exchange *ex) {
        backend_cancel(ex->gw, ex->id);
        no_store(ex);
}

static void on_link_down(exchange *ex, ipc_role role) {
        if (role == IPC_STORE)
                no_store(ex);
}

static const exchange_wait for_changes = { .on_deadline = on_deadline, .reply = IPC_CHANGES, .on_reply = on_reply,
                                           .on_link_down = on_link_down },
                           for_nothing = { .on_deadline = no_store };

static void ask(exchange *ex) {
        ipc_link *store = ipc_connector_link(ex->gw->store);
        const bool sent = store != NULL && ipc_link_protocol_minor(store) >= UNDO_MINOR && send_ask(ex, store) >= 0;
        exchange_hold(ex, sent ? &for_changes : &for_nothing, sent ? ANSWER_WAIT_US : 0);
}

/* --- what is asked ------------------------------------------------------------------------------- */

/* Reads from and to. False: the client was answered. */
static bool read_span(exchange *ex, rq_bytes from, moment *ret_from, moment *ret_to) {
        const uint64_t now_us = rq_clock_wall_us();
        const rq_bytes to = ex->params.to;
        *ret_to = (moment) {0};
        if (!moment_read(from, now_us, ret_from) || (to.size > 0 && !moment_read(to, now_us, ret_to))) {
                api_answer_text(ex, 400,
                                "from and to are each the index of a request, a time before now as in -10m, or one in "
                                "UTC as in 2026-12-20T16:05:00Z");
                return false;
        }
        if (to.size == 0 && ret_from->index > 0)
                *ret_to = *ret_from;
        if (!change_tables_fit(ex->params.tables)) {
                api_answer_text(ex, 400, CHANGE_TABLES_TOO_MANY);
                return false;
        }
        return true;
}

static void look(exchange *ex) {
        undo_request *r = exchange_own(ex);
        moment from, to;
        if (!read_span(ex, ex->params.from.size > 0 ? ex->params.from : rq_bytes_text(HOUR_AGO), &from, &to))
                return;
        r->sums = true;
        r->next_index = from.index;
        r->from_us = from.clock_us;
        r->last_index = to.index;
        r->until_us = to.clock_us;
        ask(ex);
}

/* Undoes the entries that the client has seen: times would mean other requests by now. */
static void take_back(exchange *ex) {
        undo_request *r = exchange_own(ex);
        moment from, to;
        if (ex->params.from.size == 0) {
                api_answer_text(ex, 400, "from says which request is to be taken back: GET /db/undo lists the largest "
                                         "ones");
                return;
        }
        if (!read_span(ex, ex->params.from, &from, &to))
                return;
        if (from.index == 0 || to.index == 0 || from.index > to.index) {
                api_answer_text(ex, 400, "from and to are the indexes that GET /db/undo has told, the lower one first");
                return;
        }
        r->next_index = from.index;
        r->last_index = to.index;
        load_begin_fed(ex, rq_bytes_of(LOAD_CHANGES_MAGIC, LOAD_CHANGES_MAGIC_BYTES), ask);
}

static void apply_branch(exchange *ex) {
        undo_request *r = exchange_own(ex);
        moment to = {0};
        if (ex->params.tables.size > 0 || ex->params.from.size > 0 ||
            (ex->params.to.size > 0 && (!moment_read(ex->params.to, 0, &to) || to.index == 0))) {
                api_answer_text(ex, 400, "a branch is applied from its beginning on, with all tables. to is an index "
                                         "of its changes");
                return;
        }
        r->next_index = 1;
        r->last_index = to.index;
        load_begin_fed(ex, rq_bytes_of(LOAD_BRANCH_MAGIC, LOAD_CHANGES_MAGIC_BYTES), ask);
}

static void gone(exchange *ex) {
        const undo_request *r = exchange_own(ex);
        if (exchange_waits_for(ex, &for_changes))
                backend_cancel(ex->gw, ex->id);
        if (r->load.load != NULL)
                load_gone(ex);
        else
                exchange_free(ex);
}

const endpoint_functions undo_look_endpoint = { .complete = look, .gone = gone },
                         undo_endpoint = { .complete = take_back, .gone = gone };
const endpoint_functions branch_apply_endpoint = { .complete = apply_branch, .gone = gone };
