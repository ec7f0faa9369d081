/* POST /db/pages: the pages that a mirror needs. The store interprets the body: common/database/mirror_protocol.h, or
 * page_stream.h for mirrors before 0.7. The gateway records who asks (core/mirror_table.h), and keeps thousands of
 * mirrors from using up what other clients need. */
#include "api/pages.h"

#include "api/recheck.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "cluster/backend.h"
#include "cluster/leader_wait.h"
#include "database/mirror_protocol.h"
#include "database/page_stream.h"
#include "request/endpoint.h"
#include "server/fields.h"
#include "session/response_budget.h"
#include "store.pb-c.h"

/* Until the first byte, without `timeout`: the store may have to read all of a large database before. */
#define PATIENCE_US (UINT64_C(3600) * 1000 * 1000)

enum {
        SMALL_BODY_BYTES = 16 * 1024,
        HELD_US          = 1000 * 1000, /* a wait that lasts so long has found nothing to send */
        LEADERLESS_US    = 1000 * 1000, /* between two looks for waits, while the node has no leader */
};

typedef struct pages_request {
        mirror_visit visit;
        uint64_t file_user; /* access_file_user() at the start */
        bool is_partial;    /* its response need not bring the mirror up to date */
        bool was_sent;
} pages_request;

_Static_assert(sizeof(pages_request) <= EXCHANGE_OWN_BYTES, "it fits an exchange");

extern const endpoint_functions pages_endpoint;

/* --- the record of mirrors ---------------------------------------------------- */

static void on_free(exchange *ex) {
        const pages_request *own = exchange_own(ex);
        const uint64_t now_us = rq_clock_mono_us();
        const bool waits = ex->op->request.waits_for_news && operation_phase_of(ex) == OP_SENT &&
                           leader_is_known(ex->gw);
        const bool has_timed_out = waits && ex->op->outcome.reason == FAILED_TIMEOUT;
        const mirror_outcome outcome = {
                .was_current = has_timed_out || (waits && now_us - ex->started_ns / 1000 >= HELD_US),
                .was_served = has_timed_out || own->was_sent,
                .sent_index = own->was_sent && !own->is_partial ? ex->op->outcome.index : 0,
        };
        mirror_table_end(&ex->gw->mirrors, own->visit, outcome, now_us);
}

static void sent(exchange *ex) { ((pages_request *) exchange_own(ex))->was_sent = true; }

/* Any client can send X-Forwarded-For, so the peer's own address is kept, too. */
static void record(exchange *ex, mirror_phase phase, uint64_t index) {
        rq_bytes forwarded = http_conn_request(ex->conn)->forwarded_for;
        const rq_bytes first = field_trim(field_take(&forwarded, ','));
        const identity *who = ex->identity;
        http_peer peer;
        http_conn_peer(ex->conn, &peer);
        const mirror_row request = {
                .database = ex->params.database, .index = index, .phase = phase,
                .labels = {
                        [LABEL_DATABASE] = rq_bytes_text(ex->params.database != DEFAULT_DATABASE
                                                                 ? ex->database_name.text : DEFAULT_DATABASE_NAME),
                        [LABEL_NAME] = ex->params.mirror,
                        [LABEL_USER] = who != NULL ? rq_bytes_text(who->label) : rq_buf_bytes(&ex->user),
                        [LABEL_TOKEN] = rq_bytes_text(who != NULL ? who->token.id : ""),
                        [LABEL_ADDRESS] = first.size > 0 ? first : http_peer_host(&peer),
                        [LABEL_VIA] = first.size > 0 ? http_peer_host(&peer) : (rq_bytes) {0},
                },
        };
        ((pages_request *) exchange_own(ex))->visit = mirror_table_begin(&ex->gw->mirrors, &request,
                                                                         rq_clock_mono_us());
        ex->on_free = on_free;
}

/* --- requests ----------------------------------------------------------------- */

/* The gateway buffers a chunk until a slow mirror has read it. Chunks therefore get smaller as they approach half of
 * the memory for unread responses. */
static uint32_t grant_chunk(exchange *ex, uint32_t wanted) {
        quota *unsent = &ex->gw->quotas[RESOURCE_UNSENT_BYTES];
        uint32_t granted = MIRROR_CHUNK_MAX;
        if (wanted <= MIRROR_CHUNK_MIN)
                return wanted;
        response_budget_measure(ex->gw);
        while (granted > MIRROR_CHUNK_MIN && unsent->used + UINT64_C(32) * granted > unsent->limit / 2)
                granted /= 2;
        granted = wanted < granted ? wanted : granted;
        quota_charge(unsent, &ex->holds.body, ex->params.database, granted - MIRROR_CHUNK_MIN);
        return granted;
}

static rq_err put_question(rq_buf *out, rq_bytes sums) {
        Rq__Pages pages = RQ__PAGES__INIT;
        pages.sums = (ProtobufCBinaryData) { .data = (uint8_t *) (uintptr_t) sums.data, .len = sums.size };
        return message_put_export(out, RQ__EXPORT__CONTENT_PAGES, &pages.base);
}

/* The audit journal gets who begins a copy, and not each of its chunks and updates. A client can ask for all pages in
 * other ways too, so it also gets each mirror's first request. */
static rq_err take_request(exchange *ex, mirror_request request) {
        RQ_CLEANUP(rq_buf_done) rq_buf encoded = {0};
        pages_request *own = exchange_own(ex);
        if (request.kind == MIRROR_CHUNK)
                request.size = grant_chunk(ex, request.size);
        operation_prepare(ex)->waits_for_news = request.waits;
        own->is_partial = !request.waits || request.source != 0;
        record(ex, request.index == 0 ? MIRROR_FIRST_COPY : request.waits ? MIRROR_CURRENT : MIRROR_CATCHING_UP,
               request.index);
        if (own->visit.is_known && (request.index != 0 || request.first != 1))
                http_conn_unwatch(ex->conn);
        const rq_err r = mirror_request_encode(&request, &encoded);
        return r < 0 ? r : put_question(&operation_prepare(ex)->more, rq_buf_bytes(&encoded));
}

static rq_err take_request_0_6(exchange *ex) {
        page_question asked;
        if (!page_question_decode(rq_buf_bytes(&ex->body), &asked))
                return RQ_EINVAL;
        if (asked.follows)
                http_conn_unwatch(ex->conn);
        operation_prepare(ex)->waits_for_news = ex->params.min_index > 0;
        const mirror_phase copying = asked.sums.size > 0 ? MIRROR_CATCHING_UP : MIRROR_FIRST_COPY;
        record(ex, asked.follows ? MIRROR_CURRENT : copying, asked.follows ? asked.index : 0);
        return put_question(&operation_prepare(ex)->more, rq_buf_bytes(&ex->body));
}

static uint64_t file_user_of(const exchange *ex) {
        return access_file_user(ex->gw->access, rq_buf_bytes(&ex->user), RQ_MAY_BACKUP);
}

static void complete(exchange *ex) {
        mirror_request request;
        if (mirror_table_visits(&ex->gw->mirrors, ex->params.database) >= MIRRORS_OF_DATABASE_MAX) {
                api_refuse_for_now(ex, ERROR_OVERLOADED, "too many mirrors of this database use this node: give them "
                                                         "the addresses of several nodes, or add a read replica");
                return;
        }
        const rq_err r = mirror_request_decode(rq_buf_bytes(&ex->body), &request) ? take_request(ex, request)
                                                                                  : take_request_0_6(ex);
        if (r == RQ_EINVAL) {
                api_refuse_invalid(ex, "the body is not a request of rqctl mirror, or is of a newer version");
                return;
        }
        if (r < 0) {
                api_refuse(ex, 503, ERROR_OVERLOADED, "out of memory");
                return;
        }
        if (ex->body.size <= SMALL_BODY_BYTES) /* it mostly waits, which must not count against -max-inflight */
                quota_release(&ex->holds.slot);
        if (ex->op->request.waits_for_news)
                http_conn_omit_latency(ex->conn);
        rq_buf_done(&ex->body);
        /* All that was acknowledged before is in the answer, whichever node gives it. */
        operation_prepare(ex)->way = WAY_READ;
        operation_prepare(ex)->level = READ_LINEARIZABLE;
        operation_expect_file(ex, "application/octet-stream");
        if (!ex->params.has_timeout)
                ex->deadline_us = ex->started_ns / 1000 + PATIENCE_US;
        backend_start(ex);
}

static void begin(exchange *ex) { ((pages_request *) exchange_own(ex))->file_user = file_user_of(ex); }

/* Having this function also ends a wait while the node cannot confirm its user. */
static void recheck(exchange *ex, uint64_t now_us) {
        (void) now_us;
        backend_recheck(ex);
}

const endpoint_functions pages_endpoint = { .begin = begin, .complete = complete, .sent = sent, .recheck = recheck };

/* --- waits that must end ------------------------------------------------------ */

void pages_on_users(gateway *gw) {
        static const failure_answer refusal = {
                .status = 401, .error = ERROR_UNAUTHORIZED,
                .text = "the user was removed, has another password, or has lost the permission backup",
        };
        exchange *ex;
        for (uint32_t cursor = 0; (ex = exchange_next(&gw->exchanges, &cursor)) != NULL;) {
                if (!ex->has_begun || ex->endpoint->functions != &pages_endpoint || ex->identity != NULL ||
                    rq_permissions_cover(access_everybody(gw->access), RQ_MAY_BACKUP))
                        continue;
                const uint64_t user = file_user_of(ex);
                if (user == 0 || user != ((const pages_request *) exchange_own(ex))->file_user)
                        (void) request_end(ex, &refusal);
        }
}

/* A node without a leader hears of no change, so its mirrors only seem to be current. */
static void on_leaderless(void *arg) {
        gateway *gw = arg;
        exchange *ex;
        if (leader_is_known(gw))
                return;
        rq_timer_set(&gw->leaderless_timer, LEADERLESS_US);
        for (uint32_t cursor = 0; (ex = exchange_next(&gw->exchanges, &cursor)) != NULL;)
                if (ex->op->request.waits_for_news && operation_phase_of(ex) != OP_STREAMING)
                        (void) backend_end(ex, &backend_wait_has_no_leader);
}

void pages_on_node_state(gateway *gw) {
        const uint64_t now_us = rq_clock_mono_us(), until_us = leader_expected_until_us(gw);
        if (!leader_is_known(gw) && now_us < until_us)
                rq_timer_set(&gw->leaderless_timer, until_us - now_us);
}

rq_err pages_init(gateway *gw) { return rq_timer_init(&gw->leaderless_timer, gw->loop, on_leaderless, gw); }

void pages_done(gateway *gw) {
        rq_timer_done(&gw->leaderless_timer);
        mirror_table_done(&gw->mirrors);
}
