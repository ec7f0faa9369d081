#include "core/change_event.h"

#include <stdio.h>

#include "server/fields.h"

size_t change_event_end(rq_bytes piece, bool after_newline) {
        if (piece.size == 0)
                return 0;
        if (after_newline && piece.data[0] == '\n')
                return 1;
        const uint8_t *end = memmem(piece.data, piece.size, "\n\n", 2);
        return end != NULL ? (size_t) (end - piece.data) + 2 : 0;
}

static bool take_name(rq_bytes *line, const char *name) {
        const size_t size = strlen(name);
        if (line->size < size || memcmp(line->data, name, size) != 0)
                return false;
        *line = rq_bytes_of(line->data + size, line->size - size);
        return true;
}

change_event change_event_parse(rq_bytes text) {
        change_event event = {0};
        while (text.size > 0) {
                rq_bytes line = field_take(&text, '\n');
                if (take_name(&line, "data: "))
                        event.data = rq_bytes_of(line.data, line.size + 1);
                else if (take_name(&line, "id: ") && line.size < CHANGE_ID_BYTES)
                        event.id = line;
                else if (take_name(&line, "event: error"))
                        event.is_error = true;
        }
        return event;
}

rq_bytes change_event_line(const change_event *event, char heartbeat[static CHANGE_HEARTBEAT_BYTES]) {
        /* NDJSON cannot express a position within an entry. */
        if (event->data.size > 0 || event->id.size == 0 || memchr(event->id.data, '.', event->id.size) != NULL)
                return event->data;
        const int size = snprintf(heartbeat, CHANGE_HEARTBEAT_BYTES, "{\"index\":%.*s,\"events\":[]}\n",
                                  (int) event->id.size, (const char *) event->id.data);
        return rq_bytes_of(heartbeat, (size_t) size);
}
