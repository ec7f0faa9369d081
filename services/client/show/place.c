#include "show/place.h"

#include "base/cleanup.h"
#include "show/text.h"

enum { BEFORE_BYTES = 50, SHOWN_BYTES = 76 };

static bool is_inside_character(rq_bytes text, size_t at) { return at < text.size && (text.data[at] & 0xC0) == 0x80; }

void place_put(FILE *out, rq_bytes sql, size_t offset) {
        RQ_CLEANUP(rq_buf_done) rq_buf before = {0}, behind = {0};
        if (offset > sql.size)
                return;
        const uint8_t *line_end = offset < sql.size ? memchr(sql.data + offset, '\n', sql.size - offset) : NULL,
                      *line_start = offset > 0 ? memrchr(sql.data, '\n', offset) : NULL;
        size_t start = line_start != NULL ? (size_t) (line_start - sql.data) + 1 : 0,
               end = line_end != NULL ? (size_t) (line_end - sql.data) : sql.size;
        if (offset > start + BEFORE_BYTES)
                start = offset - BEFORE_BYTES;
        if (end > start + SHOWN_BYTES)
                end = start + SHOWN_BYTES;
        while (is_inside_character(sql, start) && start < offset)
                start++;
        while (is_inside_character(sql, end) && end > offset)
                end--;
        while (end > offset && strchr(" \t\r", sql.data[end - 1]) != NULL)
                end--;
        while (start < offset && strchr(" \t", sql.data[start]) != NULL)
                start++;
        const size_t width = text_append_shown(&before, rq_bytes_of(sql.data + start, offset - start));
        if (width == SIZE_MAX ||
            text_append_shown(&behind, rq_bytes_of(sql.data + offset, end - offset)) == SIZE_MAX)
                return;
        (void) fprintf(out, "  %.*s%.*s\n  %*s^--- here\n", (int) before.size, (const char *) before.data,
                       (int) behind.size, (const char *) behind.data, (int) width, "");
}
