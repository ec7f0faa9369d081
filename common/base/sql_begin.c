#include "base/sql_begin.h"

#include <stdio.h>

#include "base/edit_distance.h"
#include "base/sql_scan.h"

/* Takes the next word or quoted name, after any empty statements. Empty: something else follows. */
static rq_bytes next_word(rq_bytes *rest) {
        size_t at = sql_scan_skip_space(*rest, 0);
        while (at < rest->size && rest->data[at] == ';')
                at = sql_scan_skip_space(*rest, at + 1);
        const rq_bytes word = sql_scan_name(*rest, at);
        *rest = rq_bytes_of(word.data + word.size, rest->size - at - word.size);
        return word;
}

static const struct { const char *word; sql_begin_mode mode; } begin_modes[] = {
        { "deferred", SQL_BEGINS_DEFERRED },   { "immediate", SQL_BEGINS_IMMEDIATE },
        { "exclusive", SQL_BEGINS_EXCLUSIVE }, { "concurrent", SQL_BEGINS_CONCURRENT },
};
enum { BEGIN_MODES = sizeof begin_modes / sizeof begin_modes[0] };

/* BEGIN_MODES if it is none. */
static size_t begin_mode_index(rq_bytes word) {
        size_t i = 0;
        while (i < BEGIN_MODES && !sql_word_is(word, begin_modes[i].word))
                i++;
        return i;
}

sql_begin_mode sql_begin_mode_of(rq_bytes sql) {
        sql_begin_mode mode = SQL_BEGINS_DEFERRED;
        for (rq_bytes word = next_word(&sql); word.size > 0; word = next_word(&sql)) {
                if (sql_word_is(word, "readonly") || sql_word_is(word, "only"))
                        return SQL_BEGINS_READ_ONLY;
                const size_t i = begin_mode_index(word);
                mode = i < BEGIN_MODES ? begin_modes[i].mode : mode;
        }
        return mode;
}

static bool is_mistyped_mode(rq_bytes word) {
        uint8_t lower[RQ_EDIT_WORD_BYTES_MAX];
        size_t distance;
        bool is_mistyped = false;
        for (size_t i = 0; i < word.size && i < sizeof lower; i++)
                lower[i] = word.data[i] | 0x20U;
        for (size_t i = 0; i < BEGIN_MODES && word.size <= sizeof lower; i++)
                is_mistyped |= rq_is_mistyped(rq_bytes_of(lower, word.size), rq_bytes_text(begin_modes[i].word),
                                              &distance);
        return is_mistyped;
}

/* After TRANSACTION, any word may be the transaction's name. Comparing is slow, so only the first words count. */
bool sql_begin_has_error(rq_bytes sql, char ret_message[static SQL_BEGIN_ERROR_BYTES]) {
        unsigned words_left = 16;
        bool has_mode = false;
        (void) next_word(&sql);
        for (rq_bytes word; words_left-- > 0 && (word = next_word(&sql)).size > 0 &&
                            !sql_word_is(word, "transaction");) {
                const bool is_mode = begin_mode_index(word) < BEGIN_MODES;
                if (is_mode ? has_mode : is_mistyped_mode(word)) {
                        (void) snprintf(ret_message, SQL_BEGIN_ERROR_BYTES,
                                        "near \"%.*s\": syntax error: BEGIN takes one of DEFERRED, IMMEDIATE, "
                                        "EXCLUSIVE and CONCURRENT", (int) word.size, (const char *) word.data);
                        return true;
                }
                has_mode |= is_mode;
        }
        return false;
}
