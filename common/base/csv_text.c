#include "base/csv_text.h"

#include <stdio.h>
#include <strings.h>

enum { SHOWN_COLUMNS = 3, SHOWN_BYTES = 16 };

static bool is_one_of(rq_bytes text, const char *const *words) {
        while (*words != NULL && !rq_bytes_equal(text, rq_bytes_text(*words)))
                words++;
        return *words != NULL;
}

bool csv_text_needs_quotes(rq_bytes text) {
        static const char *const nulls[] = { "NULL", "\\N", NULL };
        if (text.size == 0 || text.data[0] == ' ' || text.data[text.size - 1] == ' ' || is_one_of(text, nulls) ||
            (text.size > 2 && memcmp(text.data, "x'", 2) == 0))
                return true;
        for (size_t i = 0; i < text.size; i++)
                if (text.data[i] < ' ' || memchr(",;|\"", text.data[i], 4) != NULL)
                        return true;
        return false;
}

static bool is_signed_number(rq_bytes text) {
        for (size_t i = 1; i < text.size; i++)
                if ((text.data[i] < '0' || text.data[i] > '9') && text.data[i] != '.')
                        return false;
        return text.size > 1 && (text.data[0] == '-' || text.data[0] == '+');
}

bool csv_text_is_formula(rq_bytes text) {
        return text.size > 0 && memchr("=+-@\t\r", text.data[0], 6) != NULL && !is_signed_number(text);
}

bool csv_text_is_nothing(rq_bytes text) {
        static const char *const words[] = { "\\N", "NULL", "(null)", "nil", "None", "NA", "N/A", "n.a.", "NaN", "k.A.",
                                             "k. A.", "#N/A", "#NV", "offline", "unknown", "missing", "–", "—" };
        size_t signs = 0;
        for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
                if (text.size == strlen(words[i]) &&
                    strncasecmp((const char *) text.data, words[i], text.size) == 0)
                        return true;
        while (signs < text.size && memchr("-.*:?/", text.data[signs], 6) != NULL)
                signs++;
        /* the errors of spreadsheets: #REF!, #NAME? */
        return signs == text.size || (text.size > 2 && text.data[0] == '#' &&
                                      (text.data[text.size - 1] == '!' || text.data[text.size - 1] == '?'));
}

bool csv_name_needs_quotes(rq_bytes name) {
        const uint8_t first = name.size > 0 ? name.data[0] : ' ', letter = (uint8_t) (first | 0x20);
        const bool is_word = (letter >= 'a' && letter <= 'z') || first == '_' || first >= 0x80;
        return !is_word || csv_text_is_nothing(name) || csv_text_needs_quotes(name);
}

/* The beginning of a value, on one line. */
static void cut(rq_bytes text, char ret_text[static SHOWN_BYTES + 4]) {
        text = text.size > 0 ? text : rq_bytes_text("NULL");
        size_t size = text.size <= SHOWN_BYTES ? text.size : SHOWN_BYTES;
        while (size < text.size && size > 0 && (text.data[size] & 0xC0) == 0x80) /* don't cut a character */
                size--;
        for (size_t i = 0; i < size; i++)
                ret_text[i] = (char) (text.data[i] < ' ' ? ' ' : text.data[i]);
        (void) strcpy(ret_text + size, size < text.size ? "..." : "");
}

void csv_text_show_answers(const rq_bytes *line, const rq_bytes *row, uint32_t count,
                           char ret_text[static CSV_TEXT_ANSWERS_BYTES]) {
        char name[SHOWN_BYTES + 4], value[SHOWN_BYTES + 4];
        size_t size = (size_t) snprintf(ret_text, CSV_TEXT_ANSWERS_BYTES, ". header=yes loads ");
        const uint32_t shown = count < SHOWN_COLUMNS ? count : SHOWN_COLUMNS;
        for (uint32_t i = 0; i < shown; i++) {
                cut(line[i], name);
                if (line[i].size == 0)
                        (void) snprintf(name, sizeof name, "c%u", i + 1);
                cut(row[i], value);
                size += (size_t) snprintf(ret_text + size, CSV_TEXT_ANSWERS_BYTES - size, "%s%s: %s", i > 0 ? ", " : "",
                                          name, value);
        }
        size += (size_t) snprintf(ret_text + size, CSV_TEXT_ANSWERS_BYTES - size, " first, header=no loads ");
        for (uint32_t i = 0; i < shown; i++) {
                cut(line[i], name);
                size += (size_t) snprintf(ret_text + size, CSV_TEXT_ANSWERS_BYTES - size, "%sc%u: %s",
                                          i > 0 ? ", " : "", i + 1, name);
        }
}
