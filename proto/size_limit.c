#include "size_limit.h"

#include "base/sql_scan.h"

static bool is_harmless(rq_bytes first_word) {
        static const char *const words[] = { "DELETE", "DROP", "VACUUM", "SELECT", "PRAGMA", "BEGIN", "COMMIT", "END",
                                             "ROLLBACK", "SAVEPOINT", "RELEASE" };
        for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
                if (sql_word_is(first_word, words[i]))
                        return true;
        return false;
}

bool size_limit_refuses(rq_bytes sql) {
        bool at_start = true;
        for (size_t at = 0; (at = sql_scan_skip_space(sql, at)) < sql.size;) {
                const size_t end = sql_scan(sql, at).end;
                const bool ends = sql.data[at] == ';';
                if (at_start && !ends && !is_harmless(rq_bytes_of(sql.data + at, end - at)))
                        return true;
                at_start = ends;
                at = end;
        }
        return false;
}
