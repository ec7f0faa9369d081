#include "show/text.h"

#include <wchar.h>

#include "base/cleanup.h"
#include "base/utf8.h"

/* Controls, and what turns the direction of a line or ends it: text could pass for other text by them. */
static bool steers(uint32_t c) {
        return c < 0x20 || (c >= 0x7F && c < 0xA0) || (c >= 0x202A && c <= 0x202E) || (c >= 0x2066 && c <= 0x2069) ||
               c == 0x200E || c == 0x200F || c == 0x061C || c == 0x2028 || c == 0x2029 || c == 0xFEFF ||
               (c >= 0xE0000 && c <= 0xE007F);
}

size_t text_character(rq_bytes text, uint32_t *ret_character, bool *ret_harmless) {
        const size_t size = utf8_sequence(text.data, text.size);
        uint32_t c = text.data[0];
        if (size > 1)
                c &= 0x7Fu >> size;
        for (size_t i = 1; i < size; i++)
                c = c << 6 | (text.data[i] & 0x3F);
        *ret_character = c;
        *ret_harmless = size > 0 && !steers(c);
        return size > 0 ? size : 1;
}

static int describe(char out[static 16], uint32_t c) {
        switch (c) {
        case '\n':
                return snprintf(out, 16, "\\n");
        case '\r':
                return snprintf(out, 16, "\\r");
        case '\t':
                return snprintf(out, 16, "\\t");
        default:
                return snprintf(out, 16, c < 0x100 ? "\\x%02x" : "\\u{%x}", c);
        }
}

/* How many bytes at the start are printable ASCII. */
static size_t plain_size(rq_bytes text) {
        size_t size = 0;
        while (size < text.size && text.data[size] >= ' ' && text.data[size] < 0x7F)
                size++;
        return size;
}

size_t text_append_shown(rq_buf *to, rq_bytes text) {
        size_t width = 0;
        if (rq_buf_reserve(to, text.size) < 0)
                return SIZE_MAX;
        while (text.size > 0) {
                uint32_t c;
                bool harmless;
                char name[16];
                const size_t plain = plain_size(text);
                if (plain > 0) {
                        if (rq_buf_append(to, text.data, plain) < 0)
                                return SIZE_MAX;
                        width += plain;
                        text = rq_bytes_of(text.data + plain, text.size - plain);
                        continue;
                }
                const size_t size = text_character(text, &c, &harmless);
                if (harmless) {
                        const int columns = wcwidth((wchar_t) c);
                        width += columns < 0 ? 1 : (size_t) columns; /* newer than the system's table */
                        if (rq_buf_append(to, text.data, size) < 0)
                                return SIZE_MAX;
                } else {
                        const int length = describe(name, c);
                        width += (size_t) length;
                        if (rq_buf_append(to, name, (size_t) length) < 0)
                                return SIZE_MAX;
                }
                text = rq_bytes_of(text.data + size, text.size - size);
        }
        return width;
}

void text_put_shown(FILE *to, rq_bytes text, bool whole_lines) {
        while (text.size > 0) {
                uint32_t c;
                bool harmless;
                char name[16];
                const size_t plain = plain_size(text);
                if (plain > 0) {
                        (void) fwrite(text.data, 1, plain, to);
                        text = rq_bytes_of(text.data + plain, text.size - plain);
                        continue;
                }
                const size_t size = text_character(text, &c, &harmless);
                if (harmless || (whole_lines && (c == '\n' || c == '\t')))
                        (void) fwrite(text.data, 1, size, to);
                else
                        (void) fwrite(name, 1, (size_t) describe(name, c), to);
                text = rq_bytes_of(text.data + size, text.size - size);
        }
}

void text_put_entry(FILE *out, const char *name, const char *help) {
        enum { NAME_COLUMNS = 26, COLUMNS = 79 };
        (void) fprintf(out, "%-*s", NAME_COLUMNS, name);
        size_t column = strlen(name) < NAME_COLUMNS ? NAME_COLUMNS : COLUMNS;
        for (size_t size; *help != '\0'; help += size) {
                size = strcspn(help, " ");
                if (column + size + 1 > COLUMNS) {
                        (void) fprintf(out, "\n%*s", NAME_COLUMNS, "");
                        column = NAME_COLUMNS;
                }
                (void) fprintf(out, " %.*s", (int) size, help);
                column += size + 1;
                size += help[size] == ' ';
        }
        (void) fputc('\n', out);
}
