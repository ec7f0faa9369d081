#include "csv/csv_notation.h"

#include <stdio.h>

#include "core/numeral.h"

enum {
        TEXT           = 1 << 0,  /* not a number in either notation */
        INEXACT        = 1 << 1,  /* a REAL would lose a leading zero, or digits */
        COMMA_ONLY     = 1 << 2,  /* 12,5 */
        POINT_ONLY     = 1 << 3,  /* 12.5 */
        EITHER_COMMA   = 1 << 4,  /* 1,200 */
        EITHER_POINT   = 1 << 5,  /* 1.200 */
        POINT_GROUPS   = 1 << 6,  /* 1.234,5 and 1.234.567 */
        COMMA_GROUPS   = 1 << 7,  /* 1,234.5 and 1,234,567 */
        HAS_COMMA      = 1 << 8,
        NOT_PLAIN      = 1 << 9,  /* SQLite would keep it as text */
        NOT_A_LIST     = 1 << 10, /* 1.234,5 and 3,05, unlike 3,5, cannot be a list of integers */
};

enum { REAL_DIGITS_MAX = 15 };

static bool has(const csv_notation *c, unsigned any_of) { return (c->seen & any_of) != 0; }

static bool is_inexact(const char *number) {
        const numeral kind = numeral_of(rq_bytes_text(number + (number[0] == '-')));
        return kind == NUMERAL_NONE || kind == NUMERAL_LONG_INTEGER;
}

/* number: the value with its decimal comma replaced by a point. */
static bool has_padded_fraction(const char *number) {
        const char *fraction = strchr(number, '.') + 1;
        return fraction[0] == '0' && fraction[1] != '\0';
}

/* The common case, which needs no second reading. */
static bool is_short_integer(rq_bytes value) {
        size_t at = 0;
        while (at < value.size && value.data[at] >= '0' && value.data[at] <= '9')
                at++;
        return at == value.size && at > 0 && at <= REAL_DIGITS_MAX && (at == 1 || value.data[0] != '0');
}

void csv_notation_add(csv_notation *column, rq_bytes value) {
        char by_comma[CSV_NUMBER_BYTES], by_point[CSV_NUMBER_BYTES];
        if (is_short_integer(value))
                return;
        const bool fits_comma = csv_number_read_padded(value, ',', by_comma),
                   fits_point = csv_number_read_padded(value, '.', by_point);
        if (!fits_comma && !fits_point) {
                column->seen |= TEXT;
                return;
        }
        const bool comma = memchr(value.data, ',', value.size) != NULL,
                   point = memchr(value.data, '.', value.size) != NULL;
        const char *number = fits_point ? by_point : by_comma;
        const bool has_exponent = csv_number_has_exponent(number);
        column->seen |= is_inexact(number) ? INEXACT : 0;
        if (has_exponent && !comma)
                return; /* 1E+05 and 1.5E+05 have the same value in both notations */
        if (!fits_point)
                column->seen |= COMMA_ONLY | (point ? POINT_GROUPS : 0);
        else if (!fits_comma)
                column->seen |= POINT_ONLY | (comma ? COMMA_GROUPS : 0);
        else
                column->seen |= (comma ? EITHER_COMMA : 0) | (point ? EITHER_POINT : 0);
        column->seen |= (comma ? HAS_COMMA : 0) | (comma && (point || has_exponent) ? NOT_A_LIST : 0);
        if (comma && !fits_point && !has_exponent && has_padded_fraction(by_comma))
                column->seen |= NOT_A_LIST;
        if (!has(column, NOT_PLAIN) && memmem(value.data, value.size, number, strlen(number)) == NULL) {
                column->seen |= NOT_PLAIN;
                (void) snprintf(column->example, sizeof column->example, "%.*s", (int) value.size,
                                (const char *) value.data);
        }
}

/* file_uses_comma: the other columns show that 1,200 is 1.2. */
static load_rows_notation notation_of(const csv_notation *c, bool file_uses_comma) {
        if (!has(c, NOT_PLAIN))
                return LOAD_ROWS_PLAIN;
        if (has(c, COMMA_ONLY)) {
                const bool has_points = has(c, POINT_ONLY) || (has(c, EITHER_POINT) && !has(c, POINT_GROUPS));
                return has_points ? LOAD_ROWS_AMBIGUOUS : LOAD_ROWS_COMMA;
        }
        if (!has(c, EITHER_COMMA) || has(c, COMMA_GROUPS))
                return LOAD_ROWS_POINT;
        return file_uses_comma && !has(c, POINT_ONLY | EITHER_POINT) ? LOAD_ROWS_COMMA : LOAD_ROWS_AMBIGUOUS;
}

/* Spreadsheets write semicolons where the comma is the decimal sign. In other files 10,20 may well be a list. */
static bool is_numeric(const csv_notation *c, load_rows_notation notation, bool semicolons) {
        if (has(c, TEXT | INEXACT) || !has(c, HAS_COMMA))
                return false;
        return has(c, NOT_A_LIST) || (semicolons && notation != LOAD_ROWS_POINT);
}

void csv_notation_decide(const csv_notation *columns, char separator, rows_writer *rows) {
        const uint32_t count = rows_writer_column_count(rows);
        const bool semicolons = separator == ';';
        unsigned in_file = 0;
        for (uint32_t i = 0; i < count; i++)
                in_file |= has(&columns[i], TEXT) ? 0 : columns[i].seen;
        const bool file_uses_comma = semicolons && (in_file & (COMMA_ONLY | POINT_ONLY)) == COMMA_ONLY;
        for (uint32_t i = 0; i < count; i++) {
                const csv_notation *c = &columns[i];
                const load_rows_notation notation = notation_of(c, file_uses_comma);
                if (notation != LOAD_ROWS_PLAIN)
                        rows_writer_set_notation(rows, i, notation, is_numeric(c, notation, semicolons), c->example);
        }
}
