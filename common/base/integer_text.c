#include "base/integer_text.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

enum {
        EXACT_DIGITS_MAX = 15, /* a REAL holds any integer with so many */
        FULL_DIGITS_MAX  = 21, /* a larger REAL is written with an exponent */
        REAL_DIGITS_MAX  = 17,
};

static bool is_real_in_full(const char *digits, size_t count) {
        char shortest[REAL_DIGITS_MAX + sizeof ".e+000"];
        const double real = strtod(digits, NULL);
        int decimals = 0;
        do
                (void) snprintf(shortest, sizeof shortest, "%.*e", decimals++, real);
        while (strtod(shortest, NULL) != real && decimals < REAL_DIGITS_MAX);
        for (size_t i = 0; i < count; i++)
                if (digits[i] != (i >= (size_t) decimals ? '0' : shortest[i + (i > 0)]))
                        return false;
        return true;
}

static bool is_space(uint8_t c) { return c == ' ' || (c >= '\t' && c <= '\r'); }

bool integer_text_is_rounded(rq_bytes text, bool as_real) {
        if (text.size <= EXACT_DIGITS_MAX)
                return false;
        const uint8_t *first = text.data, *end = text.data + text.size;
        while (first < end && is_space(end[-1]))
                end--;
        while (first < end && is_space(*first))
                first++;
        const bool is_negative = first < end && *first == '-';
        first += first < end && (is_negative || *first == '+');
        while (first < end && *first == '0')
                first++;
        for (const uint8_t *at = first; at < end; at++)
                if (*at < '0' || *at > '9')
                        return false;
        const size_t count = (size_t) (end - first);
        if (count <= EXACT_DIGITS_MAX || count > FULL_DIGITS_MAX)
                return count > FULL_DIGITS_MAX;

        char digits[FULL_DIGITS_MAX + 1] = "";
        memcpy(digits, first, count);
        errno = 0;
        const uint64_t size = strtoull(digits, NULL, 10);
        const bool fits = errno == 0 && size <= (uint64_t) INT64_MAX + is_negative;
        if (fits && (!as_real || (uint64_t) (double) size == size))
                return false;
        return !is_real_in_full(digits, count);
}
