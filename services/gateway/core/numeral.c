#include "core/numeral.h"

#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { TEXT_BYTES = 64, INTEGER_DIGITS_MAX = 19 };

static size_t skip_digits(rq_bytes text, size_t at) {
        while (at < text.size && text.data[at] >= '0' && text.data[at] <= '9')
                at++;
        return at;
}

/* Copies the digits before the exponent, without leading and trailing zeros. Returns their count. */
static size_t significant_digits(const char *text, char digits[static TEXT_BYTES]) {
        size_t count = 0;
        for (; *text != '\0' && *text != 'e' && *text != 'E'; text++)
                if (*text != '.' && (count > 0 || *text != '0'))
                        digits[count++] = *text;
        while (count > 0 && digits[count - 1] == '0')
                count--;
        digits[count] = '\0';
        return count;
}

/* Whether the nearest REAL has the same digits. That holds for any double that a program has printed. */
static bool fits_real(rq_bytes number) {
        char text[2 * TEXT_BYTES], given[TEXT_BYTES], kept[TEXT_BYTES];
        if (number.size >= TEXT_BYTES)
                return false;
        memcpy(text, number.data, number.size);
        text[number.size] = '\0';
        const size_t count = significant_digits(text, given);
        const double value = strtod(text, NULL);
        if (count == 0 || (count <= DBL_DIG && isnormal(value)))
                return true;
        int exponent;
        if (count == DBL_DIG + 1 && frexp(value, &exponent) == 0.5)
                return true; /* the shortest form of a power of two is not always the nearest */
        (void) snprintf(text, sizeof text, "%.*e", (int) count - 1, value);
        return significant_digits(text, kept) == count && strcmp(given, kept) == 0;
}

static numeral integer_of(rq_bytes digits, bool is_negative) {
        const char *largest = is_negative ? "9223372036854775808" : "9223372036854775807";
        if (digits.size <= DBL_DIG)
                return NUMERAL_INTEGER;
        const bool fits = digits.size < INTEGER_DIGITS_MAX ||
                          (digits.size == INTEGER_DIGITS_MAX && memcmp(digits.data, largest, digits.size) <= 0);
        return fits ? NUMERAL_LONG_INTEGER : NUMERAL_NONE;
}

/* at: the end of the mantissa. */
static numeral scientific_of(rq_bytes text, size_t at, bool has_point) {
        const uint8_t letter = text.data[at++];
        const bool has_sign = at < text.size && (text.data[at] == '-' || text.data[at] == '+');
        at += has_sign;
        if ((letter != 'e' && letter != 'E') || at == text.size || skip_digits(text, at) < text.size)
                return NUMERAL_NONE;
        if (rq_bytes_equal(text, rq_bytes_text("1e999")))
                return NUMERAL_SCIENTIFIC;
        if (!(has_point || has_sign) || !fits_real(text))
                return NUMERAL_NONE;
        return has_point || text.data[1] == 'e' ? NUMERAL_SCIENTIFIC : NUMERAL_OR_CODE;
}

numeral numeral_of(rq_bytes text) {
        const bool is_negative = text.size > 0 && text.data[0] == '-', has_plus = text.size > 0 && text.data[0] == '+';
        if (is_negative || has_plus)
                text = rq_bytes_of(text.data + 1, text.size - 1);
        const size_t whole = skip_digits(text, 0);
        if (text.size == 0 || (whole > 1 && text.data[0] == '0'))
                return NUMERAL_NONE;
        if (whole == text.size && has_plus)
                return whole <= DBL_DIG ? NUMERAL_WITH_PLUS : NUMERAL_NONE;
        if (whole == text.size)
                return integer_of(text, is_negative);
        const size_t end = text.data[whole] == '.' ? skip_digits(text, whole + 1) : whole;
        if (whole == 0 && end <= 1) /* no digit */
                return NUMERAL_NONE;
        if (end < text.size)
                return scientific_of(text, end, end > whole);
        return end - 1 <= DBL_DIG || fits_real(text) ? NUMERAL_DECIMAL : NUMERAL_NONE;
}
