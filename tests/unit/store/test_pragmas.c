/* What each pragma comes to, and which texts are refused for one. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "core/pragmas.h"
#include "feature_levels.h"

static pragma_verdict judge(const char *name, const char *value, bool reads, bool foreign_keys) {
        return pragma_judge(name, value, reads, foreign_keys, RECORD_FEATURE_LEVEL);
}

static void test_each_is_decided(void **state) {
        (void) state;
        static const struct { const char *name, *value; pragma_act write, read; const char *text;
        } cases[] = {
                { "table_info", "t", PRAGMA_RUN, PRAGMA_RUN, "" },
                { "USER_VERSION", NULL, PRAGMA_RUN, PRAGMA_RUN, "" },
                { "user_version", "5", PRAGMA_RUN, PRAGMA_DENY, NULL },
                { "cache_size", "-2000", PRAGMA_PASS, PRAGMA_PASS, "" },
                { "cache_size", NULL, PRAGMA_RUN, PRAGMA_RUN, "" },
                { "busy_timeout", "5000", PRAGMA_PASS, PRAGMA_PASS, "SELECT 5000 AS timeout" },
                { "journal_mode", "WAL", PRAGMA_PASS, PRAGMA_PASS, "SELECT 'wal' AS journal_mode" },
                { "journal_mode", "delete", PRAGMA_DENY, PRAGMA_DENY,
                  "PRAGMA journal_mode=delete is not available: leave it out" },
                { "encoding", "UTF8", PRAGMA_PASS, PRAGMA_PASS, "" },
                { "encoding", "UTF-16", PRAGMA_DENY, PRAGMA_DENY, NULL },
                { "optimize", NULL, PRAGMA_PASS, PRAGMA_PASS, "" },
                { "wal_checkpoint", "TRUNCATE", PRAGMA_PASS, PRAGMA_PASS,
                  "SELECT 0 AS busy, 0 AS log, 0 AS checkpointed" },
                { "case_sensitive_like", "1", PRAGMA_DENY, PRAGMA_DENY, NULL },
                { "case_sensitive_like", "off", PRAGMA_PASS, PRAGMA_PASS, "" },
                { "short_column_names", "off", PRAGMA_DENY, PRAGMA_DENY, NULL },
                { "foreign_keys", "OFF", PRAGMA_SET, PRAGMA_DENY, NULL },
                { "foreign_keys", "ON", PRAGMA_SET, PRAGMA_SET, "" },
                { "defer_foreign_keys", "ON", PRAGMA_SET, PRAGMA_SET, "" },
                { "recursive_triggers", "ON", PRAGMA_SET, PRAGMA_DENY, NULL },
                { "recursive_triggers", "OFF", PRAGMA_SET, PRAGMA_PASS, "" },
                { "schema_version", "7", PRAGMA_DENY, PRAGMA_DENY, "PRAGMA schema_version can't be set, only read" },
                { "nonsense", "7", PRAGMA_PASS, PRAGMA_PASS, "" },
        };
        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
                const pragma_verdict write = judge(cases[i].name, cases[i].value, false, true);
                const pragma_verdict read = judge(cases[i].name, cases[i].value, true, true);
                if (write.act != cases[i].write || read.act != cases[i].read)
                        fail_msg("%s = %s: %d in a write, %d in a read", cases[i].name, cases[i].value, (int) write.act,
                                 (int) read.act);
                if (cases[i].text != NULL)
                        assert_string_equal(write.text, cases[i].text);
        }
        assert_int_equal(judge("foreign_keys", "yes", false, false).setting, SETTING_FOREIGN_KEYS);
        assert_true(judge("foreign_keys", "yes", false, false).on &&
                    !judge("foreign_keys", "what", false, false).on);
        assert_string_equal(pragma_of_setting(SETTING_LEGACY_ALTER_TABLE), "legacy_alter_table");
}

static void test_texts_that_are_refused_for_one(void **state) {
        (void) state;
        static const char *const refused[] = {
                "PRAGMA journal_mode=DELETE",
                "pragma journal_mode = 'off'",
                "PRAGMA main.journal_mode(off)",
                "\xef\xbb\xbfPRAGMA query_only=1",
                "EXPLAIN QUERY PLAN PRAGMA query_only=on",
                "SELECT ';'; PRAGMA [journal_mode]=3",
                "/**/pragma/**/\"main\"/**/./**/query_only/**/(1)",
                ";;PRAGMA query_only=yes",
                "EXPLAIN; PRAGMA query_only=1",
                "PRAGMA query_only=0x1",
        };
        static const char *const taken[] = {
                "PRAGMA journal_mode", "PRAGMA journal_mode=WAL", "pragma journal_mode(\"wal\")",
                "SELECT 'PRAGMA journal_mode=DELETE'", "SELECT 1 -- ; PRAGMA query_only=1",
                "INSERT INTO t VALUES('; PRAGMA query_only=1')", "PRAGMA query_only=0", "", "PRAGMA", "PRAGMA main.",
                ";",
        };
        for (uint32_t level = SQL_RULES_0_6; level <= RECORD_FEATURE_LEVEL; level++) {
                for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++)
                        if (!pragmas_refuse_request(rq_bytes_text(refused[i]), level))
                                fail_msg("not refused: %s", refused[i]);
                for (size_t i = 0; i < sizeof taken / sizeof taken[0]; i++)
                        if (pragmas_refuse_request(rq_bytes_text(taken[i]), level))
                                fail_msg("refused: %s", taken[i]);
        }
        assert_false(pragmas_refuse_request(rq_bytes_text("PRAGMA query_only=0x1"), SQL_RULES_0_5));
        assert_true(pragmas_refuse_request(rq_bytes_text("PRAGMA query_only=256"), SQL_RULES_0_6));
        assert_false(pragmas_refuse_request(rq_bytes_text("PRAGMA query_only=256"), SQL_RULES_0_7));
        assert_true(pragmas_only(rq_bytes_text("")) && pragmas_only(rq_bytes_text("; PRAGMA a=';' ; -- x\n pragma b")));
        assert_false(pragmas_only(rq_bytes_text("PRAGMA a; SELECT 1")) ||
                     pragmas_only(rq_bytes_text("DROP TABLE pragma")));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_each_is_decided),
                cmocka_unit_test(test_texts_that_are_refused_for_one),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
