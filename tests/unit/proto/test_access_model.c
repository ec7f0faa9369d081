/* Random access changes against a model of plain arrays. RQ_TEST_SEED=N repeats a run. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "access_changes.h"
#include "access_delta.h"
#include "base/cleanup.h"
#include "seed.h"

#define KIND(name) RQ__ACCESS_OPERATION__KIND__##name

enum { NAMES = 4, TABLES = 3, ISSUED_MAX = 32, CHANGES = 20000 };
static const char *const names[NAMES] = { "b", "a", "ab", "B" }, *const tables[TABLES] = { "", "t", "u" };

typedef struct model {
        struct { bool exists; unsigned permissions, grants[TABLES]; } roles[NAMES];
        struct { unsigned life, roles, password; } users[NAMES]; /* life: 0, or another number for each creation */
        struct { unsigned life, user; } tokens[NAMES];
        unsigned lives;
} model;

/* Rights that a gateway has computed, and whether the model has taken anything from them since. */
typedef struct issued {
        rq_buf encoded;
        unsigned user, token; /* token NAMES: a password */
        bool has_lost;
} issued;

typedef struct choice { unsigned name, other, table, bits; } choice;

static error_code model_role(model *m, Rq__AccessOperation__Kind kind, choice c) {
        typeof(m->roles[0]) *role = &m->roles[c.name];
        if (kind == KIND(SET_ROLE) || (kind == KIND(CREATE_ROLE) && !role->exists)) {
                *role = (typeof(*role)) { .exists = true, .permissions = c.other };
                return ERROR_NONE;
        }
        if (kind == KIND(CREATE_ROLE) || !role->exists)
                return role->exists ? ERROR_CONFLICT : ERROR_NOT_FOUND;
        for (unsigned u = 0; u < NAMES && kind == KIND(DROP_ROLE); u++)
                if (m->users[u].life != 0 && (m->users[u].roles >> c.name & 1) != 0)
                        return ERROR_CONFLICT;
        role->exists = kind != KIND(DROP_ROLE);
        role->permissions = kind == KIND(GRANT) ? role->permissions | c.other : role->permissions & ~c.other;
        role->grants[c.table] = kind == KIND(GRANT) ? role->grants[c.table] | c.bits : role->grants[c.table] & ~c.bits;
        return ERROR_NONE;
}

static error_code model_user(model *m, Rq__AccessOperation__Kind kind, choice c) {
        typeof(m->users[0]) *user = &m->users[c.name];
        if ((kind == KIND(CREATE_USER)) == (user->life != 0))
                return user->life != 0 ? ERROR_CONFLICT : ERROR_NOT_FOUND;
        if (kind == KIND(CREATE_USER) || kind == KIND(SET_ROLES)) {
                if (!m->roles[c.other].exists || !m->roles[c.table].exists)
                        return ERROR_NOT_FOUND;
                user->roles = 1U << c.other | 1U << c.table;
        }
        if (kind == KIND(CREATE_USER) || kind == KIND(SET_PASSWORD))
                user->password = c.table;
        if (kind == KIND(CREATE_USER) || kind == KIND(DROP_USER))
                user->life = kind == KIND(CREATE_USER) ? ++m->lives : 0;
        return ERROR_NONE;
}

/* A dropped user's tokens keep their ids until the end of the change. */
static error_code model_step(model *m, Rq__AccessOperation__Kind kind, choice c, unsigned owner_lives[static NAMES]) {
        if (kind <= KIND(REVOKE))
                return model_role(m, kind, c);
        if (kind <= KIND(SET_ROLES))
                return model_user(m, kind, c);
        const bool creates = kind == KIND(CREATE_TOKEN);
        if (creates == (m->tokens[c.name].life != 0))
                return creates ? ERROR_CONFLICT : ERROR_NOT_FOUND;
        if (creates && m->users[c.other].life == 0)
                return ERROR_NOT_FOUND;
        m->tokens[c.name] = (typeof(m->tokens[0])) { creates ? ++m->lives : 0, c.other };
        owner_lives[c.name] = m->users[c.other].life;
        return ERROR_NONE;
}

static error_code random_change(rq_rng *rng, model *m, access_step *steps, size_t count) {
        unsigned owner_lives[NAMES];
        error_code error = ERROR_NONE;
        for (unsigned t = 0; t < NAMES; t++)
                owner_lives[t] = m->users[m->tokens[t].user].life;
        for (size_t i = 0; i < count; i++) {
                const Rq__AccessOperation__Kind kind =
                        KIND(SET_ROLE) + (unsigned) rq_rng_below(rng, KIND(REVOKE_TOKEN) - KIND(SET_ROLE) + 1);
                const choice c = { (unsigned) rq_rng_below(rng, NAMES), (unsigned) rq_rng_below(rng, NAMES),
                                   (unsigned) rq_rng_below(rng, TABLES), (unsigned) rq_rng_below(rng, 32) };
                steps[i] = (access_step) {
                        .kind = kind, .name = names[c.name], .user = names[c.other], .table = tables[c.table],
                        .password = tables[c.table], .roles = { names[c.other], names[c.table] },
                        .privileges = c.bits, .permissions = c.other,
                };
                if (error == ERROR_NONE)
                        error = model_step(m, kind, c, owner_lives);
        }
        for (unsigned t = 0; t < NAMES; t++)
                if (owner_lives[t] != m->users[m->tokens[t].user].life || owner_lives[t] == 0)
                        m->tokens[t].life = 0;
        return error;
}

static bool loses(const model *old, const model *m, const issued *i) {
        const typeof(m->users[0]) *was = &old->users[i->user], *is = &m->users[i->user];
        bool lost = was->life != is->life || was->password != is->password || (was->roles & ~is->roles) != 0 ||
                    (i->token < NAMES && old->tokens[i->token].life != m->tokens[i->token].life);
        for (unsigned r = 0; r < NAMES; r++)
                for (unsigned t = 0; t < TABLES && (is->roles >> r & 1) != 0 && old->roles[r].exists; t++)
                        lost |= (old->roles[r].grants[t] & ~m->roles[r].grants[t]) != 0 ||
                                (old->roles[r].permissions & ~m->roles[r].permissions) != 0;
        return lost;
}

static void compare_user(const model *m, const Rq__AccessCatalog *c, unsigned u) {
        RQ_CLEANUP(rq_buf_done) rq_buf encoded = access_rights_of(c, names[u], NULL, DEFAULT_DATABASE);
        const rights r = rights_decode(rq_buf_bytes(&encoded));
        assert_string_equal(access_find_user(c, rq_bytes_text(names[u]))->password_hash, tables[m->users[u].password]);
        for (unsigned t = 1; t < TABLES; t++) {
                unsigned expected = 0;
                for (unsigned k = 0; k < NAMES; k++)
                        if ((m->users[u].roles >> k & 1) != 0)
                                expected |= m->roles[k].grants[0] | m->roles[k].grants[t];
                assert_int_equal(rights_on_table(&r, rq_bytes_text(tables[t])), privileges_effective(expected));
        }
}

static void compare(const model *m, const Rq__AccessCatalog *c) {
        for (unsigned i = 0; i < NAMES; i++) {
                const Rq__AccessRole *role = access_find_role(c, rq_bytes_text(names[i]));
                const Rq__AccessToken *token = access_find_token(c, rq_bytes_text(names[i]));
                assert_true((role != NULL) == m->roles[i].exists && (token != NULL) == (m->tokens[i].life != 0));
                assert_true(role == NULL || role->permissions == m->roles[i].permissions);
                assert_true(token == NULL || strcmp(token->user, names[m->tokens[i].user]) == 0);
                assert_true((access_find_user(c, rq_bytes_text(names[i])) != NULL) == (m->users[i].life != 0));
                if (m->users[i].life != 0)
                        compare_user(m, c, i);
        }
}

static void issue(rq_rng *rng, const model *m, const Rq__AccessCatalog *c, issued *i) {
        const unsigned token = (unsigned) rq_rng_below(rng, NAMES);
        const bool has_token = m->tokens[token].life != 0;
        const unsigned user = has_token ? m->tokens[token].user : token;
        if (m->users[user].life == 0)
                return;
        rq_buf_done(&i->encoded);
        *i = (issued) { access_rights_of(c, names[user], has_token ? names[token] : NULL, DEFAULT_DATABASE), user,
                        has_token ? token : NAMES, false };
}

static void reopen(database_catalog *c) {
        RQ_CLEANUP(rq_buf_done) rq_buf file = {0};
        assert_int_equal(catalog_encode(c, &file), RQ_OK);
        catalog_done(c);
        assert_int_equal(catalog_decode(rq_buf_bytes(&file), c), RQ_OK);
}

/* Both replicas apply the change. Returns its error. */
static error_code apply(database_catalog replicas[static 2], const access_step *steps, size_t count) {
        RQ_CLEANUP(rq_buf_done) rq_buf body = access_body(NULL, NULL, steps, count);
        catalog_outcome outcomes[2];
        /* The first replica is changed in place, and the second is shared. */
        access_catalog *shared = access_catalog_share(replicas[1].access);
        const uint64_t hash = shared != NULL ? access_catalog_hash_0_5(shared) : 0;
        for (int i = 0; i < 2; i++) {
                const uint64_t index = ++replicas[i].index;
                const record_header header = { .index = index, .clock_us = 1,
                                               .feature_level = index % 2 == 0 ? ACCESS_LEVEL : CATALOG_RULES_0_6 };
                assert_int_equal(catalog_apply(&replicas[i], &header, rq_buf_bytes(&body), &outcomes[i]), RQ_OK);
        }
        assert_int_equal(outcomes[0].hash, outcomes[1].hash);
        assert_true(shared == NULL || access_catalog_hash_0_5(shared) == hash);
        (void) access_catalog_release(shared);
        return outcomes[0].error;
}

/* Updates a gateway's copy, by a query that was sent when it had known_index. Returns whether it got a delta. */
static bool refresh(access_catalog **copy, uint64_t known_index, const database_catalog *c) {
        RQ_CLEANUP(rq_buf_done) rq_buf result = {0};
        Rq__CatalogQuery query = RQ__CATALOG_QUERY__INIT;
        query.access = query.takes_delta = true;
        query.known_index = known_index;
        assert_int_equal(catalog_pack_query(c, &query, &result), RQ_OK);
        Rq__Catalog *m = access_message_unpack(rq_buf_bytes(&result));
        const bool is_delta = m->access_delta != NULL;
        if (is_delta) {
                m->access_delta->hash++;
                assert_int_equal(access_delta_apply(copy, m->access_delta), RQ_EDIVERGED);
                m->access_delta->hash--;
                assert_int_equal(access_delta_apply(copy, m->access_delta), RQ_OK);
        } else if (m->access != NULL) {
                (void) access_catalog_release(*copy);
                assert_int_equal(access_catalog_from(m->access, copy), RQ_OK);
        }
        access_message_free(m);
        assert_int_equal(access_catalog_hash_0_5(*copy), access_catalog_hash_0_5(c->access));
        return is_delta;
}

static void test_a_copy_follows_by_deltas(void **state) {
        rq_rng rng = rq_rng_seeded(test_seed());
        database_catalog replicas[2] = {0};
        access_catalog *copy = NULL;
        uint64_t known_index = 0;
        size_t counts[2] = {0};
        model m = {0};
        (void) state;
        assert_int_equal(apply(replicas, STEPS(STEP(ENABLE, NULL))), ERROR_NONE);
        for (size_t done = 0; done < (size_t) 3 * ACCESS_DELTA_ITEMS;) {
                access_step steps[2];
                const size_t count = 1 + rq_rng_below(&rng, 2);
                const model old = m;
                (void) random_change(&rng, &m, steps, count);
                if (apply(replicas, steps, count) != ERROR_NONE) {
                        m = old;
                        continue;
                }
                done += count;
                if (rq_rng_below(&rng, 20) == 0)
                        reopen(&replicas[1]);
                if (rq_rng_below(&rng, 3) > 0)
                        continue;
                counts[refresh(&copy, known_index, &replicas[rq_rng_below(&rng, 2)])]++;
                compare(&m, access_catalog_content(copy));
                if (rq_rng_below(&rng, 2) == 0)
                        known_index = access_catalog_index(copy);
        }
        assert_true(counts[false] > 0 && counts[true] > counts[false]);
        assert_false(refresh(&copy, 1, &replicas[0]));
        (void) access_catalog_release(copy);
        catalog_done(&replicas[0]);
        catalog_done(&replicas[1]);
}

static void test_rights_are_stale_exactly_when_their_subject_has_lost_one(void **state) {
        rq_rng rng = rq_rng_seeded(test_seed());
        database_catalog replicas[2] = {0};
        issued all[ISSUED_MAX] = {0};
        size_t counts[2] = {0};
        model m = {0};
        (void) state;
        assert_int_equal(apply(replicas, STEPS(STEP(ENABLE, NULL))), ERROR_NONE);
        const size_t changes = test_rounds(CHANGES, CHANGES);
        for (size_t n = 0; n < changes; n++) {
                access_step steps[4];
                const size_t count = 1 + rq_rng_below(&rng, 4);
                const model old = m;
                const error_code error = random_change(&rng, &m, steps, count);
                assert_int_equal(apply(replicas, steps, count), error);
                if (error != ERROR_NONE)
                        m = old;
                if (rq_rng_below(&rng, 10) == 0)
                        reopen(&replicas[1]);
                const Rq__AccessCatalog *c = access_catalog_content(replicas[n % 2].access);
                compare(&m, c);
                for (issued *i = all; i < all + ISSUED_MAX; i++) {
                        i->has_lost = i->encoded.size > 0 && (i->has_lost || loses(&old, &m, i));
                        assert_int_equal(access_rights_are_stale(c, rq_buf_bytes(&i->encoded)), i->has_lost);
                        counts[i->has_lost] += i->encoded.size > 0;
                }
                issue(&rng, &m, c, &all[n % ISSUED_MAX]);
        }
        assert_true(counts[0] > changes && counts[1] > changes);
        for (issued *i = all; i < all + ISSUED_MAX; i++)
                rq_buf_done(&i->encoded);
        catalog_done(&replicas[0]);
        catalog_done(&replicas[1]);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_rights_are_stale_exactly_when_their_subject_has_lost_one),
                cmocka_unit_test(test_a_copy_follows_by_deltas),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
