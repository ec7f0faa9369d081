#include "session/savepoints.h"

enum { NAME_ENDS = 0 };

static uint8_t end_of_quoted(rq_bytes name) {
        const uint8_t first = name.size > 0 ? name.data[0] : 0;
        return first == '[' ? ']' : first == '"' || first == '\'' || first == '`' ? first : 0;
}

/* The next character that the name means, as a small letter. *at starts at 0. */
static uint8_t next_character(rq_bytes name, size_t *at) {
        const uint8_t quote = end_of_quoted(name);
        if (quote != 0 && *at == 0)
                ++*at;
        if (quote != 0 && *at < name.size && name.data[*at] == quote) {
                if (quote == ']' || *at + 1 == name.size || name.data[*at + 1] != quote)
                        return NAME_ENDS;
                ++*at; /* doubled: it means itself */
        }
        if (*at >= name.size)
                return NAME_ENDS;
        const uint8_t c = name.data[(*at)++];
        return c >= 'A' && c <= 'Z' ? (uint8_t) (c + ('a' - 'A')) : c;
}

static bool means(rq_bytes name, const uint8_t *stored) {
        size_t at = 0;
        uint8_t c;
        while ((c = next_character(name, &at)) != NAME_ENDS && c == *stored)
                stored++;
        return c == *stored;
}

/* The latest of this name; open->size: none is. */
static size_t find(const rq_buf *open, rq_bytes name) {
        for (size_t end = open->size; end > 0;) {
                size_t at = end - 1;
                while (at > 0 && open->data[at - 1] != NAME_ENDS)
                        at--;
                if (means(name, open->data + at))
                        return at;
                end = at;
        }
        return open->size;
}

rq_err savepoints_add(rq_buf *open, rq_bytes name) {
        const size_t before = open->size;
        size_t at = 0;
        uint8_t c;
        rq_err r;
        do {
                c = next_character(name, &at);
                r = rq_buf_append(open, &c, 1);
        } while (r >= 0 && c != NAME_ENDS);
        if (r < 0)
                open->size = before;
        return r;
}

bool savepoints_is_oldest(const rq_buf *open, rq_bytes name) {
        return open->size > 0 && means(name, open->data) && find(open, name) == 0;
}

bool savepoints_end(rq_buf *open, rq_bytes name, bool stays) {
        const size_t at = find(open, name);
        if (at == open->size)
                return false;
        open->size = stays ? at + strlen((const char *) open->data + at) + 1 : at;
        return true;
}
