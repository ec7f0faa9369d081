/* Undo and branch apply (docs/undo.md, docs/branches.md).
 *
 *   GET /db/undo                 which requests have changed most rows, and what they have changed
 *   GET /db/undo?plan            what the POST would do: the store executes the plan on a private copy
 *   POST /db/undo                reverts them
 *   POST /db/branches/ID/apply   makes the changes of a branch in the database
 *
 * For a POST, this node's store writes a plan, which goes through the log as a load. The plan must account for every
 * write before its last chunk, so the store decides under the write lock (writers.h), after all earlier writes are
 * applied here. */
#include <stdio.h>

#include "base/clock.h"
#include "base/database_settings.h"
#include "changes.pb-c.h"
#include "cluster/backend_results.h"
#include "cluster/change_tables.h"
#include "cluster/database_names.h"
#include "cluster/loads.h"
#include "cluster/writers.h"
#include "core/moment.h"
#include "load/load_limit.h"
#include "load_changes.h"
#include "record.h"
#include "request/endpoint.h"
#include "request/shares.h"
#include "routing_hint.h"
#include "state/gateway.h"

enum {
        ANSWER_WAIT_US = 60 * 1000 * 1000, /* all that is kept may have to be read */
        PIECES_BYTES   = 1024 * 1024,
        LOCKED_BYTES   = 256 * 1024,       /* so much of the plan may be left to send under the write lock */
        WORDS_BYTES    = 400,
};

#define HOUR_AGO "-1h"

typedef struct undo_request {
        load_request load;                  /* of POST */
        uint64_t first_index, last_index;
        uint64_t from_us, until_us;         /* of GET */
        Rq__ChangesRead__Form form;         /* of the next question to the store */
        uint64_t unflushed_bytes;
        bool is_preview;
} undo_request;

_Static_assert(sizeof(undo_request) <= EXCHANGE_OWN_BYTES, "it has its place in the exchange");

static const char *nothing_done(const exchange *ex) {
        return ex->params.has_branch ? "nothing was applied" : "nothing was undone";
}

/* --- refusals --------------------------------------------------------------------------------- */

static void refuse(exchange *ex, unsigned status, error_code error, const char *text) {
        const undo_request *r = exchange_own(ex);
        if (r->load.load != NULL)
                load_give_up(ex, status, error, text);
        else if (status == 503)
                api_refuse_for_now(ex, error, text);
        else
                api_refuse(ex, status, error, text);
}

static error_code code_of(unsigned status) {
        switch (status) {
        case 400: return ERROR_INVALID_REQUEST;
        case 404: return ERROR_NOT_FOUND;
        case 409: return ERROR_CONFLICT;
        case 410: return ERROR_GONE;
        default: return ERROR_LOAD_ABORTED;
        }
}

/* These two return the status, or 0 if the outcome is no refusal of theirs. */
static unsigned explain_for_branch(const Rq__Changes *m, char words[static WORDS_BYTES]) {
        const char *why;
        switch (m->outcome) {
        case RQ__CHANGES__OUTCOME__OFF:
                (void) snprintf(words, WORDS_BYTES, "no such branch at this node. " ROUTING_HINT);
                return 404;
        case RQ__CHANGES__OUTCOME__GONE:
                why = "the branch has more changes than it keeps";
                break;
        case RQ__CHANGES__OUTCOME__BRANCH_SCHEMA:
                why = "the branch has changed the schema. Send these statements to the database";
                break;
        case RQ__CHANGES__OUTCOME__REPLACED:
                why = "another database was loaded after the branch was created. Repeat the work on a new branch";
                break;
        case RQ__CHANGES__OUTCOME__BASE_GONE:
                why = "this node no longer has all changes since the branch's state (see -changes-limit), so conflicts "
                      "can't be ruled out. Repeat the work on a new branch";
                break;
        case RQ__CHANGES__OUTCOME__TOO_MANY:
                why = "millions of the branch's rows have been changed in the database since";
                break;
        default:
                return 0;
        }
        (void) snprintf(words, WORDS_BYTES, "nothing was applied: %s", why);
        return 409;
}

static unsigned explain_for_undo(const Rq__Changes *m, char words[static WORDS_BYTES]) {
        switch (m->outcome) {
        case RQ__CHANGES__OUTCOME__OFF:
                (void) snprintf(words, WORDS_BYTES,
                                "no history is kept, so nothing can be undone: enable it with `rqctl history on` or "
                                "PUT /db/history, at this database's URL. For earlier states, restore a backup");
                return 404;
        case RQ__CHANGES__OUTCOME__GONE:
                (void) snprintf(words, WORDS_BYTES,
                                "this node's changes start at index %llu: ask another node, or restore a backup. A "
                                "node that joined or caught up from a snapshot has no earlier changes; otherwise "
                                "-history-time and -changes-limit set the retention",
                                (unsigned long long) m->oldest_index);
                return 410;
        case RQ__CHANGES__OUTCOME__REPLACED:
                (void) snprintf(words, WORDS_BYTES,
                                "the request at index %llu has loaded another database, so only later requests can be "
                                "undone. The former database is in a backup with as_of=%llu, or in an older backup",
                                (unsigned long long) m->next_index, (unsigned long long) m->next_index - 1);
                return 409;
        case RQ__CHANGES__OUTCOME__TOO_MANY:
                (void) snprintf(words, WORDS_BYTES, "nothing was undone: millions of these rows have been changed "
                                "since. Choose fewer tables or requests");
                return 409;
        default:
                return 0;
        }
}

/* True: the request was refused. */
static bool refused(exchange *ex, const Rq__Changes *m) {
        const undo_request *r = exchange_own(ex);
        const bool of_plan = r->form != RQ__CHANGES_READ__FORM__SUMS;
        char words[WORDS_BYTES];
        if (m->outcome == RQ__CHANGES__OUTCOME__NO_DATABASE) {
                refuse(ex, 404, ERROR_NO_DATABASE, FAILURE_DROPPED_TEXT);
                return true;
        }
        if (m->damaged) {
                failure_answer damage;
                failure_answer_of_damage(ex->database_name.text, &damage);
                refuse(ex, damage.status, damage.error, damage.text);
                return true;
        }
        if (m->outcome == RQ__CHANGES__OUTCOME__RETRY && (!of_plan || m->applied_index == 0)) {
                refuse(ex, 503, ERROR_UNAVAILABLE, "this node cannot read the changes of this database now, try again");
                return true;
        }
        unsigned status = ex->params.has_branch ? explain_for_branch(m, words) : explain_for_undo(m, words);
        if (status == 0 && of_plan && r->last_index > m->applied_index) {
                (void) snprintf(words, sizeof words, "this node has no entry %llu yet: the database's last is %llu",
                                (unsigned long long) r->last_index, (unsigned long long) m->applied_index);
                status = 400;
        } else if (status == 0 && of_plan && m->outcome < RQ__CHANGES__OUTCOME__PLAN_PART) {
                (void) snprintf(words, sizeof words, "%s: a migration or another write came in between, or rq-store "
                                                     "could not prepare the changes (see its log), try again",
                                nothing_done(ex));
                status = 503;
        }
        if (status != 0)
                refuse(ex, status, code_of(status), words);
        return status != 0;
}

/* --- the store ------------------------------------------------------------------------------ */

static rq_err send_ask(exchange *ex, ipc_link *store) {
        const undo_request *r = exchange_own(ex);
        Rq__ChangesRead m = RQ__CHANGES_READ__INIT;
        m.from_index = r->first_index;
        m.last_index = r->last_index;
        m.from_us = r->from_us;
        m.until_us = r->until_us;
        m.form = r->form;
        m.max_bytes = PIECES_BYTES;
        m.strict = ex->params.strict;
        m.force = ex->params.force;
        m.preview = r->is_preview;
        return change_tables_ask(ex, store, m);
}

static void answer_sums(exchange *ex, const Rq__Changes *m, rq_bytes sums) {
        static const char incomplete[] = ",\"incomplete\":true"; /* in a JSON string, its quotes would be escaped */
        if (ex->params.complete && memmem(sums.data, sums.size, incomplete, sizeof incomplete - 1) != NULL) {
                refuse(ex, 410, ERROR_GONE, "this node's changes start after that time: ask another node, or omit "
                                            "complete to get those that it has");
                return;
        }
        rq_buf document = {0};
        rq_err e = rq_buf_append_bytes(&document, sums);
        if (e >= 0 && ex->params.strict) /* tells the client that no node would ignore it */
                e = rq_buf_append_text(&document, ",\"strict\":true");
        if (e >= 0)
                e = rq_buf_printf(&document, ",\"oldest\":%llu}\n", (unsigned long long) m->oldest_index);
        api_answer_json(ex, e, &document);
}

static void ask(exchange *ex);

/* The store's response can't know of the size limit, which the gateway applies. */
static void take_preview(exchange *ex, const Rq__Changes *m, rq_bytes response) {
        load_limit limit = { .limit_bytes = ex->facts.size_limit, .is_exceeded = ex->facts.is_above_limit };
        char problem[LOAD_LIMIT_PROBLEM_BYTES], words[WORDS_BYTES];
        rq_buf document = {0};
        load_limit_set_growth(&limit, m->growth_bytes);
        if (limit.limit_bytes != 0 && load_limit_refuses(&limit, problem)) {
                (void) snprintf(words, sizeof words, "%s: %s", nothing_done(ex), problem);
                refuse(ex, 507, ERROR_DATABASE_FULL, words);
        } else if (m->outcome == RQ__CHANGES__OUTCOME__PLAN_FINISHED) {
                api_answer_json(ex, rq_buf_append_bytes(&document, response) ?: rq_buf_append_text(&document, "}\n"),
                                &document);
        } else {
                ((undo_request *) exchange_own(ex))->form = RQ__CHANGES_READ__FORM__PLAN_MORE;
                ex->go_on = ask;
                exchange_go_on(ex);
        }
}

static void load_more(exchange *ex) { load_go_on(ex, LOAD_MORE); }
static void load_rest(exchange *ex) { load_go_on(ex, LOAD_COMPLETE); }

static void load_flush(exchange *ex) {
        ((undo_request *) exchange_own(ex))->unflushed_bytes = 0;
        load_go_on(ex, LOAD_FLUSH);
}

/* When the chunk that this sends is applied here, so are the writes that were under way before the lock was granted. */
static void take_lock(exchange *ex) {
        if (rq_uuid_is_zero(operation_transaction(ex))) {
                operation_prepare(ex)->interactive.id = rq_uuid_random();
                ex->deadline_us = rq_clock_mono_us() + ANSWER_WAIT_US;
        }
        if (!writers_take_lock(ex, take_lock))
                return;
        writers_prolong_lock(ex);
        ((undo_request *) exchange_own(ex))->form = RQ__CHANGES_READ__FORM__PLAN_FINISH;
        load_flush(ex);
}

/* The last chunk must directly follow the one that the plan ends with, so all that precedes its end is flushed. */
static void take_part(exchange *ex, Rq__Changes__Outcome outcome) {
        undo_request *r = exchange_own(ex);
        if (r->form == RQ__CHANGES_READ__FORM__PLAN_FINISH) {
                ex->go_on = outcome == RQ__CHANGES__OUTCOME__PLAN_FINISHED    ? load_rest
                            : outcome == RQ__CHANGES__OUTCOME__PLAN_CAUGHT_UP ? load_flush
                                                                              : load_more;
        } else {
                r->form = RQ__CHANGES_READ__FORM__PLAN_MORE;
                ex->go_on = outcome != RQ__CHANGES__OUTCOME__PLAN_CAUGHT_UP ? load_more
                            : r->unflushed_bytes > LOCKED_BYTES             ? load_flush
                                                                            : take_lock;
        }
        exchange_go_on(ex);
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
        if (r->load.load != NULL)
                load_set_growth(ex, m->growth_bytes);
        r->unflushed_bytes += frame->payload.size;
        if (r->form == RQ__CHANGES_READ__FORM__SUMS)
                answer_sums(ex, m, frame->payload);
        else if (r->is_preview)
                take_preview(ex, m, frame->payload);
        else if (load_fed(ex, frame->payload) < 0)
                refuse(ex, 503, ERROR_OVERLOADED, "out of memory, nothing was done");
        else if (!m->more)
                take_part(ex, m->outcome);
        rq__changes__free_unpacked(m, NULL);
        return RQ_OK;
}

static void no_store(exchange *ex) {
        refuse(ex, 503, ERROR_UNAVAILABLE, "rq-store does not answer, nothing was done, try again");
}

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
        const unsigned minor = ((const undo_request *) exchange_own(ex))->is_preview ? IPC_MINOR_UNDO_PREVIEW
                               : ex->params.strict                                   ? IPC_MINOR_STRICT_UNDO
                                                                                     : IPC_MINOR_UNDO;
        const bool sent = store != NULL && ipc_link_protocol_minor(store) >= minor && send_ask(ex, store) >= 0;
        exchange_hold(ex, sent ? &for_changes : &for_nothing, sent ? ANSWER_WAIT_US : 0);
}

static void end_plan(exchange *ex) {
        backend_cancel(ex->gw, ex->id);
        if (!rq_uuid_is_zero(operation_transaction(ex)))
                writers_end(ex->gw, ex->params.database, operation_transaction(ex), WRITER_ENDED);
}

/* False: the request was refused. Older members can't execute this version's plans. */
static bool all_are_upgraded(exchange *ex) {
        const node_view *node = &ex->gw->node;
        char words[WORDS_BYTES];
        (void) snprintf(words, sizeof words, "%s: a node of the cluster runs a version before 0.6. Finish the upgrade "
                                             "first, or ask that node", nothing_done(ex));
        if (!node->known)
                refuse(ex, 503, ERROR_UNAVAILABLE, "this node does not know the versions of the others yet, try again");
        else if (node->feature_level < SQL_RULES_0_6)
                refuse(ex, node->feature_level < SQL_RULES_0_3 ? 400 : 503, ERROR_UPGRADE_PENDING, words);
        return node->known && node->feature_level >= SQL_RULES_0_6;
}

static void begin_plan(exchange *ex, uint64_t first_index, uint64_t last_index) {
        undo_request *r = exchange_own(ex);
        if (!all_are_upgraded(ex))
                return;
        r->first_index = first_index;
        r->last_index = last_index;
        r->form = RQ__CHANGES_READ__FORM__PLAN_BEGIN;
        ex->on_free = end_plan;
        if (!r->is_preview)
                load_begin_fed(ex, &(load_feed) { .ask = ask, .nothing_done = nothing_done(ex),
                                                  .begin = rq_bytes_of(LOAD_PLAN_MAGIC, LOAD_CHANGES_MAGIC_BYTES) });
        else if (database_is_read_only(ex))
                refuse(ex, 409, ERROR_READ_ONLY, "nothing was undone: " READ_ONLY_TEXT);
        else if (!share_take(ex, RESOURCE_CHANGE_READERS, &ex->holds.slot, 1))
                share_refuse(ex, RESOURCE_CHANGE_READERS);
        else
                ask(ex);
}

/* --- what is asked ------------------------------------------------------------------------------- */

/* False: the request was refused. */
static bool may_be_strict(exchange *ex) {
        const node_view *node = &ex->gw->node;
        if (!node->known)
                refuse(ex, 503, ERROR_UNAVAILABLE, "this node does not know the versions of the others yet, try again");
        else if (node->feature_level < SQL_RULES_0_5)
                refuse(ex, 503, ERROR_UPGRADE_PENDING,
                       "a strict undo needs version 0.5 on all nodes. Finish the upgrade first");
        else
                return true;
        return false;
}

/* Reads from and to. False: the client was answered. */
static bool read_span(exchange *ex, rq_bytes from, moment *ret_from, moment *ret_to) {
        const uint64_t now_us = gateway_date_us(ex->gw);
        const rq_bytes to = ex->params.to;
        *ret_to = (moment) {0};
        if (ex->params.tables.size == 0) /* as a load and rqctl call it; ignoring it would undo all tables */
                ex->params.tables = ex->params.table;
        if (!moment_read(from, now_us, ret_from) || (to.size > 0 && !moment_read(to, now_us, ret_to))) {
                api_refuse_invalid(ex,
                                   "from and to must each be the index of a request, a relative time such as -10m, or "
                                   "a UTC time such as 2026-12-20T16:05:00Z");
                return false;
        }
        if (to.size == 0 && ret_from->index > 0)
                *ret_to = *ret_from;
        if (!change_tables_fit(ex->params.tables)) {
                api_refuse_invalid(ex, CHANGE_TABLES_TOO_MANY);
                return false;
        }
        return !ex->params.strict || may_be_strict(ex);
}

static void sum_up(exchange *ex) {
        undo_request *r = exchange_own(ex);
        moment from, to;
        if (!read_span(ex, ex->params.from.size > 0 ? ex->params.from : rq_bytes_text(HOUR_AGO), &from, &to))
                return;
        /* While it is frozen, all writes have one date, and a time would select far too many. */
        if (ex->params.from.size > 0 && from.index == 0 &&
            steady_clock_is_jump(gateway_date_us(ex->gw), gateway_log_clock_us(ex->gw))) {
                api_refuse(ex, 409, ERROR_CONFLICT, "a time cannot select requests while the cluster's clock is frozen "
                           "(see rqctl clock): pass an index. Without from, the largest requests are listed");
                return;
        }
        if (!share_take(ex, RESOURCE_CHANGE_READERS, &ex->holds.slot, 1)) {
                share_refuse(ex, RESOURCE_CHANGE_READERS);
                return;
        }
        r->form = RQ__CHANGES_READ__FORM__SUMS;
        r->first_index = from.index;
        r->from_us = from.clock_us;
        r->last_index = to.index;
        r->until_us = to.clock_us;
        ask(ex);
}

/* Undoes the entries that the client has seen: times would mean other requests by now. */
static void plan_undo(exchange *ex) {
        moment from, to;
        if (ex->params.from.size == 0) {
                api_refuse_invalid(ex, "from is missing: pass the index of the request to undo. GET /db/undo lists the "
                                   "largest requests");
                return;
        }
        if (!read_span(ex, ex->params.from, &from, &to))
                return;
        if (from.index == 0 || to.index == 0 || from.index > to.index) {
                api_refuse_invalid(ex, "from and to must be indexes from GET /db/undo, the lower one first");
                return;
        }
        begin_plan(ex, from.index, to.index);
}

static void look(exchange *ex) {
        ((undo_request *) exchange_own(ex))->is_preview = ex->params.plan;
        if (ex->params.plan)
                plan_undo(ex);
        else
                sum_up(ex);
}

static void take_back(exchange *ex) {
        if (ex->params.plan)
                api_refuse_invalid(ex, "nothing was undone: for a preview, send the request with GET");
        else
                plan_undo(ex);
}

static void apply_branch(exchange *ex) {
        moment to = {0};
        if (ex->params.tables.size > 0 || ex->params.table.size > 0 || ex->params.from.size > 0 ||
            (ex->params.to.size > 0 && (!moment_read(ex->params.to, 0, &to) || to.index == 0))) {
                api_refuse_invalid(ex, "a branch is applied from its beginning on, with all tables. to is an index "
                                            "of its changes");
                return;
        }
        begin_plan(ex, 1, to.index);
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

static bool end(exchange *ex, const failure_answer *why) {
        const undo_request *r = exchange_own(ex);
        if (r->load.load != NULL)
                return load_end(ex, why);
        if (!exchange_waits_for(ex, &for_changes))
                return false;
        backend_cancel(ex->gw, ex->id);
        api_refuse_failed(ex, why);
        return true;
}

const endpoint_functions undo_look_endpoint = { .complete = look, .gone = gone, .end = end },
                         undo_endpoint = { .complete = take_back, .gone = gone, .end = end };
const endpoint_functions branch_apply_endpoint = { .complete = apply_branch, .gone = gone, .end = end };
