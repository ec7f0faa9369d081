#include "load/load_warnings.h"

#include <stdarg.h>
#include <stdio.h>

void load_warn(load_warnings *w, const char *format, ...) {
        if (w->count == LOAD_WARNINGS_MAX)
                return;
        char *text = w->texts[w->count++], *to = text;
        va_list args;
        va_start(args, format);
        (void) vsnprintf(text, LOAD_WARNING_BYTES, format, args);
        va_end(args);
        for (const char *from = text; *from != '\0'; from++) {
                const uint8_t c = (uint8_t) *from;
                if ((c & 0xc0) != 0x80) /* one '?' for each character of UTF-8 */
                        *to++ = (char) (c < ' ' || c > '~' || c == '"' || c == '\\' ? '?' : c);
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
