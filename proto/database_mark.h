/* Session texts, batons and transaction names of a named database end in a mark: "~" and the database's number in
 * hexadecimal. Those of the default database have none. A gateway refuses such a token at any other database. */
#ifndef RQ_PROTO_DATABASE_MARK_H
#define RQ_PROTO_DATABASE_MARK_H

#include <inttypes.h>
#include <stdio.h>

#include "base/bytes.h"
#include "base/hex.h"

enum { DATABASE_MARK_DIGITS_MAX = 12, DATABASE_MARK_BYTES_MAX = 1 + DATABASE_MARK_DIGITS_MAX };

/* Removes the mark from the end of a token, and returns its number. 0: the token has none, and is unchanged. */
static inline uint64_t database_mark_take(rq_bytes *token) {
        uint64_t number = 0;
        for (size_t digits = 0; digits < token->size; digits++) {
                const uint8_t c = token->data[token->size - 1 - digits];
                if (c == '~' && number != 0) {
                        token->size -= digits + 1;
                        return number;
                }
                if (digits == DATABASE_MARK_DIGITS_MAX || rq_hex_digit(c) < 0)
                        break;
                number |= (uint64_t) rq_hex_digit(c) << (4 * digits);
        }
        return 0;
}

static inline uint64_t database_mark_of(rq_bytes token) { return database_mark_take(&token); }

/* Appends the mark to a string, unless the number is 0. room: the size of its buffer. */
static inline void database_mark_append(uint64_t number, char *token, size_t room) {
        if (number != 0)
                (void) snprintf(token + strlen(token), room - strlen(token), "~%" PRIx64, number);
}

#endif
