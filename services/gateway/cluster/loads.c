#include "cluster/loads.h"

#include <stdio.h>
#include <strings.h>

#include "base/checksum.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "cluster/backend.h"
#include "json/json_seconds.h"
#include "load/load_limit.h"
#include "load/load_preview.h"
#include "load/load_source.h"
#include "load/load_table.h"
#include "load/shell_lines.h"
#include "messages/message.h"
#include "messages/statement.h"
#include "record.h"
#include "request/answers.h"
#include "cluster/idempotency.h"
#include "request/audit.h"
#include "request/parsing.h"
#include "request/permit.h"
#include "request/reasons.h"
#include "request/shares.h"
#include "request/tally.h"
#include "request/warnings.h"
#include "state/gateway.h"

enum {
        BOOT_BYTES_MIN   = 32,
        TEXT_BYTES       = 256 * 1024,      /* of CSV or JSON, looked at in a turn of the loop */
        LONG_ROW_BYTES   = 4 * TEXT_BYTES,  /* so much text is pending only if a row has not ended */
        PIECE_PATIENCE_US = 60 * 1000 * 1000,
};
enum { ASK_FIRST_MS = 20, ASK_MAX_MS = 1000 }; /* between two questions whether a file is checked */
/* Time for the file to be verified, or run, and made the database, on this node. */
#define LAST_PATIENCE_US (UINT64_C(3600) * 1000 * 1000)

struct load {
        gateway *gw;
        quota_hold slot;
        exchange *client;     /* NULL: gone, or answered */
        exchange *sent;       /* of the piece on its way; NULL: none */
        load_source *source;
        load_table *table;    /* of ?table=: rows of CSV or JSON; NULL: none */
        load_feed feed;       /* gives the data in place of the client; NULL: none does, */
        bool is_asked;        /* and is about to */
        size_t fed_taken_bytes; /* the part of text that gather_fed() has passed on */
        enum { FLUSH_NONE, FLUSH_WANTED, FLUSH_SENT } flush;
        const char *nothing_done;
        void (*on_loaded)(exchange *ex); /* the feed gives a database file; NULL: it gives text */
        rq_buf text;          /* of `table` or `feed`, not looked at yet */
        struct {              /* while a long row is parsed, the thread has table, text, data and gathered */
                parsing parsing;
                bool is_running, is_orphaned; /* orphaned: the load has ended meanwhile */
                bool was_complete, is_last, has_new_text;
                size_t data_bytes;            /* before */
                rq_err err;
                char problem[LOAD_SOURCE_PROBLEM_BYTES];
        } rows;
        rq_timer next_turn;   /* then more of it is looked at, or the store is asked again whether it has checked the
                                 file, */
        bool goes_on;         /* if there is more */
        bool gathered;        /* all of the file is in data, or sent */
        bool is_boot, is_checked; /* and may be */
        bool is_shown, is_part; /* ?preview: its rows are shown, not stored; and it is the beginning of a file only */
        bool complete;        /* the body is here */
        bool asks;            /* the piece on its way is empty: is the file checked? */
        bool is_checked_there;
        uint32_t ask_ms;      /* until it is asked again */
        bool last_sent, aborting;
        bool ignores_read_only;
        rq_buf data, flying;  /* not sent yet; sent */
        uint64_t database;
        load_limit limit;
        char too_full[LOAD_LIMIT_PROBLEM_BYTES]; /* why the limit refuses it, once that is known; else "" */
        audit_load *audit;    /* NULL unless it is the SQL of an audited role */
        uint64_t group, bytes;
        uint64_t expected;    /* of all pieces, as far as the first one can tell; 0: not known */
        uint32_t number, crc;
        rq_buf key;              /* Idempotency-Key; empty: none */
        uint64_t user;           /* who sent the key (proto/key_use.h) */
        fingerprint request;     /* with a key: of the parameters, and of the body so far */
        uint64_t first_request;  /* that of the first load with this key; 0: not known */
        rq_buf known;            /* the answer of the first load with this key; empty: this is the first */
};

static load *load_of(exchange *ex) { return ((load_request *) exchange_own(ex))->load; }
static void set_load(exchange *ex, load *l) { ((load_request *) exchange_own(ex))->load = l; }

static void pump(load *l);

static load_kind kind_of(const load *l) {
        if (l->feed == NULL)
                return load_source_kind(l->source);
        return l->on_loaded != NULL ? LOAD_DATABASE : LOAD_TEXT;
}

static const char *nothing_done(const load *l) { return l->feed != NULL ? l->nothing_done : "nothing was loaded"; }

/* --- the end --------------------------------------------------------------------- */

static void load_free(load *l) {
        l->rows.is_orphaned = l->rows.is_running;
        if (l->rows.is_orphaned) {
                rq_timer_cancel(&l->next_turn);
                return;
        }
        quota_release(&l->slot);
        l->source = load_source_free(l->source);
        l->table = load_table_free(l->table);
        rq_timer_done(&l->next_turn);
        rq_buf_done(&l->text);
        rq_buf_done(&l->data);
        rq_buf_done(&l->flying);
        rq_buf_done(&l->key);
        rq_buf_done(&l->known);
        load_limit_done(&l->limit);
        l->audit = audit_load_free(l->audit);
        free(l);
}

/* Ends the client's part of a load. The load lives on if a piece of it does. */
static http_conn *leave_client(load *l) {
        http_conn *conn = l->client->conn;
        exchange_free(l->client);
        l->client = NULL;
        return conn;
}

static rq_err send_piece(load *l, operation_done *done, uint64_t patience_us);

static void on_aborted(exchange *ex, unsigned status, rq_bytes result) {
        load *l = load_of(ex);
        (void) status; /* if it is lost, the store gives the load up after a while */
        (void) result;
        set_load(ex, NULL);
        exchange_free(ex);
        load_free(l);
}

/* Gives a load up of which nothing is on its way. The store is told to drop its pieces. */
static void give_up(load *l) {
        if (l->client != NULL)
                (void) leave_client(l);
        l->aborting = true;
        if (l->number == 0 || l->last_sent || send_piece(l, on_aborted, PIECE_PATIENCE_US) < 0)
                load_free(l);
}

static void answer_text(load *l, unsigned status, error_code error, const char *text) {
        const bool may_retry = status == 503;
        if (l->client == NULL)
                return;
        tally_failure(l->client, error);
        http_refuse_with(leave_client(l), (http_head) { .status = status, .error = error, .retry_after_s = may_retry },
                         text);
}

static void fail(load *l, unsigned status, error_code error, const char *text) {
        answer_text(l, status, error, text);
        if (l->sent == NULL)
                give_up(l);
}

static void fail_invalid(load *l, const char *text) { fail(l, 400, ERROR_INVALID_REQUEST, text); }
static void fail_busy(load *l, const char *text) { fail(l, 503, ERROR_OVERLOADED, text); }

static void fail_full(load *l) {
        char text[LOAD_LIMIT_PROBLEM_BYTES + 64];
        (void) snprintf(text, sizeof text, "%.48s: %s", nothing_done(l), l->too_full);
        if (l->client != NULL && load_limit_needs_trial(&l->limit))
                reason_add(l->client->conn, "above the limit, a load must need no further page, and none of its "
                                            "statements may fail. /db/execute shows a statement's error");
        fail(l, 507, ERROR_DATABASE_FULL, text);
}

/* Answers with "results" as the store wrote it, or with none. The rest is written here. */
static void answer_results(load *l, rq_bytes results) {
        static const char failed[] = "{\"results\":[{\"error\":";
        char tail[96 + WARNINGS_JSON_BYTES];
        size_t n = 0;
        if (l->client->params.timings) {
                char seconds[JSON_SECONDS_BYTES];
                (void) json_seconds(rq_clock_mono_ns() - l->client->started_ns, seconds);
                n = (size_t) snprintf(tail, sizeof tail, ",\"time\":%s", seconds);
        }
        n += warnings_json(l->client, tail + n);
        tail[n++] = '}';
        if (results.size >= strlen(failed) && memcmp(results.data, failed, strlen(failed)) == 0) {
                tally_failure(l->client, ERROR_UNCLASSIFIED);
                audit_failure(l->client->conn);
        }
        const http_head head = { .status = 200, .content_type = API_JSON, .served_by = true,
                                 .index = l->client->op->outcome.index };
        http_answer(leave_client(l), &head, results, rq_bytes_of(tail, n));
}

/* Moves the store's warnings from the results to the other warnings of the request. */
static rq_bytes take_warnings(const load *l, rq_bytes results) {
        const size_t before = strlen(LOAD_WARNING_BEGIN), after = strlen(LOAD_WARNING_END);
        char text[LOAD_WARNING_BYTES];
        const uint8_t *found =
                results.size > after ? memmem(results.data, results.size - after, LOAD_WARNING_BEGIN, before) : NULL;
        if (found == NULL)
                return results;
        const uint8_t *end = results.data + results.size - after;
        for (const uint8_t *at = found + before; at < end;) {
                const uint8_t *quote = memchr(at, '"', (size_t) (end - at)) ?: end;
                (void) snprintf(text, sizeof text, "%.*s", (int) (quote - at), (const char *) at);
                warnings_add(l->gw, l->client != NULL ? l->client->conn : NULL, text);
                at = quote == end ? end : quote + strlen(LOAD_WARNING_NEXT);
        }
        return rq_bytes_of(results.data, (size_t) (found - results.data));
}

static void succeed(load *l, rq_bytes results) {
        results = take_warnings(l, results);
        if (l->client != NULL && l->on_loaded != NULL) {
                exchange *client = l->client;
                void (*on_loaded)(exchange *ex) = l->on_loaded;
                set_load(client, NULL);
                load_free(l);
                on_loaded(client);
                return;
        }
        if (l->client != NULL && key_use_requests_differ(l->first_request, fingerprint_value(&l->request)))
                idempotency_warn_reused(l->gw, l->client->conn);
        if (l->client != NULL && l->is_boot)
                http_answer(leave_client(l), &(http_head) { .status = 200 }, (rq_bytes) {0}, (rq_bytes) {0});
        else if (l->client != NULL)
                answer_results(l, results.size > 0 ? results : rq_bytes_text("{\"results\":[]"));
        load_free(l);
}

/* --- pieces ----------------------------------------------------------------------- */

static rq_err send_chunk(exchange *chunk, ipc_link *link, uint64_t timeout_us) {
        const load *l = load_of(chunk);
        message_chunk message = {
                .request_id = chunk->id,
                .database = l->database,
                .timeout_us = timeout_us,
                .step_budget = l->gw->config->write_step_budget,
                .abort = l->aborting,
                .chunk = { .group = l->group,
                           .number = l->number,
                           .text = kind_of(l) == LOAD_TEXT || l->too_full[0] != '\0',
                           .incarnation = l->gw->incarnation,
                           .request_id = chunk->id },
        };
        if (!l->aborting) {
                message.data = rq_buf_bytes(&l->flying);
                message.chunk.last = l->last_sent;
                message.chunk.ignores_read_only = l->ignores_read_only;
                message.chunk.principal = permit_rights(chunk);
                if (l->number == 0 || l->last_sent)
                        message.chunk.key = rq_buf_bytes(&l->key);
                if (l->gw->node.feature_level >= SQL_RULES_0_4) /* older members cannot decode such a chunk */
                        message.chunk.use = (key_use) { .user = l->user, .request = fingerprint_value(&l->request) };
                message.chunk.hash = l->last_sent ? l->crc : 0;
                message.chunk.bytes = l->last_sent ? l->bytes : l->number == 0 ? l->expected : 0;
        }
        return message_send_chunk(link, &message);
}

/* The gateway ends before the piece is answered: nobody else has the load. */
static void on_piece_free(exchange *ex) {
        if (load_of(ex) != NULL)
                load_free(load_of(ex));
}

static rq_err send_piece(load *l, operation_done *done, uint64_t patience_us) {
        exchange *ex = exchange_open_internal(l->gw, patience_us);
        if (ex == NULL)
                return RQ_ENOMEM;
        const bool needs_trial = l->too_full[0] == '\0' && !l->aborting && load_limit_needs_trial(&l->limit);
        if (needs_trial && statement_put(&operation_prepare(ex)->statements, rq_buf_bytes(&l->flying)) < 0) {
                exchange_free(ex);
                return RQ_ENOMEM;
        }
        operation_prepare(ex)->is_audited = needs_trial; /* by audit_chunk() */
        ex->params.database = l->database;
        if (!l->aborting && l->client != NULL)
                exchange_permit_as(ex, l->client);
        operation_prepare(ex)->send = send_chunk;
        ex->on_free = on_piece_free;
        set_load(ex, l);
        if (l->client != NULL) /* for its write lock */
                operation_prepare(ex)->interactive.id = *operation_transaction(l->client);
        l->sent = ex;
        operation_prepare(ex)->kind = EXCHANGE_OWN;
        (needs_trial ? backend_start_tried : backend_start_write)(ex, done);
        return RQ_OK;
}

/* Only a first result that has arrived whole is a success: the question itself has loaded nothing. */
static void on_key_answered(exchange *ex, unsigned status, rq_bytes result) {
        load *l = load_of(ex);
        const bool is_whole = status == 200 && !ex->op->outcome.is_cut && result.size > 0;
        const bool is_new = is_whole && result.data[0] == LOAD_BAD,
                   is_known = is_whole && result.data[0] == LOAD_RAN && l->client != NULL &&
                              rq_buf_append(&l->known, result.data + 1, result.size - 1) >= 0;
        l->first_request = ex->op->outcome.status.first_request;
        set_load(ex, NULL);
        exchange_free(ex);
        l->sent = NULL;
        if (is_known)
                pump(l);
        else if (is_new)
                fail_full(l);
        else
                fail(l, 503, ERROR_UNAVAILABLE, "the size limit refuses this load, and the check for an earlier one "
                                                "with its key did not finish: try again with the same key");
}

/* A retry must not be told that nothing was loaded. So if its key may be known, a load without statements asks for the
 * first result. The store refuses that one, and doesn't keep its key. */
static void refuse_for_size(load *l) {
        if (l->key.size == 0 || l->number > 0 || l->client == NULL || l->client->key.attempt == 1) {
                fail_full(l);
                return;
        }
        l->flying.size = 0;
        l->last_sent = true;
        l->bytes = 1;
        l->crc = rq_crc32c(0, " ", 1);
        if (rq_buf_append_text(&l->flying, " ") < 0 || send_piece(l, on_key_answered, PIECE_PATIENCE_US) < 0)
                fail_busy(l, "too many requests are under way");
}

/* If the chunk may be in the log, the store has a load that is to end, even if this was the first chunk. Only the last
 * chunk commits: after any other, the load as a whole is known to have failed. */
static void on_failed(load *l, unsigned status, error_code error, const char *text) {
        char words[FAILURE_TEXT_BYTES + 64];
        const bool may_be_there = error == ERROR_OUTCOME_UNKNOWN || error == ERROR_RESULT_LOST;
        if (error == ERROR_DATABASE_FULL) {
                (void) snprintf(l->too_full, sizeof l->too_full, SIZE_LIMIT_EXCEEDED_TEXT);
                refuse_for_size(l);
                return;
        }
        if (l->last_sent && (may_be_there || l->number == 0)) {
                answer_text(l, status, error, text);
                load_free(l);
                return;
        }
        l->last_sent = false;
        l->number += may_be_there;
        (void) snprintf(words, sizeof words, "the load was broken off, %s: %s", nothing_done(l), text);
        fail(l, status == 504 ? 503 : status, may_be_there ? ERROR_LOAD_ABORTED : error, words);
}

static void on_answer(load *l, char kind, error_code error, rq_bytes rest) {
        char text[FAILURE_TEXT_BYTES];
        if (kind == LOAD_RAN) {
                if (l->last_sent || l->client == NULL)
                        succeed(l, rest);
                else if (rq_buf_append_bytes(&l->known, rest) < 0)
                        fail_busy(l, "out of memory, nothing was loaded");
                else
                        pump(l);
                return;
        }
        (void) snprintf(text, sizeof text, "%s: %.*s", nothing_done(l), (int) rest.size, (const char *) rest.data);
        l->last_sent = true; /* the store has given it up by itself */
        if (kind == LOAD_REFUSED)
                fail(l, 503, error == ERROR_WRITE_SKIPPED ? error : ERROR_LOAD_ABORTED, text);
        else if (error == ERROR_READ_ONLY)
                fail(l, 409, error, text);
        else
                fail(l, 400, error != ERROR_NONE ? error : ERROR_INVALID_REQUEST, text);
}

/* Asks later whether the file is checked. The client may be gone meanwhile. */
static void ask_later(load *l) {
        if (l->client == NULL) {
                give_up(l);
                return;
        }
        l->ask_ms = l->ask_ms == 0 ? ASK_FIRST_MS : l->ask_ms < ASK_MAX_MS / 2 ? l->ask_ms * 2 : ASK_MAX_MS;
        rq_timer_set(&l->next_turn, (uint64_t) l->ask_ms * 1000);
}

/* Answers that the load was done, but without its result: that is more than is held, or memory was
 * short. */
static void tell_without_result(load *l, uint64_t index) {
        char text[128];
        (void) snprintf(text, sizeof text,
                        "committed at index %llu, but the result is too large to return; do not send it again",
                        (unsigned long long) index);
        answer_text(l, 500, ERROR_RESULT_LOST, text);
        load_free(l);
}

static void on_sent(exchange *ex, unsigned status, rq_bytes result) {
        load *l = load_of(ex);
        bool cut = status == 200 && ex->op->outcome.is_cut;
        uint64_t index = ex->op->outcome.index;
        const error_code error = status == 200 ? ex->op->outcome.status.request_error : ex->op->outcome.error;
        l->first_request = ex->op->outcome.status.first_request;
        RQ_CLEANUP(rq_buf_done) rq_buf answer = RQ_TAKE(ex->op->outcome.result, (rq_buf) {0});
        char text[FAILURE_TEXT_BYTES];
        (void) snprintf(text, sizeof text, "%.*s", (int) result.size, (const char *) result.data);
        set_load(ex, NULL);
        exchange_free(ex);
        l->sent = NULL;
        l->flying.size = 0;
        if (status != 200) {
                on_failed(l, status, error, text);
                return;
        }
        l->number++;
        if (l->client != NULL)
                l->client->op->outcome.index = index;
        if (l->asks && answer.size > 0 && answer.data[0] == LOAD_IS_CHECKED) {
                ask_later(l);
                return;
        }
        l->is_checked_there |= l->asks;
        if (cut && (answer.size == 0 || answer.data[0] == LOAD_RAN))
                tell_without_result(l, index);
        else if (answer.size > 0)
                on_answer(l, (char) answer.data[0], error, rq_bytes_of(answer.data + 1, answer.size - 1));
        else if (l->last_sent)
                succeed(l, (rq_bytes) {0});
        else if (l->client == NULL)
                give_up(l);
        else
                pump(l);
}

/* --- the body ---------------------------------------------------------------------- */

static rq_err refuse_table(char problem[static LOAD_SOURCE_PROBLEM_BYTES], const char *text) {
        (void) snprintf(problem, LOAD_SOURCE_PROBLEM_BYTES, "%s", text);
        return RQ_EINVAL;
}

static void parse_rows(parsing *job) {
        load *l = RQ_LIST_ENTRY(job, load, rows.parsing);
        l->rows.err = load_table_read(l->table, &l->text, l->rows.is_last, &l->data, LOAD_CHUNK_DATA_BYTES,
                                      &l->gathered, l->rows.problem);
}

static rq_err take_rows(load *l, char problem[static LOAD_SOURCE_PROBLEM_BYTES]) {
        l->goes_on = l->rows.err >= 0 && !l->gathered && (l->rows.has_new_text || l->data.size > l->rows.data_bytes);
        if (l->goes_on)
                rq_timer_set(&l->next_turn, 0); /* a timer, so that the loop looks at all sockets first */
        if (l->rows.err < 0)
                memcpy(problem, l->rows.problem, LOAD_SOURCE_PROBLEM_BYTES);
        return l->rows.err;
}

static void on_rows_parsed(parsing *job, exchange *client);

/* Makes rows of CSV or JSON. Each turn of the loop looks at some text only, since a small packed
 * file can hold hours of lines that come to nothing. */
static rq_err gather_rows(load *l, char problem[static LOAD_SOURCE_PROBLEM_BYTES]) {
        const size_t text = l->text.size, data = l->data.size;
        l->goes_on = false;
        if (l->gathered || data >= LOAD_CHUNK_DATA_BYTES)
                return RQ_OK;
        rq_err r = load_source_read(l->source, l->complete, &l->text, text + TEXT_BYTES, problem);
        if (r >= 0 && load_source_kind(l->source) == LOAD_DATABASE)
                r = refuse_table(problem, "the file is a SQLite database, which replaces the whole database: omit "
                                 "table=");
        if (r < 0)
                return r;
        l->rows.has_new_text = l->text.size > text;
        l->rows.data_bytes = data;
        l->rows.was_complete = l->complete;
        l->rows.is_last = l->complete && load_source_is_read(l->source) && !l->is_part;
        if (l->text.size > LONG_ROW_BYTES) {
                l->rows.is_running = true;
                l->rows.parsing = (parsing) { .run = parse_rows, .done = on_rows_parsed };
                http_conn_throttle(l->client->conn, true);
                parsing_start(&l->rows.parsing, l->client);
                return RQ_OK;
        }
        parse_rows(&l->rows.parsing);
        return take_rows(l, problem);
}

static void on_next_turn(void *arg) {
        load *l = arg;
        if (l->client != NULL)
                pump(l);
}

static rq_err gather_file(load *l, char problem[static LOAD_SOURCE_PROBLEM_BYTES]) {
        bool begins = l->bytes + l->data.size == 0;
        rq_err r = load_source_read(l->source, l->complete, &l->data, LOAD_CHUNK_DATA_BYTES, problem);
        l->gathered = l->complete && load_source_is_read(l->source);
        if (r >= 0 && begins && l->data.size > 0 && (l->data.data[0] == '{' || l->data.data[0] == '[') && !l->is_boot)
                return refuse_table(problem, "the file is JSON: name the table that it is for (?table=NAME)");
        return r;
}

/* Takes the feed's bytes, and asks it for more. */
static rq_err gather_fed(load *l, char problem[static LOAD_SOURCE_PROBLEM_BYTES]) {
        const size_t room = l->data.size < LOAD_CHUNK_DATA_BYTES ? LOAD_CHUNK_DATA_BYTES - l->data.size : 0,
                     left = l->text.size - l->fed_taken_bytes, size = left < room ? left : room;
        const rq_err r = size > 0 ? rq_buf_append(&l->data, l->text.data + l->fed_taken_bytes, size) : RQ_OK;
        (void) problem;
        if (r < 0)
                return r;
        /* One row can have a gigabyte: moving the rest after every chunk would take quadratic time. */
        l->fed_taken_bytes += size;
        if (l->fed_taken_bytes == l->text.size)
                l->fed_taken_bytes = l->text.size = 0;
        l->gathered = l->complete && l->text.size == 0;
        if (l->flush == FLUSH_SENT && l->sent == NULL)
                l->flush = FLUSH_NONE;
        if (!l->complete && !l->is_asked && l->text.size == 0 && l->flush == FLUSH_NONE) {
                l->is_asked = true;
                l->feed(l->client);
        }
        return RQ_OK;
}

/* Gathers the next piece. False: the load has failed. */
static bool gather(load *l, rq_err (*from)(load *l, char problem[static LOAD_SOURCE_PROBLEM_BYTES])) {
        char problem[LOAD_SOURCE_PROBLEM_BYTES], text[LOAD_SOURCE_PROBLEM_BYTES + 32];
        const rq_err r = from(l, problem);
        if (r >= 0)
                return true;
        (void) snprintf(text, sizeof text, "%s: %s", nothing_done(l), r == RQ_ENOMEM ? "out of memory" : problem);
        if (r == RQ_ENOMEM)
                fail_busy(l, text);
        else
                fail_invalid(l, l->is_boot ? "invalid SQLite data" : text);
        return false;
}

/* Checks whether the file may be booted from, in rqlite's order. False: the client was answered. */
static bool may_boot(load *l) {
        const node_view *node = &l->gw->node;
        if (l->data.size < BOOT_BYTES_MIN)
                fail(l, 503, ERROR_INVALID_REQUEST, "EOF");
        else if (load_source_kind(l->source) != LOAD_DATABASE)
                fail_invalid(l, "invalid SQLite data");
        else if (node->role != ROLE_LEADER)
                fail(l, 503, ERROR_WRONG_NODE, "not leader");
        else if (node->members != 1)
                fail(l, 503, ERROR_CONFLICT, "not single-node");
        else
                return true;
        return false;
}

/* How many bytes the load will have; 0: not known. A packed database tells by its header: pages and
 * their size. */
static uint64_t expected_bytes(const load *l) {
        const http_request *request = http_conn_request(l->client->conn);
        if (l->feed == NULL && !load_source_is_packed(l->source))
                return request->has_length ? request->content_length : 0;
        return kind_of(l) == LOAD_DATABASE ? load_file_bytes(rq_buf_bytes(&l->data)) : 0;
}

/* Whether the next piece is the last one. The store checks a file of more than one piece before the
 * last piece, which is empty: others can write meanwhile. */
static bool next_is_last(const load *l) {
        const bool waits_for_check = l->number > 0 && kind_of(l) == LOAD_DATABASE;
        return l->gathered && (!waits_for_check || (l->is_checked_there && l->data.size == 0));
}

/* Counts the next chunk against the size limit. False: the load has failed. */
static bool fits_limit(load *l) {
        if (kind_of(l) == LOAD_DATABASE) {
                load_limit_take_file(&l->limit, l->bytes, rq_buf_bytes(&l->data), l->expected);
        } else if (l->table != NULL) {
                load_limit_set_growth(&l->limit, load_table_stored_bytes(l->table));
        } else if (l->feed == NULL && load_limit_take_sql(&l->limit, rq_buf_bytes(&l->data), l->gathered) < 0) {
                fail_busy(l, "out of memory, nothing was loaded");
                return false;
        }
        if (!load_limit_refuses(&l->limit, l->too_full))
                return true;
        refuse_for_size(l);
        return false;
}

/* Journals the next chunk's statements, if they are an audited role's. False: the load has failed. */
static bool audit_chunk(load *l) {
        const identity *who = l->client->identity;
        if (l->number == 0 && who != NULL && who->is_audited && l->table == NULL && l->feed == NULL &&
            kind_of(l) == LOAD_TEXT && (l->audit = audit_load_new(l->client)) == NULL) {
                fail_busy(l, "out of memory, nothing was loaded");
                return false;
        }
        if (l->audit != NULL)
                audit_load_take(l->audit, rq_buf_bytes(&l->data), l->gathered);
        return true;
}

static void send_next(load *l) {
        l->expected = l->number == 0 ? expected_bytes(l) : 0;
        if ((l->limit.limit_bytes != 0 && !fits_limit(l)) || !audit_chunk(l))
                return;
        l->last_sent = next_is_last(l);
        rq_buf empty = RQ_TAKE(l->flying, (rq_buf) {0});
        l->flying = RQ_TAKE(l->data, empty);
        l->data.size = 0;
        l->bytes += l->flying.size;
        l->crc = rq_crc32c(l->crc, l->flying.data, l->flying.size);
        l->asks = l->flying.size == 0 && !l->last_sent;
        if (send_piece(l, on_sent, l->last_sent ? LAST_PATIENCE_US : PIECE_PATIENCE_US) < 0)
                on_failed(l, 503, ERROR_OVERLOADED, "too many requests are under way");
}

/* The load was done before. Discards the rest of the file: most clients read no answer until they have sent it. */
static void skip(load *l) {
        http_conn_throttle(l->client->conn, false);
        if (l->complete || l->feed != NULL)
                succeed(l, rq_buf_bytes(&l->known));
}

/* Looks at the beginning of SQL text. False: the client was answered. */
static bool may_begin(load *l) {
        char problem[LOAD_SOURCE_PROBLEM_BYTES];
        if (l->number > 0 || l->table != NULL || l->feed != NULL || kind_of(l) != LOAD_TEXT ||
            shell_lines_take(&l->data, sizeof problem, problem))
                return true;
        fail_invalid(l, problem);
        return false;
}

/* Answers with the first rows, in place of storing them. */
static void show(load *l) {
        rq_buf answer = {0};
        const bool has_enough = l->data.size >= LOAD_CHUNK_DATA_BYTES;
        if (!has_enough && (!l->complete || l->goes_on))
                return;
        rq_err r = l->gathered ? RQ_OK : load_table_end(l->table, &l->data);
        if (r >= 0)
                r = load_preview_write(rq_buf_bytes(&l->data), &answer);
        if (r >= 0) {
                const http_head head = { .status = 200, .content_type = API_JSON, .served_by = true };
                http_answer(leave_client(l), &head, rq_buf_bytes(&answer), (rq_bytes) {0});
                load_free(l);
        } else
                fail_busy(l, "out of memory");
        rq_buf_done(&answer);
}

static void use_gathered(load *l) {
        if (l->is_shown) {
                show(l);
                return;
        }
        bool at_end = l->gathered, is_full = l->data.size >= LOAD_CHUNK_DATA_BYTES;
        if (l->is_boot && !l->is_checked && (l->data.size >= BOOT_BYTES_MIN || at_end)) {
                if (!may_boot(l))
                        return;
                l->is_checked = true;
        }
        if (l->feed == NULL) /* a client that drips has its time limit */
                http_conn_throttle(l->client->conn, is_full || (l->goes_on && load_source_has_more(l->source)));
        const bool flushes = l->flush == FLUSH_WANTED && l->text.size == 0;
        if (l->sent != NULL || (!at_end && !is_full && !flushes))
                return;
        if (flushes)
                l->flush = FLUSH_SENT;
        if (at_end && l->bytes + l->data.size == 0)
                fail_invalid(l, "nothing was loaded: the file is empty");
        else if (may_begin(l))
                send_next(l);
}

/* Does what can be done now. The load may be gone afterwards. */
static void pump(load *l) {
        if (l->known.size > 0)
                skip(l);
        else if (!l->rows.is_running &&
                 gather(l, l->feed != NULL ? gather_fed : l->table != NULL ? gather_rows : gather_file) &&
                 !l->rows.is_running)
                use_gathered(l);
}

static void on_rows_parsed(parsing *job, exchange *client) {
        load *l = RQ_LIST_ENTRY(job, load, rows.parsing);
        l->rows.is_running = false;
        if (l->rows.is_orphaned) {
                load_free(l);
        } else if (client != NULL && l->known.size == 0) {
                /* Input that came meanwhile has had no turn. */
                l->rows.has_new_text |= load_source_has_more(l->source) || l->complete != l->rows.was_complete;
                http_conn_throttle(client->conn, false);
                if (gather(l, take_rows))
                        use_gathered(l);
        }
}

/* --- from the client ------------------------------------------------------------------ */

/* Reads the parameters of a load. False: the client was answered. */
static bool read_params(exchange *ex, load *l) {
        char problem[LOAD_TABLE_PROBLEM_BYTES];
        const rq_bytes key = http_conn_request(ex->conn)->idempotency_key;
        if (key.size > HTTP_KEY_BYTES_MAX) {
                api_refuse_invalid(ex, API_KEY_TOO_LONG);
                return false;
        }
        if (idempotency_refuse_late(ex))
                return false;
        const rq_bytes shown = ex->params.preview;
        l->is_part = rq_bytes_equal(shown, rq_bytes_text("part"));
        l->is_shown = l->is_part || rq_bytes_equal(shown, rq_bytes_text("whole"));
        if ((shown.size > 0 && !l->is_shown) || (l->is_shown && (ex->params.table.size == 0 || l->is_boot))) {
                api_refuse_invalid(ex, "preview must be whole or part, and requires table=");
                return false;
        }
        const rq_bytes type = http_conn_request(ex->conn)->content_type;
        if (type.size >= 10 && strncasecmp((const char *) type.data, "multipart/", 10) == 0) {
                api_refuse_invalid(ex, "nothing was loaded: the file is in a multipart form (curl -F): send it as the "
                                   "request body (curl -T FILE)");
                return false;
        }
        rq_err r = l->feed != NULL ? RQ_OK : load_source_new(ex->params.encoding, &l->source);
        if (r >= 0)
                r = rq_buf_append_bytes(&l->key, key);
        if (r == RQ_EINVAL)
                (void) snprintf(problem, sizeof problem, "unknown encoding: try utf-8, utf-16, windows-1252 (latin1), "
                                                         "or any other that iconv -l lists");
        if (r >= 0 && ex->params.table.size > 0 && !l->is_boot && l->feed == NULL)
                r = load_table_new(&ex->params, &l->table, problem);
        if (r >= 0)
                r = rq_timer_init(&l->next_turn, ex->gw->loop, on_next_turn, l);
        if (r == RQ_EINVAL)
                api_refuse_invalid(ex, problem);
        else if (r < 0)
                api_refuse(ex, 503, ERROR_OVERLOADED, "out of memory, nothing was done, try again");
        return r >= 0;
}

/* NULL: the client was answered. */
static load *new_load(exchange *ex, bool is_boot, load_feed feed) {
        gateway *gw = ex->gw;
        char text[QUOTA_REFUSAL_BYTES];
        load *l = calloc(1, sizeof *l);
        if (l == NULL || !share_take(ex, RESOURCE_LOADS, &l->slot, 1)) {
                free(l);
                api_refuse(ex, 503, ERROR_OVERLOADED, share_refusal(ex, RESOURCE_LOADS, text));
                return NULL;
        }
        l->gw = gw;
        l->is_boot = is_boot;
        l->feed = feed;
        if (!read_params(ex, l)) {
                load_free(l);
                return NULL;
        }
        rq_uuid group = rq_uuid_random();
        l->client = ex;
        l->database = ex->params.database;
        l->ignores_read_only = ex->op->request.ignores_read_only;
        tally_write(ex);
        l->limit = (load_limit) { .limit_bytes = ex->facts.size_limit, .is_exceeded = ex->facts.is_above_limit };
        l->group = rq_get_u64(group.bytes);
        l->user = ex->key.use.user;
        const params *p = &ex->params;
        const rq_bytes targets[] = { p->table, p->tables, p->from, p->to, p->branch };
        for (size_t i = 0; i < sizeof targets / sizeof targets[0]; i++)
                fingerprint_add_field(&l->request, targets[i]);
        set_load(ex, l);
        return l;
}

void load_begin(exchange *ex, bool is_boot) {
        if (new_load(ex, is_boot, NULL) == NULL)
                return;
        http_conn_take_any_size(ex->conn);
        http_conn_keep_on_eof(ex->conn);
}

void load_take_body(exchange *ex, rq_bytes piece) {
        load *l = load_of(ex);
        if (l->key.size > 0)
                fingerprint_add(&l->request, piece);
        if (l->known.size == 0 && load_source_add(l->source, piece) < 0)
                fail_busy(l, "out of memory, nothing was loaded");
        else
                pump(l);
}

void load_complete(exchange *ex) {
        load *l = load_of(ex);
        l->complete = true;
        pump(l);
}

void load_gone(exchange *ex) {
        load *l = load_of(ex);
        if (l == NULL) { /* it waits for a leader to be sent to */
                exchange_free(ex);
                return;
        }
        (void) leave_client(l);
        if (l->sent == NULL)
                give_up(l);
}

bool load_end(exchange *ex, const failure_answer *why) {
        char words[FAILURE_TEXT_BYTES + 64];
        load *l = load_of(ex);
        if (l == NULL || l->last_sent || l->known.size > 0)
                return false;
        if (why->status == 403)
                audit_denial(ex, rq_bytes_text(why->text));
        (void) snprintf(words, sizeof words, "the load was broken off, %s: %s", nothing_done(l), why->text);
        fail(l, why->status, why->error, words);
        return true;
}

/* --- from a feed -------------------------------------------------------------------------- */

void load_begin_fed(exchange *ex, rq_bytes begin, load_feed feed, const char *nothing_done) {
        load *l = new_load(ex, false, feed);
        if (l == NULL)
                return;
        l->nothing_done = nothing_done;
        if (rq_buf_append_bytes(&l->text, begin) < 0)
                fail_busy(l, "out of memory, nothing was done");
        else
                pump(l);
}

void load_begin_fed_file(exchange *ex, load_feed feed, const char *nothing_done, void (*on_loaded)(exchange *ex)) {
        load *l = new_load(ex, false, feed);
        if (l == NULL)
                return;
        l->nothing_done = nothing_done;
        l->on_loaded = on_loaded;
        l->key.size = 0;
        pump(l);
}

rq_err load_fed(exchange *ex, rq_bytes data) { return rq_buf_append_bytes(&load_of(ex)->text, data); }

void load_set_growth(exchange *ex, uint64_t bytes) { load_limit_set_growth(&load_of(ex)->limit, bytes); }

void load_go_on(exchange *ex, load_next next) {
        load *l = load_of(ex);
        l->is_asked = false;
        l->complete = next == LOAD_COMPLETE;
        l->flush = next == LOAD_FLUSH ? FLUSH_WANTED : FLUSH_NONE;
        pump(l);
}

void load_give_up(exchange *ex, unsigned status, error_code error, const char *text) {
        fail(load_of(ex), status, error, text);
}
