#include "base/sql_rollback.h"

#include "base/sql_scan.h"

/* Takes a word or a quoted name. Empty if anything else follows. */
static rq_bytes take_name(rq_bytes *rest) {
        const size_t start = sql_scan_skip_space(*rest, 0);
        if (start == rest->size)
                return (rq_bytes) {0};
        const rq_bytes name = sql_scan_name(*rest, start);
        *rest = rq_bytes_of(name.data + name.size, rest->size - start - name.size);
        return name;
}

sql_rollback_form sql_rollback_read(rq_bytes *rest) {
        rq_bytes word = take_name(rest);
        if (sql_word_is(word, "work"))
                return take_name(rest).size == 0 ? SQL_ROLLBACK_IS_WHOLE : SQL_ROLLBACK_IS_MALFORMED;
        if (sql_word_is(word, "transaction")) {
                word = take_name(rest);
                if (!sql_word_is(word, "to"))
                        word = take_name(rest);
        }
        if (sql_word_is(word, "to"))
                return SQL_ROLLBACK_IS_PARTIAL;
        return word.size == 0 ? SQL_ROLLBACK_IS_WHOLE : SQL_ROLLBACK_IS_MALFORMED;
}
