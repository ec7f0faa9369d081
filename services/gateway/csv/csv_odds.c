#include "csv/csv_odds.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "csv/csv_kind.h"
#include "csv/csv_words.h"

enum {
        ROWS_MAX     = 200,
        COLUMNS_MAX  = 64, /* more tell no more */
        COLUMN_BITS  = 7,  /* that one column counts at most, but for usual names */
        LIST_BITS    = 9,  /* the same in a list, or in lists as lines: the first word may be "city" by chance */
        SORTED_MIN   = 8,  /* rows that show an order */
        YEAR_MIN = 1800, YEAR_MAX = 2199,
};

/* The traits of a value that can be compared. */
typedef struct look {
        uint32_t text, shape; /* hashes; equal values have equal ones */
} look;

typedef struct column {
        csv_field first;
        csv_kind kind;           /* of it */
        look look;               /* of it */
        look below[ROWS_MAX];
        uint32_t count;          /* values below, but for empty places */
        csv_field before;        /* the last one */
        uint32_t falls;          /* values that are smaller than the one above them */
        bool begins_with_fall;   /* the first value below is smaller than the first line's */
        bool has_words;          /* below, too */
} column;

static uint32_t hash_more(uint32_t hash, uint8_t c) { return (hash ^ c) * 16777619u; }

static bool is_year(rq_bytes text) {
        int year = 0;
        if (text.size != 4)
                return false;
        for (size_t i = 0; i < text.size; i++)
                year = text.data[i] >= '0' && text.data[i] <= '9' ? year * 10 + text.data[i] - '0' : 0;
        return year >= YEAR_MIN && year <= YEAR_MAX;
}

/* New York and Los Angeles have the same shape, and so have 3.25 and 12.5. */
static look look_of(const csv_field *f) {
        static const uint32_t basis = 2166136261u; /* FNV */
        const rq_bytes text = csv_trimmed(rq_bytes_of(f->at, f->size));
        look l = { .text = basis, .shape = basis };
        uint8_t before = 0;
        for (size_t i = 0; i < text.size; i++) {
                const uint8_t c = text.data[i], kind = c >= '0' && c <= '9'                ? '0'
                                                       : c >= 'A' && c <= 'Z'              ? 'A'
                                                       : (c >= 'a' && c <= 'z') || c > 127 ? 'a'
                                                                                           : c;
                l.text = hash_more(l.text, c);
                if (kind != before)
                        l.shape = hash_more(l.shape, kind);
                before = kind;
        }
        if (is_year(text))
                l.shape = 0;
        return l;
}

static int compare_texts(const csv_field *a, const csv_field *b) {
        const size_t size = a->size < b->size ? a->size : b->size;
        const int order = strncasecmp((const char *) a->at, (const char *) b->at, size);
        return order != 0 ? order : (a->size > b->size) - (a->size < b->size);
}

static void add_value(column *c, const csv_field *f) {
        if (csv_kind_of(f) == CSV_IS_NOTHING)
                return;
        const bool falls = compare_texts(f, c->count > 0 ? &c->before : &c->first) < 0;
        if (c->count == 0)
                c->begins_with_fall = falls;
        else
                c->falls += falls;
        c->before = *f;
        c->has_words |= csv_words_fit(rq_bytes_of(f->at, f->size)) != CSV_WORDS_NONE;
        c->below[c->count++] = look_of(f);
}

static int log2_of(uint32_t count, uint32_t part) {
        int bits = 0;
        for (part = part > 0 ? part : 1; part * 2 <= count; part *= 2)
                bits++;
        return bits;
}

static int compare_hashes(const void *a, const void *b) {
        const uint32_t x = *(const uint32_t *) a, y = *(const uint32_t *) b;
        return (x > y) - (x < y);
}

/* How surprising the first line's hash would be in one more row, in bits. As many values are new as have come once so
 * far (Good and Turing). */
static int surprise(uint32_t first, uint32_t *hashes, uint32_t count, uint32_t *ret_same) {
        uint32_t once = 0, same = 0;
        qsort(hashes, count, sizeof *hashes, compare_hashes);
        for (uint32_t i = 0, end; i < count; i = end) {
                for (end = i + 1; end < count && hashes[end] == hashes[i];)
                        end++;
                once += end == i + 1;
                same += hashes[i] == first ? end - i : 0;
        }
        *ret_same = same;
        return log2_of(count + 1, same > 0 ? same : once + 1);
}

static bool has_digits_or_signs(rq_bytes text) {
        for (size_t i = 0; i < text.size; i++) {
                const uint8_t c = text.data[i], letter = (uint8_t) (c | 0x20);
                if (c < 128 && c != ' ' && c != '_' && (letter < 'a' || letter > 'z'))
                        return true;
        }
        return false;
}

/* Evidence that a column has given. The same in later columns is a repetition, not more evidence. */
typedef struct said { bool number, repeat; } said;

/* Whether the text, and its shape, would be a surprise among those below. Equal values that follow each other count as
 * one, since rows are often grouped. */
static int weigh_text(const column *c, rq_bytes first, bool has_repeats, bool *ret_repeats) {
        uint32_t texts[ROWS_MAX], shapes[ROWS_MAX], count = 0, same_texts, same_shapes;
        for (uint32_t i = 0; i < c->count; i++)
                if (i == 0 || c->below[i].text != c->below[i - 1].text) {
                        texts[count] = c->below[i].text;
                        shapes[count++] = c->below[i].shape;
                }
        const int text = surprise(c->look.text, texts, count, &same_texts),
                  shape = surprise(c->look.shape, shapes, count, &same_shapes);
        *ret_repeats = same_texts > 0;
        if (same_texts > 0) /* below one of 128 names it stands again */
                return text - (has_repeats ? 4 : 7);
        if (same_shapes > 0) /* one of 16 names has digits and signs as the values below, such as AB-12 */
                return text + shape - (has_digits_or_signs(first) ? 4 : 0);
        return text > shape ? text : shape;
}

/* Weighs the evidence of the first line's value in this column. */
static int weigh(const column *c, said *before) {
        const rq_bytes first = csv_trimmed(rq_bytes_of(c->first.at, c->first.size));
        bool repeats;
        int bits = weigh_text(c, first, before->repeat, &repeats);
        before->repeat |= repeats;
        if (c->kind != CSV_IS_TEXT) { /* few names are numbers, and most of these years */
                bits -= before->number || is_year(first) ? 1 : 5;
                bits = bits > 0 && !is_year(first) ? 0 : bits;
                before->number = true;
        }
        if (c->count >= SORTED_MIN && c->falls * 8 < c->count)
                bits += c->begins_with_fall ? log2_of(c->count, c->falls + 1) : -2;
        bits = bits > COLUMN_BITS ? COLUMN_BITS : bits < -COLUMN_BITS ? -COLUMN_BITS : bits;
        const csv_words words = repeats || c->has_words ? CSV_WORDS_NONE : csv_words_fit(first);
        return bits + (words == CSV_WORDS_ALL ? 7 : words == CSV_WORDS_LAST ? 5 : 0);
}

static size_t next_line(rq_bytes *rest, bool last, const csv_syntax *syntax, csv_line *line) {
        const size_t size = rest->size > 0 ? csv_line_split(line, syntax, *rest, last) : 0;
        *rest = rq_bytes_of(rest->data + size, rest->size - size);
        return size;
}

rq_err csv_odds_of_names(rq_bytes text, bool last, const csv_syntax *syntax, csv_line *line, csv_bits *ret_bits) {
        *ret_bits = 0;
        if (next_line(&text, last, syntax, line) == 0)
                return RQ_OK;
        const uint32_t count = line->count < COLUMNS_MAX ? line->count : COLUMNS_MAX;
        RQ_CLEANUP(rq_freep) column *columns = calloc(count, sizeof *columns);
        if (columns == NULL)
                return RQ_ENOMEM;
        for (uint32_t i = 0; i < count; i++) {
                columns[i].first = line->fields[i];
                columns[i].kind = csv_kind_of(&line->fields[i]);
                columns[i].look = look_of(&line->fields[i]);
        }
        const uint32_t values = line->count;
        uint32_t rows = 0, shorter = 0;
        for (; rows < ROWS_MAX && next_line(&text, last, syntax, line) > 0; rows++) {
                shorter += line->count < values;
                for (uint32_t i = 0; i < count && i < line->count; i++)
                        add_value(&columns[i], &line->fields[i]);
        }
        said before = {0};
        int bits = 0, cells = 0;
        for (uint32_t i = 0; i < count; i++)
                if (columns[i].kind != CSV_IS_NOTHING) {
                        bits += weigh(&columns[i], &before);
                        cells++;
                }
        if ((count == 1 || shorter * 2 > rows) && bits > LIST_BITS)
                bits = LIST_BITS;
        /* Of many columns, some say something by chance. */
        const int chance = cells / 2 - 1;
        *ret_bits = bits <= 0 || chance <= 0 ? bits : bits > chance ? bits - chance : 0;
        return RQ_OK;
}
