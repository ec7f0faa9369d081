/* Named databases in a real rq-store, through its socket. */
#include "store_node.h"

#include <inttypes.h>
#include <sqlite3.h>

#include "base/checksum.h"
#include "catalog.h"
#include "load_chunk.h"

#define VALUE_IS(v) "{\"results\":[{\"columns\":[\"v\"],\"types\":[\"integer\"],\"values\":[[" #v "]]}]"
#define FOR_EVER "INSERT INTO t WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c) SELECT count(*) FROM c"
#define OP(name) RQ__CATALOG_CHANGE__OPERATION__##name
#define HOUR_US (UINT64_C(3600) * 1000 * 1000)

typedef struct change {
        Rq__CatalogChange__Operation operation;
        const char *name, *source;
        uint64_t size_limit;
        bool foreign_keys, staged;
} change;

/* Returns the request's id. */
static uint64_t append_change(node *n, const change *c) {
        uint8_t body[512];
        Rq__Origin origin = RQ__ORIGIN__INIT;
        Rq__CatalogChange m = RQ__CATALOG_CHANGE__INIT;
        origin.incarnation = (ProtobufCBinaryData) { RQ_UUID_BYTES, n->gateway_self.incarnation.bytes };
        origin.request_id = ++n->next_id;
        m.origin = &origin;
        m.operation = c->operation;
        m.name = (char *) (uintptr_t) c->name;
        m.source = (char *) (uintptr_t) (c->source != NULL ? c->source : "");
        m.size_limit = c->size_limit;
        m.foreign_keys = c->foreign_keys;
        m.staged = c->staged;
        n->database = DEFAULT_DATABASE;
        node_log(n, RECORD_CATALOG, rq_bytes_of(body, rq__catalog_change__pack(&m, body)), rq_clock_wall_us());
        return origin.request_id;
}

static node_answer *try_change(node *n, const change *c) {
        const uint64_t id = append_change(n, c);
        node_commit(n);
        return node_wait(n, id);
}

/* Returns the number of the database. */
static uint64_t do_change(node *n, const change *c) {
        const node_answer *a = try_change(n, c);
        Rq__CatalogResult *result = rq__catalog_result__unpack(NULL, a->text.size, a->text.data);
        assert_non_null(result);
        assert_string_equal(result->error, "");
        const uint64_t number = result->database != NULL ? result->database->number : 0;
        rq__catalog_result__free_unpacked(result, NULL);
        return number;
}

#define alter(n, operation, ...) do_change(n, &(const change) { OP(operation), __VA_ARGS__ })

static uint64_t append_to(node *n, uint64_t database, const char *sql) {
        n->database = database;
        const uint64_t id = node_append(n, sql, RQ__SQL_MODE__SQL_EXECUTE);
        n->database = DEFAULT_DATABASE;
        return id;
}

static error_code write_to(node *n, uint64_t database, const char *sql) {
        const uint64_t id = append_to(n, database, sql);
        node_commit(n);
        return node_wait(n, id)->status.error;
}

static uint64_t read_of(node *n, uint64_t database, const char *sql) {
        return node_query(n, sql, .kind = RQ__REQUEST__KIND__READ, .database = database, .min_index = n->commit_index,
                          .timeout_us = 120000000);
}

static uint64_t create_with(node *n, const char *name, int value) {
        char sql[64];
        const uint64_t number = alter(n, CREATE, .name = name);
        (void) snprintf(sql, sizeof sql, "INSERT INTO t VALUES(%d)", value);
        assert_int_equal(write_to(n, number, "CREATE TABLE t(v INTEGER)"), ERROR_NONE);
        assert_int_equal(write_to(n, number, sql), ERROR_NONE);
        return number;
}

static database_catalog list(node *n, const char *name) {
        database_catalog c;
        const uint64_t id = node_query(n, "", .kind = RQ__REQUEST__KIND__CATALOG, .catalog = name,
                                       .min_index = n->commit_index);
        assert_int_equal(catalog_unpack(rq_buf_bytes(&node_wait(n, id)->text), &c), RQ_OK);
        return c;
}

static size_t count_of(node *n, const char *name) {
        database_catalog c = list(n, name);
        const size_t count = c.count;
        catalog_done(&c);
        return count;
}

/* Entries that are replayed get their results again, which a gateway ignores. */
static void start_again(node *n) {
        size_t cursor = 0;
        uint64_t id;
        for (node_answer *a; (a = rq_table_next(&n->answers, &cursor, &id)) != NULL;)
                a->done = false;
        n->fetches = 0;
        node_spawn(n);
        NODE_UNTIL(n, n->fetches > 0 && ipc_connector_link(n->gateway) != NULL);
}

static void checkpoint(node *n) {
        NODE_UNTIL(n, n->taken == n->commit_index);
        assert_int_equal(ipc_link_send(ipc_connector_link(n->gateway), IPC_CHECKPOINT, 0, (rq_bytes) {0},
                                       (rq_bytes) {0}), RQ_OK);
        NODE_UNTIL(n, n->checkpoint == n->commit_index);
}

static const char *path_of(const node *n, uint64_t number) {
        static char path[128];
        (void) snprintf(path, sizeof path, "%s/store/databases/%" PRIu64, n->dir, number);
        return path;
}

static void test_databases_are_separate_and_survive_restarts(void **state) {
        node *n = *state;
        (void) node_wait(n, node_write(n, "CREATE TABLE t(v INTEGER)"));
        assert_int_equal(count_of(n, ""), 0);
        const uint64_t a = create_with(n, "a", 1), b = create_with(n, "b", 2);
        assert_int_equal(a, 2);
        assert_int_equal(write_to(n, DEFAULT_DATABASE, "INSERT INTO t VALUES(3)"), ERROR_NONE);
        assert_int_equal(try_change(n, &(change) { OP(CREATE), .name = "a" })->status.request_error,
                         ERROR_DATABASE_EXISTS);
        for (int round = 0; round < 3; round++) {
                node_assert_text(n, read_of(n, a, "SELECT v FROM t"), VALUE_IS(1));
                node_assert_text(n, read_of(n, b, "SELECT v FROM t"), VALUE_IS(2));
                node_assert_text(n, read_of(n, DEFAULT_DATABASE, "SELECT v FROM t"), VALUE_IS(3));
                assert_true(count_of(n, "") == 2 && count_of(n, "b") == 1 && count_of(n, "c") == 0);
                NODE_UNTIL(n, n->applied == n->commit_index);
                if (round == 0)
                        node_kill(n);
                else
                        assert_int_equal(node_stop(n), 0);
                start_again(n);
                if (round > 0)
                        assert_int_equal(n->fetched_from, n->commit_index + 1);
                else if (n->fetched_from < b)
                        NODE_UNTIL(n, n->skipped > b);
        }
}

static void test_foreign_keys_are_per_database(void **state) {
        node *n = *state;
        const uint64_t with = alter(n, CREATE, .name = "with", .foreign_keys = true);
        const uint64_t without = alter(n, CREATE, .name = "without");
        const uint64_t numbers[] = { with, without, alter(n, FORK, .name = "fork", .source = "with") };
        for (size_t i = 0; i < 3; i++) {
                assert_int_equal(write_to(n, numbers[i], "CREATE TABLE t(v INTEGER PRIMARY KEY, p REFERENCES t)"), 0);
                assert_int_equal(write_to(n, numbers[i], "INSERT INTO t VALUES(1, 2)"),
                                 numbers[i] == without ? ERROR_NONE : ERROR_SQLITE_CONSTRAINT_FOREIGNKEY);
        }
}

static void test_a_dropped_database_is_refused_until_it_is_undropped(void **state) {
        node *n = *state;
        const uint64_t old = create_with(n, "a", 1);
        (void) alter(n, DROP, .name = "a");
        const uint64_t new = create_with(n, "a", 2);
        assert_int_equal(write_to(n, old, "UPDATE t SET v = 9"), ERROR_NO_DATABASE);
        node_assert_refused(n, read_of(n, old, "SELECT v FROM t"), RQ__REQUEST_FAILED__REASON__NO_DATABASE);
        (void) alter(n, DROP, .name = "a");
        assert_int_equal(alter(n, UNDROP, .name = "a"), new);
        node_assert_text(n, read_of(n, new, "SELECT v FROM t"), VALUE_IS(2));
        assert_int_equal(access(path_of(n, old), F_OK), 0);

        node_log(n, RECORD_NOOP, (rq_bytes) {0}, rq_clock_wall_us() + 25 * HOUR_US);
        node_commit(n);
        assert_int_equal(count_of(n, ""), 1);
        checkpoint(n);
        NODE_UNTIL(n, access(path_of(n, old), F_OK) < 0);
        (void) alter(n, DROP, .name = "a");
        (void) alter(n, PURGE, .name = "");
        NODE_UNTIL(n, access(path_of(n, new), F_OK) < 0);
}

static void test_a_fork_has_its_source_as_of_its_entry(void **state) {
        node *n = *state;
        const uint64_t a = create_with(n, "a", 1);
        (void) append_to(n, a, "UPDATE t SET v = 2");
        (void) append_change(n, &(change) { OP(FORK), .name = "b", .source = "a" });
        const uint64_t b = n->last_index;
        (void) append_to(n, a, "UPDATE t SET v = v + 10");
        (void) append_to(n, b, "UPDATE t SET v = v + 100");
        (void) append_change(n, &(change) { OP(FORK), .name = "c", .source = "b" });
        const uint64_t c = n->last_index;
        (void) append_to(n, b, "UPDATE t SET v = v + 1000");
        node_commit(n);
        node_assert_text(n, read_of(n, c, "SELECT v FROM t"), VALUE_IS(102));
        node_assert_text(n, read_of(n, b, "SELECT v FROM t"), VALUE_IS(1102));
        node_assert_text(n, read_of(n, a, "SELECT v FROM t"), VALUE_IS(12));
        checkpoint(n);
}

static void assert_begins(const node_answer *a, const char *text) {
        assert_true(a->text.size >= strlen(text));
        assert_memory_equal(a->text.data, text, strlen(text));
}

static void test_a_past_state_may_be_named_by_an_entry_of_another_database(void **state) {
        node *n = *state;
        const uint64_t a = create_with(n, "a", 1), between = create_with(n, "b", 7);
        assert_int_equal(write_to(n, a, "UPDATE t SET v = 2"), ERROR_NONE);
        const uint64_t after = create_with(n, "c", 8);
        node_read past = { .sql = "SELECT v FROM t", .kind = RQ__REQUEST__KIND__READ, .database = a, .as_of = between };
        assert_begins(node_wait(n, node_ask(n, &past)), VALUE_IS(1));
        past.as_of = after;
        assert_begins(node_wait(n, node_ask(n, &past)), VALUE_IS(2));
        past.as_of = n->last_index + 1;
        node_assert_refused(n, node_ask(n, &past), RQ__REQUEST_FAILED__REASON__INVALID);
}

static void leave_out(node *n, uint64_t index) {
        uint8_t body[32];
        Rq__LeaveOut m = RQ__LEAVE_OUT__INIT;
        m.indexes = &index;
        m.n_indexes = 1;
        assert_int_equal(ipc_link_send(ipc_connector_link(n->consensus), IPC_LEAVE_OUT, 0,
                                       rq_bytes_of(body, rq__leave_out__pack(&m, body)), (rq_bytes) {0}), RQ_OK);
}

static void others_go_on(node *n, uint64_t slow, uint64_t other) {
        const uint64_t endless = append_to(n, slow, FOR_EVER), index = n->last_index;
        const uint64_t waits = append_to(n, slow, "UPDATE t SET v = 7");
        for (int i = 0; i < 20; i++)
                assert_int_equal(write_to(n, other, "UPDATE t SET v = v + 1"), ERROR_NONE);
        node_assert_text(n, read_of(n, other, "SELECT v FROM t"), VALUE_IS(22));
        const uint64_t late = create_with(n, "late", 5);
        node_assert_text(n, read_of(n, late, "SELECT v FROM t"), VALUE_IS(5));
        NODE_UNTIL(n, n->taken == n->commit_index && n->range_count == 1 && n->applied == index - 1);
        assert_true(n->ranges_index == n->taken && n->range_database == slow && n->range_next == index);
        node_assert_refused(n, node_query(n, "SELECT 1", .kind = RQ__REQUEST__KIND__READ, .database = slow,
                                          .min_index = index, .timeout_us = 20000),
                            RQ__REQUEST_FAILED__REASON__TIMEOUT);
        node_assert_refused(n, node_query(n, "SELECT 1", .kind = RQ__REQUEST__KIND__READ, .database = other,
                                          .min_index = index, .timeout_us = 20000,
                                          .wait = RQ__REQUEST__WAIT__EVERY_DATABASE),
                            RQ__REQUEST_FAILED__REASON__TIMEOUT);

        /* Another consensus process sends everything from the gap on again. */
        n->consensus = ipc_connector_free(n->consensus);
        n->fetches = 0;
        node_connect_consensus(n);
        NODE_UNTIL(n, n->fetches == 1);
        assert_int_equal(n->fetched_from, index);
        assert_int_equal(write_to(n, other, "UPDATE t SET v = v + 1"), ERROR_NONE);
        node_assert_text(n, read_of(n, other, "SELECT v FROM t"), VALUE_IS(23));
        assert_true(!node_answer_of(n, endless)->done && !node_answer_of(n, waits)->done && n->checkpoint < index);
}

static void test_a_long_write_holds_up_only_its_database(void **state) {
        node *n = *state;
        const uint64_t slow = create_with(n, "slow", 1), other = create_with(n, "other", 2);
        NODE_UNTIL(n, n->applied == n->commit_index);
        others_go_on(n, slow, other);
}

static void test_a_long_write_in_the_default_database_holds_up_no_other(void **state) {
        node *n = *state;
        assert_int_equal(write_to(n, DEFAULT_DATABASE, "CREATE TABLE t(v INTEGER)"), ERROR_NONE);
        const uint64_t other = create_with(n, "other", 2);
        NODE_UNTIL(n, n->applied == n->commit_index);
        others_go_on(n, DEFAULT_DATABASE, other);
}

static void test_a_poison_entry_stops_only_its_database(void **state) {
        node *n = *state;
        const uint64_t bad = create_with(n, "bad", 1), good = create_with(n, "good", 2);
        assert_int_equal(node_stop(n), 0);
        n->flag = "-write-time-limit=1s";
        start_again(n);
        (void) append_to(n, bad, FOR_EVER);
        const uint64_t index = n->last_index, behind = append_to(n, bad, "UPDATE t SET v = 7");
        node_commit(n);
        assert_true(WIFEXITED(node_reap(n)));
        n->applied = n->checkpoint = 0;
        n->flag = NULL;
        start_again(n);
        NODE_UNTIL(n, n->stuck == index);
        assert_int_equal(write_to(n, good, "UPDATE t SET v = 3"), ERROR_NONE);
        leave_out(n, index);
        assert_int_equal(node_wait(n, behind)->status.error, ERROR_NONE);
        node_assert_text(n, read_of(n, bad, "SELECT v FROM t"), VALUE_IS(7));
        NODE_UNTIL(n, n->applied == n->commit_index);
}

/* A file that is large enough to replace the database, instead of being copied into it. */
static rq_buf large_file(void) {
        sqlite3 *db;
        sqlite3_int64 size;
        rq_buf file = {0};
        assert_int_equal(sqlite3_open(":memory:", &db), SQLITE_OK);
        assert_int_equal(sqlite3_exec(db, "CREATE TABLE t(v INTEGER); INSERT INTO t VALUES(50);"
                                          "CREATE TABLE pad AS SELECT zeroblob(4500000)", NULL, NULL, NULL), SQLITE_OK);
        uint8_t *bytes = sqlite3_serialize(db, "main", &size, 0);
        assert_int_equal(rq_buf_append(&file, bytes, (size_t) size), RQ_OK);
        sqlite3_free(bytes);
        (void) sqlite3_close(db);
        return file;
}

static uint64_t append_chunk(node *n, uint64_t database, rq_bytes file, bool last) {
        const load_chunk chunk = {
                .group = n->last_index + 1, .last = last, .hash = last ? rq_crc32c(0, file.data, file.size) : 0,
                .bytes = file.size, .incarnation = n->gateway_self.incarnation, .request_id = ++n->next_id,
        };
        uint8_t head[LOAD_CHUNK_HEADER_BYTES];
        rq_buf body = {0};
        load_chunk_encode(head, &chunk);
        assert_true(rq_buf_append(&body, head, sizeof head) == RQ_OK && rq_buf_append_bytes(&body, file) == RQ_OK);
        n->database = database;
        node_log(n, RECORD_LOAD_CHUNK, rq_buf_bytes(&body), rq_clock_wall_us());
        n->database = DEFAULT_DATABASE;
        rq_buf_done(&body);
        return chunk.request_id;
}

static void test_a_load_replaces_one_database_and_keeps_its_queue(void **state) {
        node *n = *state;
        rq_buf file = large_file();
        const uint64_t a = create_with(n, "a", 1), b = create_with(n, "b", 2), loaded[] = { a, DEFAULT_DATABASE };
        const uint64_t slow = read_of(n, b, "WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c) "
                                            "SELECT count(*) FROM c");
        for (size_t i = 0; i < 2; i++) {
                const uint64_t load = append_chunk(n, loaded[i], rq_buf_bytes(&file), true);
                (void) append_to(n, loaded[i], "UPDATE t SET v = v + 1");
                node_commit(n);
                node_assert_text(n, load, "");
                node_assert_text(n, read_of(n, loaded[i], "SELECT v FROM t"), VALUE_IS(51));
        }
        assert_true(n->fetches == 1 && !node_answer_of(n, slow)->done);
        node_cancel(n, slow);

        /* While a fork is copied, the load is copied into its source, too. */
        (void) append_change(n, &(change) { OP(FORK), .name = "c", .source = "a" });
        const uint64_t c = n->last_index;
        (void) append_chunk(n, a, rq_buf_bytes(&file), true);
        node_commit(n);
        node_assert_text(n, read_of(n, a, "SELECT v FROM t"), VALUE_IS(50));
        node_assert_text(n, read_of(n, c, "SELECT v FROM t"), VALUE_IS(51));

        const uint64_t staged = alter(n, CREATE, .name = "staged", .staged = true);
        (void) append_chunk(n, staged, rq_buf_bytes(&file), true);
        assert_int_equal(write_to(n, staged, "UPDATE t SET v = 0"), ERROR_NO_DATABASE);
        assert_int_equal(count_of(n, "staged"), 0);
        (void) alter(n, PUBLISH, .name = "staged");
        node_assert_text(n, read_of(n, staged, "SELECT v FROM t"), VALUE_IS(50));
        const uint64_t refused = append_chunk(n, 1000, rq_bytes_text("x"), false);
        node_commit(n);
        node_assert_text(n, refused, "Rno such database");
        rq_buf_done(&file);
}

static void test_an_abandoned_load_does_not_hold_the_log_for_ever(void **state) {
        node *n = *state;
        const uint64_t a = create_with(n, "a", 1);
        const uint64_t first = append_chunk(n, a, rq_bytes_text("SQLite format 3"), false);
        node_commit(n);
        node_assert_text(n, first, "");
        node_log(n, RECORD_NOOP, (rq_bytes) {0}, rq_clock_wall_us() + HOUR_US);
        node_commit(n);
        checkpoint(n);
}

static void test_consensus_hears_of_full_databases(void **state) {
        node *n = *state;
        const uint64_t a = alter(n, CREATE, .name = "a", .size_limit = 100000);
        assert_int_equal(write_to(n, a, "CREATE TABLE t AS SELECT zeroblob(200000)"), ERROR_NONE);
        NODE_UNTIL(n, n->full_count == 1 && n->full_database == a);
        assert_int_equal(node_stop(n), 0);
        n->full_count = 0;
        start_again(n);
        NODE_UNTIL(n, n->full_count == 1); /* while it is closed */
        assert_int_equal(write_to(n, a, "DELETE FROM t"), ERROR_NONE);
        NODE_UNTIL(n, n->full_count == 0);
        (void) alter(n, SET_LIMIT, .name = "a", .size_limit = 1);
        NODE_UNTIL(n, n->full_count == 1);
}

static void test_a_lost_directory_is_not_taken_for_an_empty_database(void **state) {
        node *n = *state;
        const uint64_t a = create_with(n, "a", 1), b = create_with(n, "b", 2);
        assert_int_equal(node_stop(n), 0);
        assert_int_equal(nftw(path_of(n, a), node_remove_one, 8, FTW_DEPTH | FTW_PHYS), 0);
        start_again(n);
        node_assert_refused(n, read_of(n, a, "SELECT v FROM t"), RQ__REQUEST_FAILED__REASON__DATABASE_DAMAGED);
        (void) append_to(n, a, "UPDATE t SET v = 5");
        const uint64_t index = n->last_index;
        assert_int_equal(write_to(n, b, "UPDATE t SET v = 3"), ERROR_NONE);
        NODE_UNTIL(n, n->taken == n->commit_index);
        assert_int_equal(n->applied, index - 1);
        assert_non_null(strstr(node_status(n), "\"damaged\":1"));
        NODE_UNTIL(n, n->unwritable_count == 1);

        char path[128];
        assert_int_equal(node_stop(n), 0);
        (void) snprintf(path, sizeof path, "%s/store/catalog", n->dir);
        assert_int_equal(unlink(path), 0);
        node_spawn(n);
        const int status = node_reap(n);
        assert_true(WIFEXITED(status) && WEXITSTATUS(status) != 0);
}

#define NODE_TEST(name) cmocka_unit_test_setup_teardown(name, node_setup, node_teardown)

int main(void) {
        const struct CMUnitTest tests[] = {
                NODE_TEST(test_databases_are_separate_and_survive_restarts),
                NODE_TEST(test_foreign_keys_are_per_database),
                NODE_TEST(test_a_dropped_database_is_refused_until_it_is_undropped),
                NODE_TEST(test_a_fork_has_its_source_as_of_its_entry),
                NODE_TEST(test_a_past_state_may_be_named_by_an_entry_of_another_database),
                NODE_TEST(test_a_long_write_holds_up_only_its_database),
                NODE_TEST(test_a_long_write_in_the_default_database_holds_up_no_other),
                NODE_TEST(test_a_poison_entry_stops_only_its_database),
                NODE_TEST(test_a_load_replaces_one_database_and_keeps_its_queue),
                NODE_TEST(test_an_abandoned_load_does_not_hold_the_log_for_ever),
                NODE_TEST(test_consensus_hears_of_full_databases),
                NODE_TEST(test_a_lost_directory_is_not_taken_for_an_empty_database),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
