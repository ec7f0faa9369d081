#include "server/request_line.h"

#include <string.h>

static bool is_ascii(const char *data, size_t size) {
        uint64_t all = 0;
        for (; size >= sizeof all; data += sizeof all, size -= sizeof all) {
                uint64_t word;
                memcpy(&word, data, sizeof word);
                all |= word;
        }
        for (; size > 0; data++, size--)
                all |= (uint8_t) *data;
        return (all & UINT64_C(0x8080808080808080)) == 0;
}

const char *request_line_shown(rq_buf *copy, const char *data, size_t *size) {
        size_t begin = 0;
        while (begin < *size && (data[begin] == '\r' || data[begin] == '\n')) /* a client may send some before */
                begin++;
        const char *end = memchr(data + begin, '\r', *size - begin);
        const size_t line = end != NULL ? (size_t) (end - data) : *size;
        if (is_ascii(data, line))
                return data;
        copy->size = 0;
        if (rq_buf_append(copy, data, line) < 0)
                return NULL;
        for (size_t i = 0; i < line; i++)
                if ((copy->data[i] & 0x80) != 0)
                        copy->data[i] = '~';
        *size = line;
        return (const char *) copy->data;
}
