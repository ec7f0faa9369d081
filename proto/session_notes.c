#include "session_notes.h"

#include "base/hex.h"
#include "database_mark.h"

/* Its numbers, in hexadecimal digits, with a minus before each. The last one is left out if it is 0. */
enum { EPOCH, INDEX, LAST_ID, CHANGES, TOTAL, SAID, ON, UNKNOWN, TEMPORARY, NUMBERS };

/* ON has the guard in its upper bits, which version 0.5 accepts and ignores. */
enum { SETTING_BITS = 6 };
_Static_assert(SESSION_GUARD_MAX == UINT16_MAX >> SETTING_BITS, "the guard fills ON");

/* Of a whole session, so that the store can add to it. */
#define CHANGES_MAX (UINT64_C(1) << 62)

bool session_notes_read(rq_bytes text, session_notes *ret_notes) {
        uint64_t numbers[NUMBERS] = {0};
        const uint64_t database = database_mark_take(&text);
        size_t at = 0;
        for (size_t i = 0; i < NUMBERS; i++) {
                size_t digits = 0;
                if (i == TEMPORARY && at == text.size)
                        break;
                if (at == text.size || text.data[at++] != '-')
                        return false;
                for (; at < text.size && text.data[at] != '-'; at++, digits++) {
                        const int digit = rq_hex_digit(text.data[at]);
                        if (digit < 0 || digits == 16)
                                return false;
                        numbers[i] = numbers[i] << 4 | (uint64_t) digit;
                }
                if (digits == 0 || (i == TEMPORARY && numbers[i] == 0))
                        return false;
        }
        *ret_notes = (session_notes) {
                .epoch = numbers[EPOCH],
                .index = numbers[INDEX],
                .last_insert_id = (int64_t) numbers[LAST_ID],
                .changes = (int64_t) numbers[CHANGES],
                .total_changes = (int64_t) numbers[TOTAL],
                .said = (uint32_t) numbers[SAID],
                .on = (uint32_t) numbers[ON] & ((1U << SETTING_BITS) - 1),
                .guard = (uint32_t) numbers[ON] >> SETTING_BITS,
                .unknown = (uint32_t) numbers[UNKNOWN],
                .temporary = numbers[TEMPORARY],
                .database = database,
        };
        return at == text.size && numbers[SAID] <= UINT16_MAX && numbers[ON] <= UINT16_MAX &&
               numbers[UNKNOWN] <= SESSION_LOST_ALL && numbers[TOTAL] <= CHANGES_MAX;
}

void session_notes_write(const session_notes *n, char text[static SESSION_NOTES_BYTES]) {
        const uint64_t numbers[NUMBERS] = {
                [EPOCH] = n->epoch, [INDEX] = n->index, [LAST_ID] = (uint64_t) n->last_insert_id,
                [CHANGES] = (uint64_t) n->changes, [TOTAL] = (uint64_t) n->total_changes, [SAID] = n->said,
                [ON] = n->on | n->guard << SETTING_BITS, [UNKNOWN] = n->unknown, [TEMPORARY] = n->temporary,
        };
        char all[NUMBERS * (1 + 16)], *end = all;
        for (size_t i = 0; i < (n->temporary != 0 ? NUMBERS : TEMPORARY); i++) {
                *end++ = '-';
                end = rq_hex_put_number(end, numbers[i]);
        }
        const size_t size = end - all < SESSION_NOTES_BYTES ? (size_t) (end - all) : SESSION_NOTES_BYTES - 1;
        memcpy(text, all, size);
        text[size] = '\0';
        if (n->database != 0)
                database_mark_append(n->database, text, SESSION_NOTES_BYTES);
}

bool session_has_temporary(rq_bytes text) {
        session_notes notes;
        return text.size > 0 && session_notes_read(text, &notes) && notes.temporary != 0;
}
