/* Runs SQL with rights on each path of the store: what the tests of access control share. */
#ifndef RQ_TEST_ACCESS_BENCH_H
#define RQ_TEST_ACCESS_BENCH_H

#include "entries.h"

#include "read/db_read.h"
#include "rights.h"
#include "transactions/transactions.h"

enum { GRANTS_MAX = 32, RESULT_BYTES = 16 * 1024 };

typedef struct encoded_rights { uint8_t data[RIGHTS_BYTES_MAX]; size_t size; } encoded_rights;
typedef struct result_text { char text[RESULT_BYTES]; } result_text;

static inline rq_bytes bytes_of(const encoded_rights *r) { return rq_bytes_of(r->data, r->size); }

/* grants: words like "select" (on the database) or "insert:t". NULL: no restrictions. */
static inline encoded_rights rights_of_user(const char *user, const char *grants) {
        table_grant tables[GRANTS_MAX];
        rights_source source = { .user = rq_bytes_text(user), .tables = tables };
        encoded_rights result = {0};
        rq_buf out = {0};
        if (grants == NULL)
                return result;
        for (const char *p = grants; *(p += strspn(p, " ")) != '\0'; p += strcspn(p, " ")) {
                const size_t word = strcspn(p, " "), head = strcspn(p, " :");
                const unsigned granted = privilege_by_name(rq_bytes_of(p, head));
                assert_true(granted != 0 && source.table_count < GRANTS_MAX);
                if (head == word)
                        source.database |= granted;
                else
                        tables[source.table_count++] =
                                (table_grant) { rq_bytes_of(p + head + 1, word - head - 1), granted };
        }
        assert_int_equal(rights_encode(&source, &out), RQ_OK);
        memcpy(result.data, out.data, result.size = out.size);
        rq_buf_done(&out);
        return result;
}

static inline encoded_rights rights_of(const char *grants) { return rights_of_user("al:u1", grants); }

static inline result_text text_of(rq_bytes bytes) {
        result_text result;
        (void) snprintf(result.text, sizeof result.text, "%.*s", (int) bytes.size,
                        bytes.size > 0 ? (const char *) bytes.data : "");
        return result;
}

/* Applies what is queued. */
static inline result_text applied(bench *b) {
        assert_int_equal(run_queued(b, 0), RQ_OK);
        char *got = answers(b);
        const result_text result = text_of(rq_bytes_text(got));
        free(got);
        return result;
}

static inline void queue_as(bench *b, const char *grants, request q) {
        const encoded_rights r = rights_of(grants);
        q.principal = bytes_of(&r);
        q.request_mode = true;
        entry_of(b, &q);
}

#define write_as(b, grants, ...) (queue_as(b, grants, (request) { .sql = { __VA_ARGS__, NULL } }), applied(b))

/* A request of one statement, or none. It points into itself. */
typedef struct one_request {
        Rq__Request request;
        Rq__Principal principal;
        Rq__Render render;
        Rq__Statement statement, *statements[1];
        encoded_rights rights;
} one_request;

static inline Rq__Request *request_of(one_request *q, encoded_rights r, const char *sql) {
        *q = (one_request) { RQ__REQUEST__INIT, RQ__PRINCIPAL__INIT, RQ__RENDER__INIT, RQ__STATEMENT__INIT,
                             { &q->statement }, r };
        q->principal.rights = (ProtobufCBinaryData) { r.size, q->rights.data };
        q->statement.sql = (ProtobufCBinaryData) { sql != NULL ? strlen(sql) : 0, (uint8_t *) (uintptr_t) sql };
        q->request.kind = RQ__REQUEST__KIND__READ;
        q->request.principal = &q->principal;
        q->request.render = &q->render;
        q->request.error_codes = true;
        q->request.statements = q->statements;
        q->request.n_statements = sql != NULL;
        return &q->request;
}

static inline bool drop_chunk(void *arg, uint64_t index, rq_bytes json) {
        (void) arg;
        (void) index;
        (void) json;
        return true;
}

static const atomic_bool never_stop = false;

static inline result_text run_read(db_reader *r, const Rq__Request *query) {
        uint64_t index;
        const db_read_outcome outcome = db_reader_run(r, query, &never_stop, drop_chunk, NULL, &index);
        return text_of(outcome == DB_READ_DONE        ? db_reader_json(r)
                       : outcome == DB_READ_NEEDS_LOG ? rq_bytes_text("needs the log")
                                                      : rq_bytes_text(db_reader_problem(r)));
}

static inline result_text read_as(db_reader *r, const char *grants, const char *sql) {
        one_request q;
        return run_read(r, request_of(&q, rights_of(grants), sql));
}

static inline transactions *transactions_of(bench *b) {
        const transaction_limits limits = {
                .idle_us = 3600000000u, .open_us = 3600000000u, .wal_bytes_max = UINT64_MAX / 2
        };
        transactions *all;
        assert_int_equal(transactions_new(b->files, b->applier, &limits, &all), RQ_OK);
        return all;
}

/* A commit that has changes is proposed as the gateway does, and its result is that of the entry. */
static inline result_text step_by(bench *b, transactions *all, encoded_rights r, Rq__Interactive__Step kind,
                                  const char *sql) {
        static uint8_t id[RQ_UUID_BYTES] = { 1 };
        static const uint8_t origin[2 + 2 + RQ_UUID_BYTES] = { 0x0a, 2 + RQ_UUID_BYTES, 0x0a, RQ_UUID_BYTES, 9 };
        one_request q;
        step_result result;
        Rq__Interactive interactive = RQ__INTERACTIVE__INIT;
        interactive.id = (ProtobufCBinaryData) { sizeof id, id };
        interactive.step = kind;
        request_of(&q, r, sql)->interactive = &interactive;
        const step_outcome outcome = transactions_step(all, &q.request, &never_stop, drop_chunk, NULL, &result);
        const bool proposes = outcome == STEP_ENDED && result.status.transaction == TX_PREPARED;
        const result_text text = text_of(outcome == STEP_DONE || outcome == STEP_ENDED ? result.answer
                                                                                       : rq_bytes_text(result.problem));
        if (proposes) {
                rq_buf body = {0};
                assert_int_equal(rq_buf_append(&body, origin, sizeof origin), RQ_OK);
                assert_int_equal(rq_buf_append_bytes(&body, result.answer), RQ_OK);
                queue_kind(b, RECORD_SQL, RECORD_CRITICAL, rq_buf_bytes(&body));
                rq_buf_done(&body);
        }
        transactions_give_back(all, &result);
        return proposes ? applied(b) : text;
}

#define step_as(b, all, grants, kind, sql) step_by(b, all, rights_of(grants), RQ__INTERACTIVE__STEP__##kind, sql)

#define assert_has(result, part)                                                 \
        do {                                                                     \
                const result_text has_ = result;                                 \
                if (strstr(has_.text, part) == NULL)                             \
                        fail_msg("expected %s in %s", part, has_.text);          \
        } while (0)

#define assert_lacks(result, part)                                               \
        do {                                                                     \
                const result_text lacks_ = result;                               \
                if (strstr(lacks_.text, part) != NULL)                           \
                        fail_msg("unexpected %s in %s", part, lacks_.text);      \
        } while (0)

#define assert_allowed(result) assert_lacks(result, "\"error\"")
#define ON_TABLE(privilege, table) "lacks the privilege " privilege " on table \\\"" table "\\\""
#define ON_DATABASE(privilege) "lacks the privilege " privilege " on this database"

#endif
