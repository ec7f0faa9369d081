#include "load/number_census.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/csv_number.h"
#include "base/csv_text.h"
#include "base/utf8.h"

enum { NAME_BYTES = 32, SHOWN_NAME_BYTES = 24, EXAMPLE_BYTES = 21, MARKER_BYTES_MAX = 16 };
enum { NAMES_BYTES = 200, ADVICE_BYTES = 320 };

typedef enum value_kind {
        SEEN_NUMBER,  /* stored as a number, if the column allows */
        SEEN_PLAIN,   /* a text that SQLite reads as a number */
        SEEN_POINT,   /* 1,234.5 and 1 500 */
        SEEN_COMMA,   /* 12,5 */
        SEEN_EITHER,  /* 1,500 */
        SEEN_MISSING, /* n/a */
        SEEN_WORD,
        SEEN_CODE,    /* 007 and +4930, which are meant as text */
        SEEN_NULL,
        SEEN_KINDS,
} value_kind;

typedef struct example {
        uint64_t line; /* 0: there is none */
        uint64_t record;
        char text[EXAMPLE_BYTES];
} example;

typedef struct column {
        uint64_t counts[SEEN_KINDS];
        example plain, stray; /* the first SEEN_PLAIN; the first of SEEN_POINT to SEEN_WORD */
} column;

struct number_census {
        const rows_table *table;
        uint64_t line, record; /* of the last row */
        bool shares_lines;     /* a line has several records, as a JSON array may */
        column columns[];
};

number_census *number_census_new(const rows_table *table) {
        number_census *census = calloc(1, sizeof *census + table->count * sizeof(column));
        if (census != NULL)
                census->table = table;
        return census;
}

static bool is_digit(uint8_t c) { return c >= '0' && c <= '9'; }

/* Digits with at most one point, after an optional sign. */
static bool is_simple_number(rq_bytes text) {
        size_t digits = 0, points = 0, at = text.data[0] == '-' || text.data[0] == '+';
        for (; at < text.size && (is_digit(text.data[at]) || text.data[at] == '.'); at++)
                *(text.data[at] == '.' ? &points : &digits) += 1;
        return at == text.size && digits > 0 && points <= 1;
}

/* Whether numeric affinity converts the text, which is trimmed and not empty. */
static bool is_sqlite_number(rq_bytes text) {
        size_t e = 0;
        while (e < text.size && (text.data[e] | 0x20) != 'e')
                e++;
        if (e == text.size)
                return is_simple_number(text);
        const rq_bytes exponent = rq_bytes_of(text.data + e + 1, text.size - e - 1);
        return e > 0 && exponent.size > 0 && is_simple_number(rq_bytes_of(text.data, e)) &&
               is_simple_number(exponent) && memchr(exponent.data, '.', exponent.size) == NULL;
}

static bool is_space(uint8_t c) { return c == ' ' || (c >= '\t' && c <= '\r'); }

static value_kind kind_of_text(rq_bytes text, const column_needs *needs) {
        char by_point[CSV_NUMBER_BYTES], by_comma[CSV_NUMBER_BYTES];
        if (needs->decimal != '\0' && csv_number_read_padded(text, needs->decimal, by_point))
                return SEEN_NUMBER;
        while (text.size > 0 && is_space(text.data[0]))
                text = rq_bytes_of(text.data + 1, text.size - 1);
        while (text.size > 0 && is_space(text.data[text.size - 1]))
                text.size--;
        if (text.size == 0)
                return SEEN_MISSING;
        if (needs->numbers && is_sqlite_number(text))
                return SEEN_PLAIN;
        const uint8_t first = text.data[0];
        if (is_simple_number(text)) {
                const bool is_code = first == '+' || (first == '0' && text.size > 1 && is_digit(text.data[1]));
                return is_code ? SEEN_CODE : SEEN_PLAIN;
        }
        const bool may_be_number = is_digit(first) || first == '-';
        const bool fits_point = may_be_number && csv_number_read(text, '.', by_point),
                   fits_comma = may_be_number && csv_number_read(text, ',', by_comma);
        if (fits_point && rq_bytes_equal(text, rq_bytes_text(by_point))) /* it has an exponent */
                return SEEN_PLAIN;
        if (fits_point)
                return fits_comma && strcmp(by_point, by_comma) != 0 ? SEEN_EITHER : SEEN_POINT;
        if (fits_comma)
                return SEEN_COMMA;
        return text.size <= MARKER_BYTES_MAX && csv_text_is_nothing(text) ? SEEN_MISSING : SEEN_WORD;
}

static value_kind kind_of(const rows_table *t, const rows_value *v, const column_needs *needs) {
        switch (v->tag) {
        case LOAD_ROWS_TEXT:
                return rows_table_reads_boolean(t, needs, v->text) ? SEEN_NUMBER : kind_of_text(v->text, needs);
        case LOAD_ROWS_NUMBER:
                return kind_of_text(v->number, needs) == SEEN_CODE ? SEEN_CODE : SEEN_NUMBER;
        case LOAD_ROWS_INTEGER: return SEEN_NUMBER;
        case LOAD_ROWS_REAL:    return isnan(v->real) ? SEEN_NULL : SEEN_NUMBER;
        case LOAD_ROWS_BLOB:    return SEEN_CODE;
        case LOAD_ROWS_NULL:
        case LOAD_ROWS_EMPTY:
        case LOAD_ROWS_NO_TEXT: break;
        }
        return SEEN_NULL;
}

/* How many bytes of the text fit, in whole characters. */
static int size_within(rq_bytes text, size_t limit) {
        return (int) (text.size <= limit ? text.size : utf8_valid_prefix(rq_bytes_of(text.data, limit)));
}

static void remember(const number_census *census, example *e, rq_bytes text) {
        if (e->line != 0)
                return;
        const bool fits = text.size < sizeof e->text;
        e->line = census->line;
        e->record = census->record;
        (void) snprintf(e->text, sizeof e->text, "%.*s%s",
                        fits ? (int) text.size : size_within(text, sizeof e->text - sizeof "..."),
                        text.size > 0 ? (const char *) text.data : "", fits ? "" : "...");
}

static bool is_counted(const rows_table *t, const column_needs *needs) {
        return !needs->is_computed && (t->is_new ? !needs->numbers : needs->expects_numbers || needs->truths);
}

static bool is_stray(value_kind kind) { return kind >= SEEN_POINT && kind <= SEEN_WORD; }

void number_census_add(number_census *census, rows_cursor row, uint64_t line, uint64_t record) {
        const rows_table *t = census->table;
        census->shares_lines |= line == census->line;
        census->line = line;
        census->record = record;
        for (uint32_t i = 0; i < t->count; i++) {
                const column_needs *needs = &t->needs[i];
                const rows_value v = rows_take_value(&row);
                if (!is_counted(t, needs))
                        continue;
                column *c = &census->columns[i];
                const value_kind kind = kind_of(t, &v, needs);
                c->counts[kind]++;
                if (kind == SEEN_PLAIN || is_stray(kind))
                        remember(census, kind == SEEN_PLAIN ? &c->plain : &c->stray, v.text);
        }
}

/* The value that has kept numbers as text. NULL: there is none, or a new column is not mostly numeric. */
static const example *cause_of(const rows_table *t, const column *c) {
        if (!t->is_new)
                return c->stray.line != 0 ? &c->stray : NULL;
        const uint64_t *n = c->counts;
        const uint64_t numbers = n[SEEN_NUMBER] + n[SEEN_PLAIN] + n[SEEN_POINT] + n[SEEN_COMMA] + n[SEEN_EITHER];
        if (n[SEEN_CODE] > 0 || numbers <= n[SEEN_WORD])
                return NULL;
        if (c->stray.line != 0)
                return &c->stray;
        const bool mixes_json_types = !t->is_untyped && n[SEEN_NUMBER] > 0 && n[SEEN_PLAIN] > 0;
        return mixes_json_types ? &c->plain : NULL;
}

/* As numbers= takes it: by its position, unless the name is safe in a URL. */
static void name_column(const rows_table *t, uint32_t i, char ret_name[static NAME_BYTES]) {
        static const char safe[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.";
        const char *name = t->names[i];
        const size_t size = strspn(name, safe);
        if (size > 0 && size < NAME_BYTES && name[size] == '\0')
                memcpy(ret_name, name, size + 1);
        else
                (void) snprintf(ret_name, NAME_BYTES, "@%u", i + 1);
}

static const char *finding_of(const rows_table *t, uint32_t i) {
        return t->is_new            ? "would become TEXT because of"
               : t->needs[i].truths ? "is boolean, but got the text"
                                    : "is numeric, but got the text";
}

bool number_census_finds_text(const rows_table *t, rows_cursor row, char ret_why[static NUMBER_CENSUS_WHY_BYTES]) {
        for (uint32_t i = 0; i < t->count && !t->is_new; i++) {
                const rows_value v = rows_take_value(&row);
                if (!is_counted(t, &t->needs[i]) || !is_stray(kind_of(t, &v, &t->needs[i])))
                        continue;
                (void) snprintf(ret_why, NUMBER_CENSUS_WHY_BYTES, "column %.*s %s '%.*s'",
                                size_within(rq_bytes_text(t->names[i]), SHOWN_NAME_BYTES), t->names[i],
                                finding_of(t, i), size_within(v.text, EXAMPLE_BYTES),
                                v.text.size > 0 ? (const char *) v.text.data : "");
                return true;
        }
        return false;
}

/* How to read all such columns as numbers. Appends nothing if only boolean ones have text. */
static void advise_numbers(const number_census *census, char advice[static ADVICE_BYTES]) {
        const rows_table *t = census->table;
        char names[NAMES_BYTES] = "", name[NAME_BYTES];
        uint64_t words = 0, commas = 0, eithers = 0;
        for (uint32_t i = 0; i < t->count; i++) {
                const column *c = &census->columns[i];
                const size_t size = strlen(names);
                if (cause_of(t, c) == NULL || t->needs[i].truths || size + sizeof name >= sizeof names)
                        continue;
                name_column(t, i, name);
                (void) snprintf(names + size, sizeof names - size, "%s%s", size > 0 ? "," : "", name);
                words += c->counts[SEEN_WORD];
                commas += c->counts[SEEN_COMMA];
                eithers += c->counts[SEEN_EITHER];
        }
        if (names[0] != '\0')
                (void) snprintf(advice, ADVICE_BYTES, " To read numbers, %spass numbers=%s%s.",
                                words > 0 ? "remove words and symbols, and " : "", names,
                                commas > 0    ? " and decimal=comma"
                                : eithers > 0 ? " (and decimal=comma, if 1,500 is 1.5)"
                                              : "");
}

void number_census_judge(const number_census *census) {
        const rows_table *t = census->table;
        char advice[ADVICE_BYTES] = "";
        uint32_t i = 0;
        while (i < t->count && cause_of(t, &census->columns[i]) == NULL)
                i++;
        if (i == t->count)
                return;
        const example *cause = cause_of(t, &census->columns[i]);
        advise_numbers(census, advice);
        load_refuse(t->problem, "%s %llu: column %.*s %s '%s'.%s%s To keep the text, pass ask=no",
                    census->shares_lines ? "record" : "line",
                    (unsigned long long) (census->shares_lines ? cause->record : cause->line),
                    size_within(rq_bytes_text(t->names[i]), SHOWN_NAME_BYTES), t->names[i], finding_of(t, i),
                    cause->text, t->needs[i].truths ? " Change such values to 1 or 0." : "", advice);
}
