/* The rules of the access catalog, one by one. test_access_model.c checks random changes. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <unistd.h>
#include <cmocka.h>

#include "access_changes.h"
#include "access_own.h"
#include "base/checksum.h"
#include "base/cleanup.h"
#include "load_chunk.h"

#define OP(name) RQ__CATALOG_CHANGE__OPERATION__##name
#define HOUR_US (UINT64_C(3600) * 1000 * 1000)

static database_catalog c;
static catalog_outcome outcome;
static uint64_t clock_us;
static uint16_t level;
static Rq__CatalogChange next_change; /* further fields of the next change */
static Rq__AccessChange next_access;

static void reset_next(void) {
        next_change = (Rq__CatalogChange) RQ__CATALOG_CHANGE__INIT;
        next_access = (Rq__AccessChange) RQ__ACCESS_CHANGE__INIT;
}

static int begin(void **state) {
        (void) state;
        clock_us = 1000 * HOUR_US;
        level = 0;
        reset_next();
        return 0;
}

static int end(void **state) {
        (void) state;
        catalog_done(&c);
        return 0;
}

static const Rq__AccessCatalog *content(void) { return access_catalog_content(c.access); }

static record_header pass_entry(void) {
        const record_header header = { .kind = RECORD_CATALOG, .index = ++c.index, .clock_us = ++clock_us,
                                       .feature_level = level };
        bool has_expired;
        assert_int_equal(catalog_advance(&c, &header, &has_expired), RQ_OK);
        return header;
}

static error_code apply_bytes(rq_bytes body) {
        const record_header header = pass_entry();
        const uint64_t hash = access_catalog_hash(c.access);
        assert_int_equal(catalog_apply(&c, &header, body, &outcome), RQ_OK);
        assert_true((outcome.error == ERROR_NONE) == (outcome.text[0] == '\0'));
        assert_true(outcome.error == ERROR_NONE || access_catalog_hash(c.access) == hash);
        database_catalog summarized = c;
        catalog_summarize(&summarized);
        assert_true(summarized.due_us == c.due_us && summarized.present_hash == c.present_hash &&
                    summarized.present_count == c.present_count);
        reset_next();
        return outcome.error;
}

static error_code apply(const access_step *steps, size_t count) {
        RQ_CLEANUP(rq_buf_done) rq_buf body = access_body(&next_change, &next_access, steps, count);
        return apply_bytes(rq_buf_bytes(&body));
}

#define expect(error, ...) assert_int_equal(apply(STEPS(__VA_ARGS__)), ERROR_##error)

static void with_database(Rq__CatalogChange__Operation operation, const char *name) {
        next_change.operation = operation;
        next_change.name = TEXT(name);
}

static uint64_t change_database(Rq__CatalogChange__Operation operation, const char *name) {
        uint8_t body[2048];
        with_database(operation, name);
        assert_int_equal(apply_bytes(rq_bytes_of(body, rq__catalog_change__pack(&next_change, body))), ERROR_NONE);
        return outcome.number;
}

static bool is_stale(const rq_buf *encoded) { return access_rights_are_stale(content(), rq_buf_bytes(encoded)); }

#define RIGHTS(variable, ...) RQ_CLEANUP(rq_buf_done) rq_buf variable = access_rights_of(content(), __VA_ARGS__)

static unsigned privileges_of(const char *user, uint64_t database, const char *table) {
        RIGHTS(encoded, user, NULL, database);
        const rights r = rights_decode(rq_buf_bytes(&encoded));
        return rights_on_table(&r, rq_bytes_text(table));
}

static void make_alice(void) {
        expect(NONE, STEP(ENABLE, NULL), STEP(CREATE_ROLE, "app", .permissions = 1 << 7),
               STEP(GRANT, "app", .privileges = PRIVILEGE_SELECT | PRIVILEGE_INSERT, .table = "Orders"),
               STEP(CREATE_USER, "alice", .password = "$y$hash", .roles = { "app" }),
               STEP(CREATE_TOKEN, "t1", .user = "alice", .comment = "ci"), STEP(CREATE_KEY, "web", .roles = { "app" }));
}

static void test_bad_operations_are_refused(void **state) {
        static const char *const bad[] = { "", "*", "-a", ".a", "a:b", "a b", "a\n", "\xc3\xa9",
                                           "a2345678901234567890123456789012345678901234567890123456789012345" };
        char long_text[ACCESS_TEXT_BYTES_MAX + 2] = {0};
        (void) state;
        memset(long_text, 'x', sizeof long_text - 1);
        for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
                expect(INVALID_REQUEST, STEP(CREATE_USER, bad[i]));
                expect(INVALID_REQUEST, STEP(DROP_ROLE, bad[i]));
        }
        assert_null(c.access);
        make_alice();
        expect(NONE, STEP(CREATE_USER, bad[8] + 1), STEP(CREATE_USER, "A.b-c_d@example.org"));
        expect(INVALID_REQUEST, STEP(NONE, "a"));
        expect(INVALID_REQUEST, STEP(GRANT, "app", .privileges = PRIVILEGE_LOAD << 1));
        expect(INVALID_REQUEST, STEP(GRANT, "app", .privileges = PRIVILEGE_BACKUP, .table = "t"));
        expect(INVALID_REQUEST, STEP(GRANT, "app", .privileges = PRIVILEGE_SELECT, .table = long_text));
        expect(NONE, STEP(GRANT, "app", .privileges = PRIVILEGE_SELECT, .table = long_text + 1));
        expect(NO_DATABASE, STEP(GRANT, "app", .privileges = PRIVILEGE_SELECT, .database = "shop"));
        expect(NO_DATABASE, STEP(REVOKE, "app", .privileges = PRIVILEGE_SELECT, .number = 1));
        expect(INVALID_REQUEST, STEP(SET_PASSWORD, "alice", .password = long_text));
        expect(INVALID_REQUEST, STEP(CREATE_TOKEN, "t2", .user = "alice", .comment = long_text));
        expect(INVALID_REQUEST, STEP(CREATE_TOKEN, "t2", .user = "alice", .expires_us = clock_us));
        expect(INVALID_REQUEST, STEP(CREATE_TOKEN, "t2", .user = "alice", .expires_us = UINT64_MAX));
        expect(INVALID_REQUEST, STEP(CREATE_TOKEN, "t2", .user = "alice", .lifetime_s = UINT64_MAX / 999999));
        expect(INVALID_REQUEST, STEP(CREATE_KEY, "other"));
        expect(INVALID_REQUEST, STEP(REVOKE_JWT, "web", .jti = ""));
        expect(CONFLICT, STEP(DROP_USER, "alice"), STEP(DROP_ROLE, "app"));
        assert_non_null(strstr(outcome.text, "the JWT key \"web\" has the role"));
        with_database(OP(PURGE), "");
        expect(INVALID_REQUEST, STEP(DISABLE, NULL));
        assert_int_equal(apply_bytes(rq_bytes_text("\x10\x08")), ERROR_INVALID_REQUEST); /* ACCESS without its change */
        assert_int_equal(apply_bytes(rq_bytes_text("\x10\x09")), ERROR_INVALID_REQUEST);
}

static void test_a_database_and_its_owner_come_together(void **state) {
#define OWNER STEP(CREATE_ROLE, "shop"), STEP(GRANT, "shop", .privileges = PRIVILEGE_SCHEMA, .database = "shop"), \
              STEP(CREATE_USER, "shop", .roles = { "shop" }), STEP(CREATE_TOKEN, "t9", .user = "shop")
        (void) state;
        expect(NONE, STEP(CREATE_USER, "shop"));
        with_database(OP(CREATE), "shop");
        expect(CONFLICT, OWNER);
        assert_true(c.count == 0 && content()->n_roles == 0 && outcome.number == 0);
        next_change.staged = true;
        (void) change_database(OP(CREATE), "shop");
        with_database(OP(PUBLISH), "shop");
        expect(CONFLICT, OWNER);
        assert_true(c.entries[0].state == DATABASE_STAGED && c.due_us == c.entries[0].expires_us);
        (void) change_database(OP(PURGE), "shop");
        expect(NONE, STEP(DROP_USER, "shop"));

        const uint64_t shop = c.index + 1;
        for (int i = 0; i < 2; i++) {
                with_database(OP(CREATE), "shop");
                next_change.key = next_access.key = 5;
                expect(NONE, OWNER);
                assert_true(outcome.repeated == (i == 1) && outcome.number == shop && outcome.access_index == shop);
        }
        assert_string_equal(outcome.token, "t9");
        assert_int_equal(privileges_of("shop", shop, "t"), PRIVILEGES_OF_TABLE);
        assert_int_equal(privileges_of("shop", DEFAULT_DATABASE, "t"), 0);
        with_database(OP(CREATE), "shop");
        expect(DATABASE_EXISTS, STEP(CREATE_USER, "bob"));
}

static void test_grants_follow_the_number_of_a_database(void **state) {
        (void) state;
        make_alice();
        const uint64_t shop = change_database(OP(CREATE), "shop");
        expect(NONE, STEP(GRANT, "app", .privileges = PRIVILEGE_UPDATE, .database = "shop"));
        next_change.source = TEXT("shop");
        const uint64_t fork = change_database(OP(FORK), "fork");
        assert_int_equal(privileges_of("alice", fork, "t"), 0);
        (void) change_database(OP(DROP), "shop");
        const uint64_t second = change_database(OP(CREATE), "shop");
        assert_int_equal(privileges_of("alice", second, "t"), 0);
        assert_int_equal(privileges_of("alice", shop, "t"), PRIVILEGE_UPDATE);
        RIGHTS(before, "alice", "t1", DEFAULT_DATABASE);
        (void) change_database(OP(PURGE), "shop");
        assert_int_equal(content()->roles[0]->n_grants, 1);

        expect(NONE, STEP(GRANT, "app", .privileges = PRIVILEGE_UPDATE, .database = "fork"));
        (void) change_database(OP(DROP), "fork");
        assert_int_equal(content()->roles[0]->n_grants, 2);
        clock_us += 24 * HOUR_US;
        (void) pass_entry();
        assert_true(content()->roles[0]->n_grants == 1 && content()->index == c.index);
        assert_false(is_stale(&before));
        assert_int_equal(privileges_of("alice", DEFAULT_DATABASE, "ORDERS"), PRIVILEGE_SELECT | PRIVILEGE_INSERT);
}

static void test_tokens_expire_by_the_entry_clock(void **state) {
        (void) state;
        make_alice();
        expect(NONE, STEP(CREATE_TOKEN, "t2", .user = "alice", .lifetime_s = 60));
        assert_int_equal(content()->tokens[1]->expires_us, clock_us + 60000000);
        RIGHTS(lasting, "alice", "t1", 0);
        RIGHTS(expiring, "alice", "t2", 0);
        clock_us = 1002 * HOUR_US - 2;
        (void) pass_entry();
        assert_false(is_stale(&expiring));
        (void) pass_entry();
        assert_true(is_stale(&expiring) && !is_stale(&lasting) && content()->n_tokens == 1);
        assert_int_equal(access_catalog_due_us(c.access, &c.clock), 0);
}

static void test_jwt_keys_and_disabling(void **state) {
        (void) state;
        make_alice();
        RIGHTS(alice, "alice", NULL, 0);
        RIGHTS(first, "web", NULL, 0);
        expect(NONE, STEP(REVOKE_JWT, "web", .jti = "b"), STEP(REVOKE_JWT, "web", .jti = "a"));
        assert_true(is_stale(&first) && !is_stale(&alice));
        RIGHTS(second, "web", NULL, 0);
        expect(NONE, STEP(REVOKE_JWT, "web", .jti = "b"), STEP(GRANT, "app", .audit = true));
        const Rq__AccessKey *key = content()->keys[0];
        assert_true(key->n_revoked == 2 && access_list_has(key->revoked, 2, rq_bytes_text("a")) && !is_stale(&second));
        expect(NONE, STEP(DISABLE, NULL));
        assert_true(is_stale(&second) && is_stale(&alice));
        expect(NONE, STEP(ENABLE, NULL), STEP(REVOKE, "app", .permissions = 1 << 7));
        assert_true(is_stale(&second) && is_stale(&alice));
        RIGHTS(third, "web", NULL, 0);
        expect(NONE, STEP(DROP_KEY, "web"), STEP(CREATE_KEY, "web", .roles = { "app" }));
        assert_true(is_stale(&third));
        assert_false(access_rights_are_stale(NULL, (rq_bytes) {0}));
        assert_true(access_rights_are_stale(content(), rq_bytes_text("malformed")));
}

static void test_keys_conditions_and_stale_authors(void **state) {
        (void) state;
        make_alice();
        RIGHTS(author, "alice", "t1", 0);
        const uint64_t index = c.index;
        next_access.conditional = true;
        expect(TRANSACTION_CONFLICT, STEP(CREATE_USER, "bob"));
        next_access.conditional = true;
        next_access.expected_index = index;
        next_access.key = 9;
        next_change.principal = (ProtobufCBinaryData) { author.size, author.data };
        expect(NONE, STEP(CREATE_USER, "bob"), STEP(REVOKE_TOKEN, "t1"));
        next_change.principal = (ProtobufCBinaryData) { author.size, author.data };
        expect(STALE_RIGHTS, STEP(DROP_USER, "bob"));
        expect(NONE, STEP(DROP_USER, "bob"));
        for (uint64_t key = 9; key < 9 + ACCESS_RECEIPTS_MAX; key++) {
                next_access.key = key;
                expect(NONE, STEP(CREATE_USER, "bob"), STEP(DROP_USER, "bob"));
                assert_true(outcome.repeated == (key == 9));
        }
        assert_int_equal(access_catalog_receipt(c.access, 9)->index, index + 2);
        next_access.key = 1;
        expect(NONE, STEP(ENABLE, NULL));
        assert_true(access_catalog_receipt(c.access, 9) == NULL && content()->n_receipts == ACCESS_RECEIPTS_MAX);
}

/* Applies one change with `count` copies of the step, whose name or table is numbered. */
static error_code apply_many(access_step step, size_t first, size_t count) {
        RQ_CLEANUP(rq_freep) access_step *steps = calloc(count, sizeof *steps);
        RQ_CLEANUP(rq_freep) char (*names)[32] = calloc(count, sizeof *names);
        for (size_t i = 0; i < count; i++) {
                (void) snprintf(names[i], sizeof names[i], "n%019zu", first + i);
                steps[i] = step;
                *(step.name == NULL ? &steps[i].name : &steps[i].table) = names[i];
        }
        return apply(steps, count);
}

static void expect_limit(access_step step, size_t existing, size_t most) {
        assert_int_equal(apply_many(step, existing, most - existing), ERROR_NONE);
        assert_int_equal(apply_many(step, most, 1), ERROR_CONFLICT);
        assert_non_null(strstr(outcome.text, "a cluster has at most"));
}

static void test_limits(void **state) {
        static const char first[] = "n0000000000000000000";
        char hash[ACCESS_TEXT_BYTES_MAX + 1] = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf file = {0};
        RQ_CLEANUP(catalog_done) database_catalog decoded = {0};
        (void) state;
        expect_limit((access_step) STEP(CREATE_ROLE, NULL), 0, ACCESS_ROLES_MAX_0_5);
        expect_limit((access_step) STEP(CREATE_KEY, NULL, .roles = { first }), 0, ACCESS_KEYS_MAX);
        expect_limit((access_step) STEP(CREATE_USER, NULL, .roles = { first }), 0, ACCESS_USERS_MAX_0_5);
        expect_limit((access_step) STEP(CREATE_TOKEN, NULL, .user = first), 0, ACCESS_TOKENS_MAX_0_5);
        memset(hash, 'h', sizeof hash - 1);
        assert_int_equal(apply_many((access_step) STEP(SET_PASSWORD, NULL, .password = hash), 0, ACCESS_USERS_MAX_0_5),
                         ERROR_CONFLICT);
        assert_non_null(strstr(outcome.text, "8 MiB"));

        level = CATALOG_RULES_0_6;
        expect_limit((access_step) STEP(CREATE_ROLE, NULL), ACCESS_ROLES_MAX_0_5, ACCESS_ROLES_MAX);
        expect_limit((access_step) STEP(CREATE_USER, NULL, .roles = { first }), ACCESS_USERS_MAX_0_5, ACCESS_USERS_MAX);
        expect_limit((access_step) STEP(CREATE_TOKEN, NULL, .user = first, .comment = hash), ACCESS_TOKENS_MAX_0_5,
                     ACCESS_TOKENS_MAX);
        assert_int_equal(apply_many((access_step) STEP(SET_PASSWORD, NULL, .password = hash), 0, ACCESS_USERS_MAX),
                         ERROR_CONFLICT);
        assert_non_null(strstr(outcome.text, "32 MiB"));
        assert_true(catalog_encode(&c, &file) == RQ_OK && file.size < CATALOG_BYTES_MAX);
        assert_int_equal(catalog_decode(rq_buf_bytes(&file), &decoded), RQ_OK);
        assert_int_equal(access_catalog_hash(decoded.access), access_catalog_hash(c.access));
        expect(NONE, STEP(DROP_USER, first));
        assert_int_equal(content()->n_tokens, 0);
}

/* A table of 20 bytes takes 23, so 170 of them fit. */
static void test_rights_must_fit_at_the_grant(void **state) {
        const access_step to_a = STEP(GRANT, "a", .privileges = PRIVILEGE_SELECT),
                          to_b = STEP(GRANT, "b", .privileges = PRIVILEGE_INSERT),
                          elsewhere = STEP(GRANT, "b", .privileges = PRIVILEGE_INSERT, .database = "shop");
        (void) state;
        (void) change_database(OP(CREATE), "shop");
        expect(NONE, STEP(CREATE_ROLE, "a"), STEP(CREATE_ROLE, "b"), STEP(CREATE_USER, "u", .roles = { "a", "b" }),
               STEP(GRANT, "a", .privileges = PRIVILEGE_SCHEMA)); /* its revocation must still fit */
        assert_int_equal(apply_many(to_a, 0, 171), ERROR_CONFLICT);
        assert_non_null(strstr(outcome.text, "the role \"a\" in the database \"default\""));
        assert_int_equal(apply_many(to_a, 0, 170), ERROR_NONE);
        assert_int_equal(apply_many(to_b, 0, 170), ERROR_NONE);
        assert_int_equal(apply_many(elsewhere, 500, 170), ERROR_NONE);
        assert_int_equal(apply_many(to_b, 170, 1), ERROR_CONFLICT);
        expect(NONE, STEP(CREATE_ROLE, "c"), STEP(SET_ROLES, "u", .roles = { "a", "b", "c" }));
        expect(CONFLICT, STEP(GRANT, "c", .privileges = PRIVILEGE_SELECT, .table = "one_table_too_many"));
        assert_non_null(strstr(outcome.text, "the user \"u\""));
        expect(NONE, STEP(SET_ROLES, "u", .roles = { "a" }),
               STEP(GRANT, "c", .privileges = PRIVILEGE_SELECT, .table = "one_table_too_many"));
        expect(CONFLICT, STEP(SET_ROLES, "u", .roles = { "a", "c" }));
        expect(NONE, STEP(REVOKE, "a", .privileges = PRIVILEGE_SCHEMA));
        assert_int_equal(privileges_of("u", 0, "n0000000000000000169"), PRIVILEGE_SELECT);
}

static void test_a_restore_adopts_a_later_catalog(void **state) {
        RQ_CLEANUP(rq_buf_done) rq_buf later = {0};
        database_catalog earlier;
        (void) state;
        make_alice();
        const uint64_t kept = change_database(OP(CREATE), "kept");
        assert_int_equal(catalog_copy(&c, &earlier), RQ_OK);
        RIGHTS(revoked, "alice", "t1", 0);
        const uint64_t lost = change_database(OP(CREATE), "lost");
        next_access.key = 3;
        expect(NONE, STEP(REVOKE_TOKEN, "t1"), STEP(GRANT, "app", .privileges = PRIVILEGE_DELETE, .database = "kept"),
               STEP(GRANT, "app", .privileges = PRIVILEGE_DELETE, .database = "lost"));
        c.index += 100;
        expect(NONE, STEP(CREATE_TOKEN, "t2", .user = "alice"), STEP(SET_PASSWORD, "alice", .password = "new"),
               STEP(REVOKE_JWT, "web", .jti = "j"));
        assert_int_equal(catalog_encode(&c, &later), RQ_OK);
        catalog_done(&c);

        c = earlier;
        assert_int_equal(change_database(OP(CREATE), "another"), lost);
        next_change.later = (ProtobufCBinaryData) { later.size, later.data };
        (void) change_database(OP(RESTORE_ACCESS), "");
        RIGHTS(token, "alice", "t2", 0);
        RIGHTS(key, "web", NULL, 0);
        assert_true(is_stale(&revoked) && !is_stale(&token) && !is_stale(&key) && content()->n_receipts == 0);
        assert_string_equal(content()->users[0]->password_hash, "new");
        assert_int_equal(privileges_of("alice", kept, "t"), PRIVILEGE_DELETE);
        assert_int_equal(privileges_of("alice", lost, "t"), 0);
}

static error_code restore_for(const char *database, const rq_buf *file, bool replaces) {
        Rq__AccessOperation op = step_message(&(access_step) STEP(RESTORE, NULL, .database = database)), *list = &op;
        Rq__AccessChange access = RQ__ACCESS_CHANGE__INIT;
        Rq__CatalogChange change = RQ__CATALOG_CHANGE__INIT;
        uint8_t body[2048];
        op.catalog = (ProtobufCBinaryData) { file->size, file->data };
        op.replaces = replaces;
        access.operations = &list;
        access.n_operations = 1;
        change.operation = OP(ACCESS);
        change.access = &access;
        return apply_bytes(rq_bytes_of(body, rq__catalog_change__pack(&change, body)));
}

static error_code restore_archive(const rq_buf *file, bool replaces) { return restore_for(NULL, file, replaces); }

static void test_an_archive_maps_grants_by_name(void **state) {
        RQ_CLEANUP(rq_buf_done) rq_buf file = {0};
        static const char *const names[] = { "shop", "dropped", "missing" };
        (void) state;
        make_alice();
        for (size_t i = 0; i < 3; i++) {
                (void) change_database(OP(CREATE), names[i]);
                expect(NONE, STEP(GRANT, "app", .privileges = PRIVILEGE_DELETE, .database = names[i]));
        }
        (void) change_database(OP(DROP), "dropped");
        expect(NONE, STEP(CREATE_TOKEN, "t2", .user = "alice", .lifetime_s = 1), STEP(REVOKE_JWT, "web", .jti = "j"));
        assert_int_equal(catalog_encode(&c, &file), RQ_OK);
        catalog_done(&c);

        clock_us += HOUR_US;
        (void) change_database(OP(CREATE), "dropped");
        (void) change_database(OP(CREATE), "another");
        const uint64_t shop = change_database(OP(CREATE), "shop");
        assert_int_equal(restore_archive(&file, false), ERROR_NONE);
        assert_int_equal(content()->roles[0]->n_grants, 2);
        assert_int_equal(privileges_of("alice", shop, "t"), PRIVILEGE_DELETE);
        assert_int_equal(privileges_of("alice", 0, "orders"), PRIVILEGE_SELECT | PRIVILEGE_INSERT);
        assert_true(content()->n_tokens == 1 && content()->keys[0]->n_revoked == 1 && !content()->enabled);

        /* Any content with a correct checksum is refused or applied, without a memory error. */
        for (size_t at = 16; at < file.size; at++)
                for (int pass = 0; pass < 2; pass++) {
                        file.data[at] ^= 0x0b;
                        rq_put_u32(file.data + 12, rq_crc32c(0, file.data + 16, file.size - 16));
                        assert_true(restore_archive(&file, true) == ERROR_NONE || pass == 0);
                }
}

static void test_an_archive_revives_nothing_unless_it_replaces(void **state) {
        RQ_CLEANUP(rq_buf_done) rq_buf file = {0}, disabled = {0}, emptied = {0};
        (void) state;
        make_alice();
        RIGHTS(before, "alice", "t1", 0);
        assert_int_equal(catalog_encode(&c, &file), RQ_OK);
        assert_int_equal(restore_archive(&file, false), ERROR_CONFLICT);
        assert_int_equal(restore_archive(&file, true), ERROR_NONE);
        assert_true(is_stale(&before));
        expect(NONE, STEP(DISABLE, NULL));
        assert_int_equal(catalog_encode(&c, &disabled), RQ_OK);

        expect(NONE, STEP(DROP_USER, "alice"), STEP(DROP_KEY, "web"), STEP(DROP_ROLE, "app"));
        assert_int_equal(catalog_encode(&c, &emptied), RQ_OK);
        catalog_done(&c);
        assert_int_equal(catalog_decode(rq_buf_bytes(&emptied), &c), RQ_OK);
        expect(NONE, STEP(ENABLE, NULL));
        assert_int_equal(restore_archive(&file, false), ERROR_CONFLICT);

        catalog_done(&c);
        expect(NONE, STEP(ENABLE, NULL));
        assert_int_equal(restore_archive(&disabled, false), ERROR_CONFLICT);
        assert_int_equal(restore_archive(&file, false), ERROR_NONE);
}

static void test_restored_users_keep_their_ids_from_level_8_on(void **state) {
        RQ_CLEANUP(rq_buf_done) rq_buf file = {0};
        (void) state;
        make_alice();
        RIGHTS(before, "alice", "t1", 0);
        const uint64_t user = content()->users[0]->id, key = content()->keys[0]->id;
        assert_int_equal(catalog_encode(&c, &file), RQ_OK);
        for (int one = MOVE_LEVEL - 1; one <= MOVE_LEVEL; one++) {
                level = (uint16_t) one;
                assert_int_equal(restore_archive(&file, true), ERROR_NONE);
                assert_int_equal(content()->users[0]->id == user, level == MOVE_LEVEL);
                assert_int_equal(content()->keys[0]->id == key, level == MOVE_LEVEL);
                assert_true(is_stale(&before));
        }
}

/* Only the role r0 and its user u0 may have rights outside the database. */
static void check_stays_in(uint64_t database) {
        const Rq__AccessCatalog *a = content();
        for (size_t i = 0; i < a->n_roles; i++) {
                assert_true((a->roles[i]->permissions != 0) == (strcmp(a->roles[i]->name, "r0") == 0));
                for (size_t k = 0; k < a->roles[i]->n_grants; k++)
                        assert_int_equal(a->roles[i]->grants[k]->database, database);
        }
        for (size_t i = 0; i < a->n_users; i++)
                assert_true(access_list_has(a->users[i]->roles, a->users[i]->n_roles, rq_bytes_text("r0")) ==
                            (strcmp(a->users[i]->name, "u0") == 0));
        for (size_t i = 0; i < a->n_tokens; i++)
                assert_string_not_equal(a->tokens[i]->user, "u0");
        for (size_t i = 0; i < a->n_keys; i++)
                assert_string_not_equal(a->keys[i]->role, "r0");
}

/* One flipped bit turns a name in the archive into that of the destination's user or role. */
static void test_a_single_archive_gets_no_rights_elsewhere(void **state) {
        RQ_CLEANUP(rq_buf_done) rq_buf file = {0};
        RQ_CLEANUP(catalog_done) database_catalog destination = {0};
        size_t accepted = 0;
        (void) state;
        level = MOVE_LEVEL;
        make_alice();
        const uint64_t source = change_database(OP(CREATE), "shop");
        expect(NONE, STEP(CREATE_ROLE, "r1"), STEP(GRANT, "r1", .privileges = PRIVILEGE_SELECT, .database = "shop"),
               STEP(CREATE_USER, "u1", .roles = { "r1" }), STEP(CREATE_TOKEN, "t2", .user = "u1"),
               STEP(CREATE_KEY, "k1", .roles = { "r1" }));
        assert_int_equal(access_encode_own(&c, catalog_find(&c, source), &file), RQ_OK);
        catalog_done(&c);

        expect(NONE, STEP(ENABLE, NULL), STEP(CREATE_ROLE, "r0", .permissions = 1 << 7),
               STEP(CREATE_USER, "u0", .roles = { "r0" }));
        const uint64_t target = change_database(OP(CREATE), "moved");
        assert_int_equal(catalog_copy(&c, &destination), RQ_OK);
        assert_int_equal(restore_for("moved", &file, false), ERROR_NONE);
        assert_true(content()->n_users == 2 && content()->n_tokens == 1 && content()->n_keys == 1);
        assert_int_equal(restore_for("moved", &file, false), ERROR_CONFLICT);
        for (size_t bit = 16 * 8; bit < file.size * 8; bit++) {
                catalog_done(&c);
                assert_int_equal(catalog_copy(&destination, &c), RQ_OK);
                file.data[bit / 8] ^= (uint8_t) (1U << bit % 8);
                rq_put_u32(file.data + 12, rq_crc32c(0, file.data + 16, file.size - 16));
                accepted += restore_for("moved", &file, false) == ERROR_NONE;
                file.data[bit / 8] ^= (uint8_t) (1U << bit % 8);
                check_stays_in(target);
        }
        assert_true(accepted > 0);
}

static bool query_has_hash(bool access, uint64_t known_index) {
        RQ_CLEANUP(rq_buf_done) rq_buf packed = {0};
        Rq__CatalogQuery query = RQ__CATALOG_QUERY__INIT;
        query.access = query.no_databases = access;
        query.known_index = known_index;
        assert_int_equal(catalog_pack_query(&c, &query, &packed), RQ_OK);
        Rq__Catalog *m = rq__catalog__unpack(NULL, packed.size, packed.data);
        assert_true(m->n_databases == !access && m->access_index == (access ? content()->index : 0));
        rq__catalog__free_unpacked(m, NULL);
        return memmem(packed.data, packed.size, "$y$hash", 7) != NULL;
}

static void test_only_a_query_for_access_gets_hashes(void **state) {
        (void) state;
        make_alice();
        (void) change_database(OP(CREATE), "shop");
        assert_true(query_has_hash(true, 0) && query_has_hash(true, content()->index + 1));
        assert_false(query_has_hash(false, 0) || query_has_hash(true, content()->index));
}

static rq_bytes golden(const char *name) {
        static uint8_t bytes[1024];
        char path[512];
        (void) snprintf(path, sizeof path, RQ_GOLDEN_DIR "/%s", name);
        RQ_CLEANUP(rq_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
        const ssize_t size = read(fd, bytes, sizeof bytes);
        assert_true(size > 0);
        return rq_bytes_of(bytes, (size_t) size);
}

static void test_golden_samples(void **state) {
        RQ_CLEANUP(rq_buf_done) rq_buf file = {0};
        RQ_CLEANUP(catalog_done) database_catalog decoded = {0};
        (void) state;
        assert_int_equal(apply_bytes(golden("access-change-v1.bin")), ERROR_NONE);
        assert_int_equal(catalog_encode(&c, &file), RQ_OK);
        assert_true(rq_bytes_equal(rq_buf_bytes(&file), golden("catalog-access-v2.bin")));
        assert_int_equal(catalog_decode(rq_buf_bytes(&file), &decoded), RQ_OK);
        assert_int_equal(access_catalog_hash(decoded.access), access_catalog_hash(c.access));
        assert_int_equal(privileges_of("alice", 1, "orders"), PRIVILEGE_SELECT);

        RIGHTS(encoded, "alice", "t1", 1);
        const rq_bytes sample = golden("load-chunk-rights-v1.bin");
        uint8_t again[256];
        load_chunk chunk;
        rq_bytes data;
        assert_int_equal(load_chunk_decode(sample, &chunk, &data), RQ_OK);
        assert_true(rq_bytes_equal(chunk.principal, rq_buf_bytes(&encoded)) && chunk.use.user == 3 &&
                    rq_bytes_equal(data, rq_bytes_text("data")));
        load_chunk_encode(again, &chunk);
        assert_int_equal(load_chunk_head_bytes(&chunk), sample.size - data.size);
        assert_memory_equal(again, sample.data, sample.size - data.size);
        for (size_t size = 0; size < sample.size - 4; size++)
                assert_int_equal(load_chunk_decode(rq_bytes_of(sample.data, size), &chunk, &data), RQ_EPROTO);
}

int main(void) {
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
        const struct CMUnitTest tests[] = {
                TEST(test_an_archive_maps_grants_by_name), TEST(test_an_archive_revives_nothing_unless_it_replaces),
                TEST(test_restored_users_keep_their_ids_from_level_8_on),
                TEST(test_a_single_archive_gets_no_rights_elsewhere),
                TEST(test_bad_operations_are_refused),
                TEST(test_a_database_and_its_owner_come_together),
                TEST(test_grants_follow_the_number_of_a_database),
                TEST(test_tokens_expire_by_the_entry_clock),
                TEST(test_jwt_keys_and_disabling),
                TEST(test_keys_conditions_and_stale_authors),
                TEST(test_limits),
                TEST(test_rights_must_fit_at_the_grant),
                TEST(test_a_restore_adopts_a_later_catalog),
                TEST(test_only_a_query_for_access_gets_hashes),
                TEST(test_golden_samples),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
