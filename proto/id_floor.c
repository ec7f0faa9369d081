#include "id_floor.h"

#include "base/sql_scan.h"

/* FNV-1a. */
uint32_t table_name_hash(rq_bytes name) {
        uint32_t hash = 2166136261U;
        for (size_t i = 0; i < name.size; i++) {
                const uint8_t c = name.data[i];
                if (!sql_scan_is_quote(c) && c != ']')
                        hash = (hash ^ (c >= 'A' && c <= 'Z' ? c | 0x20U : c)) * 16777619U;
        }
        return hash != 0 ? hash : 1;
}

/* A word, a quoted text with its quotes, or one other byte. Empty at the end. */
static rq_bytes next_token(rq_bytes sql, size_t *at) {
        const size_t from = *at = sql_scan_skip_blanks(sql, *at);
        if (from == sql.size)
                return (rq_bytes) {0};
        const uint8_t c = sql.data[from];
        *at = sql_scan_is_quote(c)  ? sql_scan_skip_quoted(sql, from)
              : sql_scan_is_word(c) ? sql_scan_skip_word(sql, from)
                                    : from + 1;
        return rq_bytes_of(sql.data + from, *at - from);
}

uint32_t sql_next_insert_table(rq_bytes sql, size_t *at) {
        for (rq_bytes token; (token = next_token(sql, at)).size > 0;) {
                if (!sql_word_is(token, "into"))
                        continue;
                rq_bytes name = next_token(sql, at);
                size_t ahead = *at;
                if (sql_word_is(next_token(sql, &ahead), ".")) { /* that was the schema */
                        name = next_token(sql, &ahead);
                        *at = ahead;
                }
                return name.size > 0 ? table_name_hash(name) : 0;
        }
        return 0;
}
