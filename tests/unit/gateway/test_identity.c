/* The copy of the access catalog, and the identities and rights that follow it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include "auth/identity.h"

enum { SHOP = 7, SECOND_US = 1000000 };

typedef struct bench {
        access_copy copy;
        identities all;
        token_digest token;
} bench;

/* Alice has one token, and these privileges on the table t of SHOP. Without any, the token is gone, too. */
static rq_bytes catalog_at(bench *b, uint64_t index, unsigned privileges) {
        char alice[] = "alice", app[] = "app", table[] = "t", *names[] = { app };
        Rq__AccessGrant grant = RQ__ACCESS_GRANT__INIT, *grants[] = { &grant };
        Rq__AccessRole role = RQ__ACCESS_ROLE__INIT, *roles[] = { &role };
        Rq__AccessUser user = RQ__ACCESS_USER__INIT, *users[] = { &user };
        Rq__AccessToken token = RQ__ACCESS_TOKEN__INIT, *tokens[] = { &token };
        Rq__AccessCatalog content = RQ__ACCESS_CATALOG__INIT;
        Rq__Catalog message = RQ__CATALOG__INIT;
        static uint8_t packed[512];
        grant.database = SHOP;
        grant.table = table;
        grant.privileges = privileges;
        role.name = app;
        role.grants = grants;
        role.n_grants = 1;
        user.name = token.user = alice;
        user.id = 42;
        user.roles = names;
        user.n_roles = 1;
        token.id = b->token.id;
        token.sha256 = (ProtobufCBinaryData) { sizeof b->token.sha256, b->token.sha256 };
        content.index = message.access_index = index;
        content.enabled = true;
        content.roles = roles;
        content.users = users;
        content.tokens = tokens;
        content.n_roles = content.n_users = 1;
        content.n_tokens = privileges != 0;
        message.access = &content;
        return rq_bytes_of(packed, rq__catalog__pack(&message, packed));
}

static void change(bench *b, uint64_t index, unsigned privileges) {
        assert_int_equal(access_copy_take(&b->copy, catalog_at(b, index, privileges), true), RQ_OK);
        assert_int_equal(access_copy_index(&b->copy), index);
}

static identity *log_in(bench *b, uint64_t shown) {
        identity *who = identities_add_token(&b->all, (rq_hash128) { shown, shown }, b->copy.catalog->users[0],
                                             &b->token);
        assert_non_null(who);
        return who;
}

static int set_up(void **state) {
        char text[TOKEN_TEXT_SIZE + 1];
        bench *b = *state = calloc(1, sizeof *b);
        assert_non_null(b);
        assert_int_equal(token_text_new(SHORT_TOKENS_LEVEL - 1, text, &b->token), RQ_OK);
        assert_int_equal(strspn(text + 20, "0123456789abcdef"), 64); /* as version 0.5 requires */
        b->copy.staleness_us = 10 * SECOND_US;
        identities_init(&b->all, &b->copy);
        return 0;
}

static int tear_down(void **state) {
        bench *b = *state;
        identities_clear(&b->all);
        assert_int_equal(b->all.rights_count, 0);
        access_copy_done(&b->copy);
        free(b);
        return 0;
}

static void test_the_copy_fails_closed(void **state) {
        bench *b = *state;
        assert_int_equal(access_copy_state(&b->copy, 0), COPY_UNKNOWN);
        access_copy_announce(&b->copy, &(Rq__AccessState) { .index = 0 });
        assert_int_equal(access_copy_state(&b->copy, 0), COPY_OFF);
        access_copy_announce(&b->copy, &(Rq__AccessState) { .index = 5, .enabled = true });
        change(b, 5, PRIVILEGE_SELECT);
        assert_int_equal(access_copy_state(&b->copy, 1), COPY_STALE);
        access_copy_confirm(&b->copy, SECOND_US);
        assert_int_equal(access_copy_state(&b->copy, 11 * SECOND_US - 1), COPY_CURRENT);
        assert_int_equal(access_copy_state(&b->copy, 11 * SECOND_US), COPY_STALE);
        access_copy_announce(&b->copy, &(Rq__AccessState) { .index = 6, .enabled = true });
        assert_int_equal(access_copy_state(&b->copy, SECOND_US), COPY_LOADING);
        assert_int_equal(access_copy_enforced_index(&b->copy), 5);
        access_copy_announce(&b->copy, &(Rq__AccessState) { .damaged = true, .damage = (char[]) { "lost" } });
        assert_int_equal(access_copy_state(&b->copy, SECOND_US), COPY_DAMAGED);
        assert_false(access_copy_is_off(&b->copy));
}

static void test_a_replay_does_not_take_the_copy_back(void **state) {
        bench *b = *state;
        change(b, 6, 0);
        access_copy_confirm(&b->copy, 0);
        access_copy_announce(&b->copy, &(Rq__AccessState) { .catching_up = true }); /* it was emptied */
        assert_int_equal(access_copy_state(&b->copy, SECOND_US), COPY_DAMAGED);
        access_copy_announce(&b->copy, &(Rq__AccessState) { .index = 5, .enabled = true, .catching_up = true });
        assert_int_equal(access_copy_take(&b->copy, catalog_at(b, 5, PRIVILEGE_SELECT), true), RQ_OK);
        assert_int_equal(b->copy.catalog->n_tokens, 0);
        assert_int_equal(access_copy_state(&b->copy, SECOND_US), COPY_CURRENT);
        assert_int_equal(access_copy_state(&b->copy, 10 * SECOND_US), COPY_STALE);
        access_copy_announce(&b->copy, &(Rq__AccessState) { .index = 5, .enabled = true }); /* the log ends there */
        change(b, 5, PRIVILEGE_SELECT);
        assert_int_equal(b->copy.catalog->n_tokens, 1);
}

static void test_a_late_result_does_not_revive_a_token(void **state) {
        bench *b = *state;
        change(b, 6, 0);
        assert_int_equal(access_copy_take(&b->copy, catalog_at(b, 5, PRIVILEGE_SELECT), false), RQ_OK);
        assert_int_equal(b->copy.generation, 1);
        assert_int_equal(b->copy.catalog->n_tokens, 0);
        change(b, 5, PRIVILEGE_SELECT); /* as after a forced recovery */
        assert_int_equal(b->copy.announced_index, 5);
}

static void test_rights_follow_the_catalog(void **state) {
        bench *b = *state;
        change(b, 5, PRIVILEGE_SELECT);
        identity *who = log_in(b, 1);
        assert_false(rights_have_any(&identity_rights(who, 0, "default")->now));
        database_rights *r = identity_rights(who, SHOP, "shop");
        const uint8_t *encoded = r->encoded.data;
        assert_true(r->may_select && !r->may_write);
        assert_ptr_equal(identity_rights(who, SHOP, "shop")->encoded.data, encoded);
        assert_false(access_rights_are_stale(b->copy.catalog, rq_buf_bytes(&r->encoded)));

        change(b, 6, PRIVILEGE_SCHEMA);
        assert_int_equal(identity_update_rights(who, r), RQ_OK);
        assert_true(r->may_write && r->now.catalog_index == 6 && r->narrowed_index == 0);
        change(b, 7, PRIVILEGE_INSERT);
        assert_int_equal(identity_update_rights(who, r), RQ_OK);
        assert_true(!r->may_select && r->narrowed_index == 7);
        assert_int_equal(identity_check(who), IDENTITY_VALID);

        change(b, 8, 0);
        assert_int_equal(identity_check(who), IDENTITY_REVOKED);
        change(b, 9, PRIVILEGE_SELECT);
        assert_int_equal(identity_check(who), IDENTITY_REVOKED);
        assert_false(rights_have_any(&identity_rights(who, SHOP, "shop")->now));
}

static void test_the_caches_are_bounded(void **state) {
        bench *b = *state;
        change(b, 5, PRIVILEGE_SELECT);
        identity *held = identity_ref(log_in(b, 1)), *used = log_in(b, 2);
        database_rights *r = identity_rights(held, SHOP, "shop");
        r->holders++;
        for (uint64_t i = 3; i < 3 + IDENTITIES_CACHED_MAX; i++) {
                (void) log_in(b, i);
                assert_ptr_equal(identities_find(&b->all, (rq_hash128) { 2, 2 }), used);
        }
        assert_int_equal(b->all.by_shown.count, IDENTITIES_CACHED_MAX);
        assert_null(identities_find(&b->all, (rq_hash128) { 1, 1 }));
        assert_null(identities_find(&b->all, (rq_hash128) { 2, 3 }));
        for (uint64_t number = 100; number < 200 + RIGHTS_CACHED_MAX; number++)
                assert_non_null(identity_rights(held, number, "other"));
        assert_true(b->all.rights_count < 200);
        assert_ptr_equal(identity_rights(held, SHOP, "shop"), r);
        r->holders--;
        (void) identity_unref(held);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_the_copy_fails_closed, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_a_replay_does_not_take_the_copy_back, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_a_late_result_does_not_revive_a_token, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_rights_follow_the_catalog, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_the_caches_are_bounded, set_up, tear_down),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
