/* /db/changes: every committed change of a row, in order (docs/changes.md).
 *
 *   GET     from an entry on, without end: as NDJSON, or as server-sent events
 *   PUT     changes are kept from now on, on all nodes
 *   DELETE  they aren't any more
 *
 * GET /changes is the same stream for all databases, which the store merges.
 *
 * The store is asked for one batch after the other. The next one is asked for when the client has taken the last. */
#include <inttypes.h>
#include <stdio.h>

#include "api/changes.h"
#include "base/clock.h"
#include "changes.pb-c.h"
#include "cluster/backend.h"
#include "cluster/backend_results.h"
#include "cluster/change_tables.h"
#include "cluster/cluster_switch.h"
#include "damage_advice.h"
#include "database_pattern.h"
#include "request/audit.h"
#include "request/endpoint.h"
#include "request/permit.h"
#include "request/shares.h"
#include "request/tally.h"
#include "routing_hint.h"
#include "server/fields.h"

enum {
        HEARTBEAT_US      = 10 * 1000 * 1000, /* the store's answer comes by then */
        ANSWER_WAIT_US    = 20 * 1000 * 1000,
        STORE_AGAIN_US    = 100 * 1000,       /* while it restarts */
        CLIENT_BYTES_MAX  = 256 * 1024,       /* that the client hasn't taken yet */
        LINE_BYTES        = 160,
        FIELD_BYTES       = 48,               /* of a header line */
        ERROR_LINE_BYTES  = FAILURE_TEXT_BYTES + LINE_BYTES,
};

#define NDJSON "application/x-ndjson; charset=utf-8"
#define EVENTS "text/event-stream; charset=utf-8"
#define CHANGES_UNBUFFERED "X-Accel-Buffering: no\r\n" /* nginx would keep the changes until it has many */
#define POSITION_LINE "{\"index\":%llu,\"events\":[],\"position\":\"%s\"}\n"
#define DROPPED_TEXT "the database was dropped"
#define CHANGES_COME_BACK "retry: 1000\n\n"

typedef struct changes_request {
        uint64_t next_index, next_sequence; /* index 0: from now on */
        uint64_t rights_index;              /* the catalog index of the rights in the last question */
        uint64_t continuation;              /* as in Changes */
        uint64_t last_index;                /* of a merged stream with `once`: where the log ended when it began */
        uint32_t select_losses;             /* of those rights */
        bool begun, events, known, goes_on;
        bool newest, is_merged;
        bool caught_up; /* this node has applied all that was committed when the request came */
} changes_request;

_Static_assert(sizeof(changes_request) <= EXCHANGE_OWN_BYTES, "it has its place in the exchange");

static void ask(exchange *ex);
static void await_next_part(exchange *ex);
static void wait_for_database(exchange *ex);

/* --- the end ------------------------------------------------------------------------- */

static void refuse_crowded(exchange *ex, bool wants_events) {
        http_conn *conn = ex->conn;
        if (!wants_events) {
                share_refuse(ex, RESOURCE_CHANGE_READERS);
                return;
        }
        exchange_free(ex);
        changes_send_back(conn, ERROR_OVERLOADED);
}

/* Whether the node is about to be stopped, and the client is to go elsewhere. An answer that has an end is
 * completed. */
static bool is_over(const exchange *ex) {
        return !ex->params.once && (ex->gw->stopping || gateway_is_drained(ex->gw));
}

static void end(exchange *ex, rq_bytes last_words) {
        http_conn *conn = ex->conn;
        exchange_free(ex);
        http_answer_end(conn, last_words, (rq_bytes) {0});
}

typedef struct refusal {
        unsigned status;
        error_code error;
        const char *code; /* in the body: this endpoint's own, older than the header */
} refusal;

static const refusal off = { 404, ERROR_NOT_FOUND, "OFF" }, no_branch = { 404, ERROR_NOT_FOUND, "NO_BRANCH" },
                     dropped = { 410, ERROR_GONE, "GONE" }, old = { 501, ERROR_UPGRADE_PENDING, "OLD" },
                     behind = { 503, ERROR_UNAVAILABLE, "BEHIND" }, no_store = { 503, ERROR_UNAVAILABLE, "NO_STORE" },
                     damaged = { 503, ERROR_DATABASE_DAMAGED, "NO_STORE" },
                     no_database = { 404, ERROR_NO_DATABASE, "NO_DATABASE" },
                     other_epoch = { 409, ERROR_WRONG_EPOCH, "WRONG_EPOCH" };

static void refuse(exchange *ex, refusal why, const char *text, uint64_t oldest) {
        const changes_request *r = exchange_own(ex);
        const bool is_event = r->begun && r->events;
        char line[ERROR_LINE_BYTES], where[LINE_BYTES / 4] = "";
        if (oldest > 0)
                (void) snprintf(where, sizeof where, ",\"oldest\":%llu", (unsigned long long) oldest);
        const int size = snprintf(line, sizeof line, "%s{\"error\":\"%s\",\"code\":\"%s\"%s}\n%s",
                                  is_event ? "event: error\ndata: " : "", text, why.code, where, is_event ? "\n" : "");
        const rq_bytes bytes = rq_bytes_of(line, (size_t) size);
        tally_failure(ex, ERROR_UNCLASSIFIED);
        if (r->begun) {
                end(ex, bytes);
                return;
        }
        const http_head head = { .status = why.status, .error = why.error, .content_type = API_JSON,
                                 .served_by = true, .index = oldest };
        http_conn *conn = ex->conn;
        const bool comes_back = why.status == 503 && r->events;
        exchange_free(ex);
        if (comes_back)
                changes_send_back(conn, why.error);
        else
                http_answer(conn, &head, bytes, (rq_bytes) {0});
}

/* NULL: the user may read all tables of the stream. */
static const database_rights *table_rights(exchange *ex) {
        const changes_request *r = exchange_own(ex);
        return r->is_merged ? NULL : ex->rights;
}

/* A user must be able to read some table, and each one that the request names. Otherwise it would wait in vain. */
static bool may_read(exchange *ex, uint64_t now_us, failure_answer *ret_refusal) {
        if (!permit_check(ex, now_us, ret_refusal))
                return false;
        const database_rights *there = table_rights(ex);
        if (there != NULL && !there->may_select) {
                *ret_refusal = permit_deny(ex->identity, "the privilege select on any table of the database %s",
                                           there->name.text);
                return false;
        }
        for (rq_bytes rest = ex->params.tables; there != NULL && rest.size > 0;) {
                const rq_bytes name = field_take(&rest, ',');
                if (name.size > 0 && (rights_on_table(&there->now, name) & PRIVILEGE_SELECT) == 0) {
                        *ret_refusal = permit_deny(ex->identity, "the privilege select on the table %.*s",
                                                   (int) (name.size < 64 ? name.size : 64), (const char *) name.data);
                        return false;
                }
        }
        return true;
}

/* Continuing without a table would make the consumer miss its changes unnoticed. With `tables`, may_read() decides. */
static bool has_all_its_tables(exchange *ex, failure_answer *ret_refusal) {
        const changes_request *r = exchange_own(ex);
        if (table_rights(ex) == NULL || !r->begun || ex->params.tables.size > 0 ||
            ex->rights->select_losses == r->select_losses)
                return true;
        *ret_refusal = permit_deny(ex->identity, "the privilege select on a table of this stream, because it was "
                                                 "revoked. Resume the stream to continue without that table");
        return false;
}

static void refuse_user(exchange *ex, failure_answer *why) {
        const refusal how = { why->status, why->error, error_code_name(why->error) };
        if (why->status == 403)
                audit_denial(ex, rq_bytes_text(why->text));
        for (char *c = why->text; *c != '\0'; c++) /* it goes into JSON as it is */
                if (*c < ' ' || *c > '~' || *c == '"' || *c == '\\')
                        *c = '?';
        refuse(ex, how, why->text, 0);
}

/* --- batches -------------------------------------------------------------------------- */

/* Whether the position may come from the stream of another database, which had this one's name at that time. The
 * store itself refuses a position from before the database's creation. */
static bool is_foreign(const exchange *ex, uint64_t index) {
        const uint64_t lost = ex->facts.lost_name_index;
        return lost != 0 && index > lost && index <= ex->facts.took_name_index && !ex->params.has_branch;
}

/* A database's number is the index of the entry that created it. from=1 asks for everything, and resumes nothing. */
static bool predates_database(const exchange *ex, uint64_t index) { return index > 1 && index <= ex->params.database; }

/* A client that has a part of an entry, which this node doesn't have yet, must not fall back behind that part: a line
 * of NDJSON has no words for its place, and there is none. */
static void tell_alive(exchange *ex, uint64_t next_index, uint64_t next_sequence) {
        const changes_request *r = exchange_own(ex);
        char line[2 * LINE_BYTES];
        const unsigned long long seen = next_index > 0 ? next_index - 1 : 0;
        int size = 0;
        if (r->is_merged) {
                char position[LINE_BYTES / 3];
                (void) snprintf(position, sizeof position, "%" PRIu64 ".%" PRIu64, next_index, next_sequence);
                size = r->events ? snprintf(line, sizeof line, "data: " POSITION_LINE "id: %s\n\n", seen, position,
                                            position)
                                 : snprintf(line, sizeof line, POSITION_LINE, seen, position);
        } else if (r->events && next_sequence > 0)
                size = snprintf(line, sizeof line, "id: %llu.%llu\n\n", (unsigned long long) next_index,
                                (unsigned long long) next_sequence);
        else if (r->events)
                size = snprintf(line, sizeof line, "id: %llu\n\n", seen);
        else if (next_sequence == 0)
                size = snprintf(line, sizeof line, "{\"index\":%llu,\"events\":[]}\n", seen);
        if (size > 0)
                http_answer_piece(ex->conn, rq_bytes_of(line, (size_t) size));
}

static void begin_answer(exchange *ex) {
        changes_request *r = exchange_own(ex);
        char fields[3 * FIELD_BYTES] = CHANGES_UNBUFFERED;
        const http_head head = { .status = 200, .content_type = r->events ? EVENTS : NDJSON, .served_by = true,
                                 .fields = fields };
        if (r->begun)
                return;
        char *p = fields + strlen(fields);
        if (ex->gw->node.epoch != 0) /* of the positions (hazard 33) */
                p += snprintf(p, FIELD_BYTES, "X-Rq-Epoch: %016" PRIx64 "\r\n", ex->gw->node.epoch);
        /* Lets rq-proxy notice a revocation that happens while it resumes the stream. */
        if (table_rights(ex) != NULL && (ex->rights->now.database & PRIVILEGE_SELECT) == 0 &&
            ex->params.tables.size == 0)
                (void) snprintf(p, FIELD_BYTES, "X-Rq-Revoked-Index: %" PRIu64 "\r\n",
                                identity_revoked_index(ex->identity));
        r->begun = true;
        http_answer_begin(ex->conn, &head);
        if (r->events) /* a browser that lost its connection comes back after a second */
                http_answer_piece(ex->conn, rq_bytes_text(CHANGES_COME_BACK));
}

static void continue_merged(exchange *ex, const Rq__Changes *m, bool has_lines) {
        changes_request *r = exchange_own(ex);
        r->next_index = m->next_index;
        r->next_sequence = m->next_sequence;
        r->continuation = m->continuation;
        r->newest = false;
        if (ex->params.once && r->last_index == 0)
                r->last_index = m->applied_index;
        const bool is_complete = ex->params.once && r->next_index > r->last_index;
        if (!has_lines || is_complete)
                tell_alive(ex, r->next_index, r->next_sequence);
        if (is_complete)
                end(ex, (rq_bytes) {0});
        else
                ask(ex);
}

static void on_read(exchange *ex, const Rq__Changes *m, rq_bytes lines) {
        changes_request *r = exchange_own(ex);
        const bool more_there = m->next_index <= m->applied_index || m->next_sequence > 0;
        const bool at_once = !r->begun;
        begin_answer(ex);
        if (lines.size > 0)
                http_answer_piece(ex->conn, lines);
        r->goes_on = m->more;
        if (m->more) {
                await_next_part(ex);
                return;
        }
        if (r->is_merged) {
                continue_merged(ex, m, lines.size > 0);
                return;
        }
        /* A new consumer needs a position that it can resume from, also before the first write after an undrop. */
        r->next_index = r->newest && is_foreign(ex, m->next_index) ? ex->facts.took_name_index + 1 : m->next_index;
        if (lines.size == 0 && !(at_once && more_there) && !ex->params.once)
                tell_alive(ex, r->next_index, m->next_sequence);
        r->next_sequence = m->next_sequence;
        r->newest &= m->next_index == 0; /* before version 0.6, an interrupted store names no position */
        if ((ex->params.once && lines.size == 0) || is_over(ex))
                end(ex, (rq_bytes) {0});
        else
                ask(ex);
}

static void refuse_as_off(exchange *ex) {
        const bool is_named = ex->params.database != DEFAULT_DATABASE;
        char text[FAILURE_TEXT_BYTES];
        (void) snprintf(text, sizeof text, "no changes are kept: PUT %s%s/db/changes switches that on, for all nodes",
                        is_named ? "/databases/" : "", is_named ? ex->database_name.text : "");
        refuse(ex, off, text, 0);
}

static void on_caught_up(exchange *ex, unsigned status, rq_bytes result) {
        changes_request *r = exchange_own(ex);
        (void) result;
        r->caught_up = true;
        if (status == 200 || r->is_merged)
                ask(ex);
        else if (r->newest)
                refuse_as_off(ex);
        else /* the client has its place from somewhere, and would give up after a 404 */
                refuse(ex, behind, "this node can't tell now whether changes are kept: ask another one", 0);
}

/* A node that is behind, as after a power cut, may not have come to the entry that switches changes on. */
static void catch_up(exchange *ex) {
        exchange_end_wait(ex);
        exchange_renew_id(ex);
        backend_start_internal(ex, WAY_READ, READ_LINEARIZABLE, "SELECT 1", on_caught_up);
}

static void on_min_index(exchange *ex, unsigned status, rq_bytes result) {
        (void) result;
        if (status == 200)
                ask(ex);
        else if (ex->op->outcome.error == ERROR_WRONG_EPOCH)
                refuse(ex, other_epoch, "min_index is of another epoch: the cluster was recovered by force, and may "
                                        "have lost changes. Reread the tables, and start a new stream", 0);
        else if (ex->op->outcome.error == ERROR_GONE)
                refuse(ex, dropped, "min_index: " INDEX_GAP_TEXT ". Reread the tables, and start a new stream", 0);
        else
                refuse(ex, behind, "this node has not reached min_index: ask another one", 0);
}

static void pass_refusal(exchange *ex, rq_bytes reason) {
        char text[FAILURE_TEXT_BYTES];
        (void) snprintf(text, sizeof text, "%.*s", (int) reason.size, (const char *) reason.data);
        refuse(ex, no_store, text, 0);
}

static bool is_beyond_log(const changes_request *r, const Rq__Changes *m) {
        return r->is_merged && m->next_index > m->applied_index + 1;
}

static rq_err on_reply(exchange *ex, ipc_link *link, const ipc_frame *frame) {
        const changes_request *r = exchange_own(ex);
        Rq__Changes *m = rq__changes__unpack(NULL, frame->body.size, frame->body.data);
        (void) link;
        if (m == NULL)
                return RQ_EPROTO;
        if (r->is_merged && m->continuation == 0)
                refuse(ex, old, "rq-store is of an older version: restart it", 0);
        else if (m->outcome == RQ__CHANGES__OUTCOME__REFUSED)
                pass_refusal(ex, frame->payload);
        else if (m->outcome == RQ__CHANGES__OUTCOME__NO_DATABASE)
                refuse(ex, no_database, DROPPED_TEXT, 0);
        else if (m->is_lost)
                refuse(ex, dropped, INDEX_GAP_TEXT ". Reread the tables, and start a new stream", m->oldest_index);
        else if (m->damaged && !r->begun)
                refuse(ex, damaged, "the database is damaged on this node. " DAMAGE_ADVICE, 0);
        else if (m->outcome == RQ__CHANGES__OUTCOME__RETRY)
                wait_for_database(ex);
        else if (m->outcome == RQ__CHANGES__OUTCOME__OFF && ex->params.has_branch)
                refuse(ex, no_branch, "no such branch at this node. " ROUTING_HINT, 0);
        else if (m->outcome == RQ__CHANGES__OUTCOME__GONE && ex->params.has_branch)
                refuse(ex, dropped, "the branch has more changes than it keeps", m->oldest_index);
        else if ((m->outcome == RQ__CHANGES__OUTCOME__OFF || is_beyond_log(r, m)) && !r->begun && !r->caught_up)
                catch_up(ex);
        else if (is_beyond_log(r, m) && !r->begun)
                refuse(ex, behind, "the position is beyond this node's log: ask another node. If it is from another "
                                   "cluster, or from before a recovery, reread the databases", 0);
        else if (m->outcome == RQ__CHANGES__OUTCOME__OFF)
                refuse_as_off(ex);
        else if (m->outcome == RQ__CHANGES__OUTCOME__GONE && predates_database(ex, r->next_index))
                refuse(ex, dropped, "this position is older than the database, so the name now belongs to another "
                                    "database: reread the tables, and start a new stream", m->oldest_index);
        else if (m->outcome == RQ__CHANGES__OUTCOME__GONE)
                refuse(ex, dropped,
                       "these changes are not on this node any more: another one may have them, else read the tables "
                       "anew",
                       m->oldest_index);
        else
                on_read(ex, m, frame->payload);
        rq__changes__free_unpacked(m, NULL);
        return RQ_OK;
}

/* Ends an answer that stands in the middle of a line, which can't go on. */
static bool cut_line(exchange *ex) {
        const changes_request *r = exchange_own(ex);
        http_conn *conn = ex->conn;
        if (!r->goes_on)
                return false;
        exchange_free(ex);
        http_answer_cut(conn);
        return true;
}

static void again(exchange *ex) {
        backend_cancel(ex->gw, ex->id);
        if (!cut_line(ex))
                ask(ex);
}

static void on_link_down(exchange *ex, ipc_role role);
static void on_node_state(exchange *ex) {
        const changes_request *r = exchange_own(ex);
        if (is_over(ex) && r->begun && !r->goes_on)
                end(ex, (rq_bytes) {0});
}

static const exchange_wait for_changes = { .on_deadline = again, .reply = IPC_CHANGES, .on_reply = on_reply,
                                           .on_link_down = on_link_down, .on_node_state = on_node_state },
                           for_store = { .on_deadline = again, .on_node_state = on_node_state },
                           for_client = { .on_deadline = again, .on_node_state = on_node_state };

static void hold(exchange *ex, const exchange_wait *wait, uint64_t after_us) {
        rq_list_remove(&ex->waiting);
        exchange_hold(ex, wait, after_us);
}

static void await_next_part(exchange *ex) { hold(ex, &for_changes, ANSWER_WAIT_US); }

/* The store cannot read this database now. The client may find a node that can. */
static void wait_for_database(exchange *ex) {
        const changes_request *r = exchange_own(ex);
        if (!r->begun && rq_clock_mono_us() >= ex->deadline_us)
                refuse(ex, no_store, "this node cannot read the changes of this database now, try again", 0);
        else if (!cut_line(ex))
                hold(ex, &for_store, STORE_AGAIN_US);
}

/* The store restarts, or opens its files anew. The client needn't know. */
static void on_link_down(exchange *ex, ipc_role role) {
        if (role == IPC_STORE && !cut_line(ex))
                hold(ex, &for_store, STORE_AGAIN_US);
}

static rq_err send_ask(exchange *ex, ipc_link *store) {
        changes_request *r = exchange_own(ex);
        Rq__ChangesRead m = RQ__CHANGES_READ__INIT;
        char pattern[DATABASE_PATTERN_BYTES_MAX + 1] = "";
        if (r->is_merged)
                memcpy(pattern, ex->params.databases.data, ex->params.databases.size);
        m.databases = pattern;
        m.continuation = r->continuation;
        m.last_index = r->last_index;
        m.from_index = r->next_index;
        m.from_sequence = r->next_sequence;
        m.newest = r->newest;
        /* A refusal comes before the head of the response. */
        m.wait_us = r->begun && (!ex->params.once || r->is_merged) ? HEARTBEAT_US : 0;
        m.row_ids_only = ex->params.row_ids_only;
        m.server_sent = r->events;
        r->rights_index = ex->rights != NULL ? ex->rights->now.catalog_index : 0;
        r->select_losses = ex->rights != NULL ? ex->rights->select_losses : 0;
        return change_tables_ask(ex, store, m);
}

/* Asks for the next batch, as soon as the client has taken most of what there is. */
static void ask(exchange *ex) {
        const changes_request *r = exchange_own(ex);
        ipc_link *store = ipc_connector_link(ex->gw->store);
        failure_answer denial;
        exchange_renew_id(ex); /* a late answer to what was asked before is for nobody */
        if (permit_is_revocable(ex) &&
            (!may_read(ex, rq_clock_mono_us(), &denial) || !has_all_its_tables(ex, &denial))) {
                refuse_user(ex, &denial);
        } else if (is_over(ex) && r->begun) {
                end(ex, (rq_bytes) {0});
        } else if (r->begun && http_conn_queued(ex->conn) > CLIENT_BYTES_MAX) {
                hold(ex, &for_client, ANSWER_WAIT_US);
        } else if (store != NULL &&
                   ipc_link_protocol_minor(store) < (ex->params.has_branch ? IPC_MINOR_HISTORY : IPC_MINOR_CHANGES)) {
                refuse(ex, old, "rq-store is of an older version, which keeps no changes", 0);
        } else if (store != NULL && send_ask(ex, store) >= 0) {
                hold(ex, &for_changes, ANSWER_WAIT_US);
        } else if (!r->begun && rq_clock_mono_us() >= ex->deadline_us) {
                refuse(ex, no_store, "rq-store does not answer, try again", 0);
        } else {
                hold(ex, &for_store, STORE_AGAIN_US);
        }
}

/* The open question is asked again with the new rights, so that a table that was granted loses no change. */
static void recheck(exchange *ex, uint64_t now_us) {
        const changes_request *r = exchange_own(ex);
        failure_answer denial;
        if (!exchange_waits_for(ex, &for_changes) && !exchange_waits_for(ex, &for_client))
                return; /* ask() follows soon */
        if (!may_read(ex, now_us, &denial) ||
            (!r->goes_on && !r->is_merged && ex->rights->now.catalog_index != r->rights_index))
                again(ex);
}

static bool end_early(exchange *ex, const failure_answer *why) {
        failure_answer copy = *why;
        if (ex->state == EX_ACTIVE)
                return false;
        backend_cancel(ex->gw, ex->id);
        if (cut_line(ex))
                return true;
        if (why->error == ERROR_NO_DATABASE)
                refuse(ex, no_database, DROPPED_TEXT, 0);
        else
                refuse_user(ex, &copy);
        return true;
}

static void drained(exchange *ex) {
        if (exchange_waits_for(ex, &for_client))
                ask(ex);
}

/* --- what is asked -------------------------------------------------------------------------- */

static bool read_number(rq_bytes text, size_t *at, uint64_t *ret_number) {
        const size_t from = *at;
        uint64_t number = 0;
        for (; *at < text.size && text.data[*at] >= '0' && text.data[*at] <= '9'; (*at)++)
                if (__builtin_mul_overflow(number, 10, &number) ||
                    __builtin_add_overflow(number, (uint64_t) (text.data[*at] - '0'), &number))
                        return false;
        *ret_number = number;
        return *at > from;
}

/* INDEX or INDEX.SEQUENCE. seen: an id, of what the client has: the next change is wanted. */
static bool read_place(rq_bytes text, bool seen, changes_request *r) {
        size_t at = 0;
        if (!read_number(text, &at, &r->next_index))
                return false;
        if (at < text.size && text.data[at] == '.') {
                at++;
                return read_number(text, &at, &r->next_sequence) && at == text.size;
        }
        if (seen && r->next_index < UINT64_MAX)
                r->next_index++;
        return at == text.size;
}

bool changes_wants_events(const http_request *request, const params *p) {
        return rq_bytes_equal(p->fmt, rq_bytes_text("sse")) ||
               (p->fmt.size == 0 &&
                memmem(request->accept.data, request->accept.size, "text/event-stream", 17) != NULL);
}

void changes_send_back(http_conn *conn, error_code why) {
        const http_head head = { .status = 200, .content_type = EVENTS, .served_by = true, .close = true,
                                 .error = why, .fields = CHANGES_UNBUFFERED };
        http_answer(conn, &head, rq_bytes_text(CHANGES_COME_BACK), (rq_bytes) {0});
}

static void read_changes(exchange *ex) {
        const http_request *request = http_conn_request(ex->conn);
        changes_request *r = exchange_own(ex);
        r->events = changes_wants_events(request, &ex->params);
        const bool has_id = request->last_event_id.size > 0;
        const rq_bytes place = has_id ? request->last_event_id : ex->params.from;
        if (place.size > 0 && !read_place(place, has_id, r)) {
                api_refuse_invalid(ex, "from is the index of an entry, or INDEX.SEQUENCE");
                return;
        }
        if (ex->params.fmt.size > 0 && !r->events && !rq_bytes_equal(ex->params.fmt, rq_bytes_text("ndjson"))) {
                api_refuse_invalid(ex, "fmt is ndjson or sse");
                return;
        }
        if (!change_tables_fit(ex->params.tables)) {
                api_refuse_invalid(ex, CHANGE_TABLES_TOO_MANY);
                return;
        }
        /* A restarted node may not know the feature level yet, and must not refuse those who resume. */
        if (r->is_merged && r->next_index == 0 && ex->gw->node.known &&
            ex->gw->node.feature_level < CATALOG_RULES_0_6) {
                api_refuse(ex, 409, ERROR_UPGRADE_PENDING, "this needs version 0.6 on all members: upgrade them first");
                return;
        }
        if (is_foreign(ex, r->next_index)) {
                refuse(ex, dropped, "another database had this name at that position: reread the tables, and start a "
                                    "new stream", ex->facts.took_name_index + 1);
                return;
        }
        if (!share_take(ex, RESOURCE_CHANGE_READERS, &ex->holds.slot, 1)) {
                refuse_crowded(ex, r->events);
                return;
        }
        r->newest = place.size == 0;
        /* Otherwise `once` would end early on a node that lags. */
        if ((ex->params.min_index > 0 || ex->params.has_min_epoch) && !ex->params.has_branch)
                backend_start_internal(ex, WAY_QUERY, READ_NONE, "SELECT 1", on_min_index);
        else
                ask(ex);
}

/* --- on and off -------------------------------------------------------------------------------- */

/* SqlEntry.changes, a ChangesSwitch. */
static void switch_changes(exchange *ex, bool on) {
        static const uint8_t switch_on[] = { 0xb2, 0x01, 2, 0x08, 1 }, switch_off[] = { 0xb2, 0x01, 0 };
        cluster_switch(ex, on ? rq_bytes_of(switch_on, sizeof switch_on) : rq_bytes_of(switch_off, sizeof switch_off),
                       "0.2");
}

static void complete(exchange *ex) {
        const unsigned method = http_conn_request(ex->conn)->method;
        if (method == METHOD_GET)
                read_changes(ex);
        else
                switch_changes(ex, method == METHOD_PUT);
}

static void read_branch(exchange *ex) {
        ex->params.once = true;
        if (ex->params.from.size == 0)
                ex->params.from = rq_bytes_text("1");
        read_changes(ex);
}

static void read_all(exchange *ex) {
        changes_request *r = exchange_own(ex);
        r->is_merged = true;
        if (ex->params.databases.data == NULL)
                ex->params.databases = rq_bytes_text("*");
        if (!database_pattern_is_valid(ex->params.databases))
                api_refuse_invalid(ex, "databases " DATABASE_PATTERN_RULE);
        else
                read_changes(ex);
}

static void gone(exchange *ex) {
        if (exchange_waits_for(ex, &for_changes))
                backend_cancel(ex->gw, ex->id);
        if (ex->state == EX_HELD)
                exchange_free(ex);
        else
                backend_on_gone(ex);
}

const endpoint_functions changes_endpoint = { .complete = complete, .drained = drained, .gone = gone,
                                              .end = end_early, .recheck = recheck };
const endpoint_functions all_changes_endpoint = { .complete = read_all, .drained = drained, .gone = gone,
                                                  .end = end_early, .recheck = recheck };
const endpoint_functions changes_switch_endpoint = { .complete = complete, .gone = gone };
const endpoint_functions branch_changes_endpoint = { .complete = read_branch, .drained = drained, .gone = gone,
                                                     .end = end_early, .recheck = recheck };

bool changes_is_stream(const endpoint_functions *functions) {
        return functions == &changes_endpoint || functions == &all_changes_endpoint;
}
