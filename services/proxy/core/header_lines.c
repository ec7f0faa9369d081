#include "core/header_lines.h"

#include <strings.h>

#include "server/fields.h"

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

bool header_is(const header_line *line, const char *name) {
        return line->name.size > 0 && (line->name.data[0] | 0x20) == name[0] && line->name.size == strlen(name) &&
               strncasecmp((const char *) line->name.data, name, line->name.size) == 0;
}

bool header_is_any(const header_line *line, const char *const *names) {
        while (*names != NULL && !header_is(line, *names))
                names++;
        return *names != NULL;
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
        static const char *const names[] = { "connection", "keep-alive", "proxy-connection", "proxy-authorization",
                                             "te", "trailer", "transfer-encoding", "content-length", "upgrade", NULL };
        return header_is_any(line, names);
}
