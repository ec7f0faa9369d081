/* The access catalog in a real rq-store: what it tells gateways, and what it refuses after a revocation. */
#include "store_node.h"

#include "access_changes.h"
#include "base/checksum.h"
#include "base/cleanup.h"
#include "load_chunk.h"
#include "registry/access_text.h"

#define COUNT_IS(v) "{\"results\":[{\"columns\":[\"v\"],\"types\":[\"integer\"],\"values\":[[" #v "]]}]"
#define INSERT "INSERT INTO t VALUES(1)"
#define DATA(buf) ((ProtobufCBinaryData) { (buf)->size, (buf)->data })

static Rq__Origin origin_of(node *n) {
        Rq__Origin origin = RQ__ORIGIN__INIT;
        origin.incarnation = (ProtobufCBinaryData) { RQ_UUID_BYTES, n->gateway_self.incarnation.bytes };
        origin.request_id = ++n->next_id;
        return origin;
}

static node_answer *commit(node *n, uint64_t database, uint8_t kind, rq_bytes body) {
        n->database = database;
        node_log(n, kind, body, rq_clock_wall_us());
        n->database = DEFAULT_DATABASE;
        node_commit(n);
        return node_wait(n, n->next_id);
}

/* With a name, it also creates that database. Returns the entry's index. */
static uint64_t change(node *n, const char *name, const access_step *steps, size_t count) {
        Rq__Origin origin = origin_of(n);
        Rq__CatalogChange m = RQ__CATALOG_CHANGE__INIT;
        m.origin = &origin;
        m.name = step_text(name);
        m.operation = name != NULL ? RQ__CATALOG_CHANGE__OPERATION__CREATE : RQ__CATALOG_CHANGE__OPERATION__ACCESS;
        RQ_CLEANUP(rq_buf_done) rq_buf body = access_body(&m, NULL, steps, count);
        assert_int_equal(commit(n, DEFAULT_DATABASE, RECORD_CATALOG, rq_buf_bytes(&body))->status.error, ERROR_NONE);
        return n->last_index;
}

static node_answer *ask(node *n, Rq__Request *q) {
        uint8_t packed[1024];
        q->min_index = n->commit_index;
        assert_int_equal(ipc_link_send(ipc_connector_link(n->gateway), IPC_QUERY, ++n->next_id, (rq_bytes) {0},
                                       rq_bytes_of(packed, rq__request__pack(q, packed))), RQ_OK);
        return node_wait(n, n->next_id);
}

/* As a gateway gets them. */
static rq_buf fetch_rights(node *n, const char *user, const char *token, uint64_t database) {
        Rq__CatalogQuery query = RQ__CATALOG_QUERY__INIT;
        Rq__Request q = RQ__REQUEST__INIT;
        query.access = true;
        q.kind = RQ__REQUEST__KIND__CATALOG;
        q.catalog = &query;
        const node_answer *a = ask(n, &q);
        Rq__Catalog *catalog = rq__catalog__unpack(NULL, a->text.size, a->text.data);
        assert_true(catalog != NULL && catalog->access_index == n->access.index);
        const rq_buf encoded = access_rights_of(catalog->access, user, token, database);
        rq__catalog__free_unpacked(catalog, NULL);
        return encoded;
}

typedef struct sent {
        const char *sql, *key;
        const rq_buf *principal, *groups[2];
        bool is_transaction, forgets;
} sent;

static node_answer *write_as(node *n, uint64_t database, const sent *s) {
        uint8_t packed[1024];
        Rq__Origin origin = origin_of(n);
        Rq__Statement statement = RQ__STATEMENT__INIT, *statements[] = { &statement, &statement };
        Rq__SqlGroup groups[] = { RQ__SQL_GROUP__INIT, RQ__SQL_GROUP__INIT }, *group_list[] = { groups, groups + 1 };
        Rq__TransactionStep step = RQ__TRANSACTION_STEP__INIT, *steps[] = { &step };
        Rq__IdempotencyKey key = RQ__IDEMPOTENCY_KEY__INIT;
        Rq__SqlEntry e = RQ__SQL_ENTRY__INIT;
        statement.sql = (ProtobufCBinaryData) { strlen(step_text(s->sql)), (uint8_t *) step_text(s->sql) };
        key.session = (ProtobufCBinaryData) { strlen(step_text(s->key)), (uint8_t *) step_text(s->key) };
        for (; e.n_groups < 2 && s->groups[e.n_groups] != NULL; e.n_groups++) {
                groups[e.n_groups].statements = 1;
                groups[e.n_groups].principal = DATA(s->groups[e.n_groups]);
        }
        step.statements = 1;
        e.origin = &origin;
        e.idempotency = s->key != NULL ? &key : NULL;
        e.principal = s->principal != NULL ? DATA(s->principal) : e.principal;
        e.statements = statements;
        e.n_statements = e.n_groups > 0 ? e.n_groups : s->sql != NULL;
        e.groups = group_list;
        e.steps = steps;
        e.n_steps = s->is_transaction;
        e.history = s->forgets ? RQ__HISTORY_SWITCH__HISTORY_FORGET : RQ__HISTORY_SWITCH__HISTORY_STAYS;
        return commit(n, database, RECORD_SQL, rq_bytes_of(packed, rq__sql_entry__pack(&e, packed)));
}

#define expect_write(n, database, code, ...) \
        assert_int_equal(write_as(n, database, &(const sent) { .sql = __VA_ARGS__ })->status.error, ERROR_##code)

/* step -1: a plain read. Returns the request's id. */
static uint64_t count_as(node *n, uint64_t database, const rq_buf *encoded, int step) {
        static const char sql[] = "SELECT count(*) AS v FROM t";
        static uint8_t id[RQ_UUID_BYTES] = { 1 };
        Rq__Statement statement = RQ__STATEMENT__INIT, *statements[] = { &statement };
        Rq__Interactive interactive = RQ__INTERACTIVE__INIT;
        Rq__Principal principal = RQ__PRINCIPAL__INIT;
        Rq__Request q = RQ__REQUEST__INIT;
        statement.sql = (ProtobufCBinaryData) { sizeof sql - 1, (uint8_t *) TEXT(sql) };
        interactive.id = (ProtobufCBinaryData) { sizeof id, id };
        interactive.step = (Rq__Interactive__Step) step;
        principal.rights = DATA(encoded);
        q.kind = step < 0 ? RQ__REQUEST__KIND__READ : RQ__REQUEST__KIND__TRANSACTION_STEP;
        q.interactive = step < 0 ? NULL : &interactive;
        q.database = database;
        q.principal = &principal;
        q.statements = statements;
        q.n_statements = step <= RQ__INTERACTIVE__STEP__BEGIN;
        (void) ask(n, &q);
        return n->next_id;
}

#define expect_stale(n, id) node_assert_refused(n, id, RQ__REQUEST_FAILED__REASON__STALE_RIGHTS)

static node_answer *load_as(node *n, uint64_t database, const rq_buf *encoded, uint64_t group, uint32_t number) {
        static const char sql[] = INSERT ";" INSERT ";";
        const size_t half = (sizeof sql - 1) / 2;
        const load_chunk chunk = {
                .group = group, .number = number, .last = number == 1, .text = true,
                .hash = number == 1 ? rq_crc32c(0, sql, 2 * half) : 0, .bytes = 2 * half,
                .incarnation = n->gateway_self.incarnation, .request_id = ++n->next_id,
                .principal = rq_buf_bytes(encoded),
        };
        uint8_t body[512];
        load_chunk_encode(body, &chunk);
        memcpy(body + load_chunk_head_bytes(&chunk), sql, half);
        return commit(n, database, RECORD_LOAD_CHUNK, rq_bytes_of(body, load_chunk_head_bytes(&chunk) + half));
}

/* Returns the number of "shop". */
static uint64_t begin(node *n) {
        const unsigned all = PRIVILEGES_OF_DATABASE;
        const uint64_t shop = change(
                n, "shop", STEPS(STEP(ENABLE, NULL), STEP(CREATE_ROLE, "r"), STEP(GRANT, "r", .privileges = all),
                                 STEP(GRANT, "r", .privileges = all, .database = "shop"),
                                 STEP(CREATE_USER, "alice", .roles = { "r" }),
                                 STEP(CREATE_USER, "bob", .roles = { "r" })));
        expect_write(n, DEFAULT_DATABASE, NONE, "CREATE TABLE t(x)");
        expect_write(n, shop, NONE, "CREATE TABLE t(x)");
        return shop;
}

static void revoke_in(node *n, uint64_t database) {
        const uint64_t group = n->last_index;
        (void) change(n, NULL, STEPS(STEP(CREATE_TOKEN, "t", .user = "alice")));
        RQ_CLEANUP(rq_buf_done) rq_buf old = fetch_rights(n, "alice", "t", database),
                                       bob = fetch_rights(n, "bob", NULL, database);
        expect_write(n, database, NONE, INSERT, .principal = &old);
        assert_false(node_wait(n, count_as(n, database, &old, RQ__INTERACTIVE__STEP__BEGIN))->failed);
        assert_int_equal(load_as(n, database, &old, group, 0)->text.size, 0);
        (void) change(n, NULL, STEPS(STEP(REVOKE_TOKEN, "t")));
        RQ_CLEANUP(rq_buf_done) rq_buf fresh = fetch_rights(n, "alice", NULL, database);

        assert_int_equal(load_as(n, database, &old, group, 1)->status.request_error, ERROR_STALE_RIGHTS);
        assert_int_equal(load_as(n, database, &fresh, group, 1)->text.data[0], LOAD_REFUSED); /* it was aborted */
        expect_stale(n, count_as(n, database, &old, -1));
        expect_stale(n, count_as(n, database, &old, RQ__INTERACTIVE__STEP__RUN));
        expect_stale(n, count_as(n, database, &old, RQ__INTERACTIVE__STEP__COMMIT));
        assert_int_equal(node_wait(n, count_as(n, database, &fresh, RQ__INTERACTIVE__STEP__RUN))->status.transaction,
                         RQ__RESULT__TRANSACTION__OPEN);
        assert_false(node_wait(n, count_as(n, database, &old, RQ__INTERACTIVE__STEP__ROLLBACK))->failed);
        expect_write(n, database, STALE_RIGHTS, INSERT, .key = "k", .principal = &old);
        expect_write(n, database, STALE_RIGHTS, INSERT, .principal = &old, .is_transaction = true);
        expect_write(n, database, STALE_RIGHTS, INSERT, .groups = { &bob, &old });
        node_assert_text(n, count_as(n, database, &bob, -1), COUNT_IS(1));

        expect_write(n, database, NONE, INSERT, .key = "k", .principal = &fresh); /* no record was kept */
        expect_write(n, database, STALE_RIGHTS, INSERT, .key = "k", .principal = &old); /* nor is this one given */
        expect_write(n, database, NONE, INSERT, .groups = { &bob, &fresh });
        (void) load_as(n, database, &bob, group + 1, 0);
        assert_int_equal(load_as(n, database, &bob, group + 1, 1)->text.data[0], LOAD_RAN);
        node_assert_text(n, count_as(n, database, &bob, -1), COUNT_IS(6));
}

/* Entries that are replayed get their results again, which a gateway ignores. */
static void start_again(node *n) {
        size_t cursor = 0;
        uint64_t id;
        for (node_answer *a; (a = rq_table_next(&n->answers, &cursor, &id)) != NULL;)
                a->done = false;
        n->fetches = n->access_count = 0;
        node_spawn(n);
        NODE_UNTIL(n, n->fetches > 0 && n->access_count > 0);
}

static void test_only_the_revoked_rights_are_refused(void **state) {
        node *n = *state;
        const uint64_t shop = begin(n);
        char command[128];
        revoke_in(n, DEFAULT_DATABASE);
        revoke_in(n, shop);
        NODE_UNTIL(n, n->applied == n->last_index);
        const uint64_t hash = n->outcome_hash;

        node_kill(n); /* a new node replays all of it with the last catalog still unknown */
        (void) snprintf(command, sizeof command, "%s/store", n->dir);
        assert_int_equal(nftw(command, node_remove_one, 8, FTW_DEPTH | FTW_PHYS), 0);
        start_again(n);
        NODE_UNTIL(n, n->applied == n->last_index);
        assert_int_equal(n->outcome_hash, hash);
        node_assert_text(n, count_as(n, DEFAULT_DATABASE, &(rq_buf) {0}, -1), COUNT_IS(6));
        node_assert_text(n, count_as(n, shop, &(rq_buf) {0}, -1), COUNT_IS(6));
}

static void test_a_stale_erasure_of_history_purges_nothing(void **state) {
        node *n = *state;
        uint8_t body[128];
        (void) begin(n);
        RQ_CLEANUP(rq_buf_done) rq_buf old = fetch_rights(n, "alice", NULL, 0), bob = fetch_rights(n, "bob", NULL, 0);
        Rq__Origin origin = origin_of(n);
        Rq__CatalogChange drop = { .base = PROTOBUF_C_MESSAGE_INIT(&rq__catalog_change__descriptor), .origin = &origin,
                                   .operation = RQ__CATALOG_CHANGE__OPERATION__DROP, .name = TEXT("shop") };
        (void) commit(n, DEFAULT_DATABASE, RECORD_CATALOG, rq_bytes_of(body, rq__catalog_change__pack(&drop, body)));
        const uint64_t index = change(n, NULL, STEPS(STEP(DROP_USER, "alice")));
        expect_write(n, DEFAULT_DATABASE, STALE_RIGHTS, NULL, .principal = &old, .forgets = true);
        assert_int_equal(n->access.index, index);
        expect_write(n, DEFAULT_DATABASE, NONE, NULL, .principal = &bob, .forgets = true);
        assert_int_equal(n->access.index, n->last_index); /* the purge has removed the grant on "shop" */
}

static void test_gateways_hear_of_each_change(void **state) {
        node *n = *state;
        NODE_UNTIL(n, n->access_count > 0);
        assert_true(n->access.index == 0 && !n->access.enabled && n->access.catching_up);
        const uint64_t index = begin(n);
        const uint32_t count = n->access_count;
        assert_true(n->access.index == index && n->access.enabled && !n->access.catching_up);
        expect_write(n, DEFAULT_DATABASE, NONE, INSERT);
        assert_int_equal(n->access_count, count);

        const uint64_t last = change(n, NULL, STEPS(STEP(DROP_USER, "bob")));
        NODE_UNTIL(n, n->checkpoint >= last); /* nobody has asked for it */
        node_kill(n);
        n->mute = true;
        start_again(n);
        assert_true(n->access.index == last && n->access.enabled && n->access.catching_up);
        node_feed(n);
        NODE_UNTIL(n, !n->access.catching_up);
}

static void expect_text(access_step step, const char *expected) {
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        const Rq__AccessOperation m = step_message(&step);
        assert_true(access_describe(&m, &text) == RQ_OK && rq_buf_append(&text, "", 1) == RQ_OK);
        assert_string_equal(text.data, expected);
}

static void test_the_journal_has_no_secret_and_one_line(void **state) {
        (void) state;
        expect_text((access_step) STEP(GRANT, "r", .privileges = 3, .table = "a\n\"b", .database = "shop"),
                    "grant select, insert on table \"a\\x0a\\x22b\" of database \"shop\" to role \"r\"");
        expect_text((access_step) STEP(REVOKE, "r", .privileges = PRIVILEGE_LOAD, .number = 12),
                    "revoke load on database 12 from role \"r\"");
        expect_text((access_step) STEP(GRANT, "r", .permissions = 1, .audit = true), "grant all, audit to role \"r\"");
        expect_text((access_step) STEP(CREATE_USER, "u", .password = "secret", .roles = { "a", "b" }),
                    "create user \"u\" with roles \"a\", \"b\"");
        expect_text((access_step) STEP(SET_PASSWORD, "u", .password = "secret"), "change the password of user \"u\"");
        expect_text((access_step) STEP(CREATE_TOKEN, "t", .user = "u"), "create token \"t\" for user \"u\"");
        expect_text((access_step) STEP(REVOKE_JWT, "k", .jti = "j"), "revoke tokens of JWT key \"k\", jti \"j\"");
}

int main(void) {
#define TEST(name) cmocka_unit_test_setup_teardown(name, node_setup, node_teardown)
        const struct CMUnitTest tests[] = {
                TEST(test_only_the_revoked_rights_are_refused),
                TEST(test_a_stale_erasure_of_history_purges_nothing),
                TEST(test_gateways_hear_of_each_change),
                cmocka_unit_test(test_the_journal_has_no_secret_and_one_line),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
