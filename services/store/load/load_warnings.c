#include "load/load_warnings.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/utf8.h"

/* c: a valid character. Line separators and bidirectional controls count as control characters. */
static bool is_printable(const uint8_t *c) {
        switch (c[0]) {
        case 0xC2: return c[1] >= 0xA0;
        case 0xE2: return !(c[1] == 0x80 && c[2] >= 0xA8 && c[2] <= 0xAE) &&
                          !(c[1] == 0x81 && c[2] >= 0xA6 && c[2] <= 0xA9);
        default:   return c[0] >= ' ' && c[0] != 0x7F && c[0] != '"' && c[0] != '\\';
        }
}

void load_warn(load_warnings *w, const char *format, ...) {
        if (w->count == LOAD_WARNINGS_MAX)
                return;
        char *text = w->texts[w->count++], *to = text;
        va_list args;
        va_start(args, format);
        (void) vsnprintf(text, LOAD_WARNING_BYTES, format, args);
        va_end(args);
        for (const uint8_t *from = (const uint8_t *) text, *end = from + strlen(text); from < end;) {
                const size_t size = utf8_sequence(from, (size_t) (end - from));
                if (size > 0 && is_printable(from))
                        to = (char *) memmove(to, from, size) + size;
                else
                        *to++ = '?';
                from += size > 0 ? size : 1;
        }
        *to = '\0';
}

rq_err load_warnings_append(const load_warnings *w, rq_buf *out) {
        rq_err r = RQ_OK;
        for (size_t i = 0; i < w->count && r >= 0; i++)
                r = rq_buf_printf(out, "%s%s%s", i == 0 ? LOAD_WARNING_BEGIN : LOAD_WARNING_NEXT, w->texts[i],
                                  i + 1 == w->count ? LOAD_WARNING_END : "");
        return r;
}
