/* The profile differs exactly when something that outcomes depend on differs. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "compare/profile.h"

static execution_profile profile_of(const char *patch_set, bool foreign_keys) {
        execution_profile profile = {0};
        assert_int_equal(execution_profile_of(patch_set, NULL, foreign_keys, &profile), RQ_OK);
        return profile;
}

static void test_equal_builds(void **state) {
        (void) state;
        assert_int_equal(profile_of("a1", false).digest, profile_of("a1", false).digest);
        assert_int_not_equal(profile_of("a1", false).digest, profile_of("a1", true).digest);
        assert_int_equal(profile_of("a1", false).switched_digest, profile_of("a1", true).switched_digest);
}

static void test_other_patches(void **state) {
        const execution_profile one = profile_of("a1", false), other = profile_of("a2", false);
        (void) state;
        assert_int_not_equal(one.digest, other.digest);
        assert_int_not_equal(one.switched_digest, other.switched_digest);
        /* Released versions withhold data from a member whose extensions differ. Patches must not look like that. */
        assert_int_equal(one.extensions, other.extensions);
        assert_string_equal(one.sqlite_version, other.sqlite_version);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_equal_builds), cmocka_unit_test(test_other_patches) };
        return cmocka_run_group_tests_name("profile", tests, NULL, NULL);
}
