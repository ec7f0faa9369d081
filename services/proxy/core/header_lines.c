#include "core/header_lines.h"

bool header_next(rq_bytes *lines, header_line *ret_line) {
        const uint8_t *end = lines->size > 0 ? memchr(lines->data, '\n', lines->size) : NULL;
        if (end == NULL || end == lines->data)
                return false;
        const size_t size = (size_t) (end - lines->data) + 1;
        rq_bytes rest = rq_bytes_of(lines->data, size - 2);
        ret_line->text = rq_bytes_of(lines->data, size);
        ret_line->name = field_take(&rest, ':');
        ret_line->value = field_trim(rest);
        *lines = rq_bytes_of(end + 1, lines->size - size);
        return true;
}

rq_bytes header_value(rq_bytes lines, const char *name) {
        rq_bytes value = {0};
        for (header_line line; header_next(&lines, &line);)
                if (header_is(&line, name))
                        value = line.value;
        return value;
}

void header_remove(rq_buf *lines, const char *name) {
        rq_bytes rest = rq_buf_bytes(lines);
        lines->size = 0;
        for (header_line line; header_next(&rest, &line);) {
                if (header_is(&line, name))
                        continue;
                memmove(lines->data + lines->size, line.text.data, line.text.size);
                lines->size += line.text.size;
        }
}

/* Fields that Connection names are still forwarded: otherwise a request could hide its Origin from the node. */
bool header_is_hop_by_hop(const header_line *line) {
        return header_is(line, "connection") || header_is(line, "keep-alive") || header_is(line, "proxy-connection") ||
               header_is(line, "proxy-authorization") || header_is(line, "te") || header_is(line, "trailer") ||
               header_is(line, "transfer-encoding") || header_is(line, "content-length") || header_is(line, "upgrade");
}
