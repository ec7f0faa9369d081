#include "server/namespace.h"

#include <ctype.h>

#include "base/base64.h"
#include "server/fields.h"

enum { NAME_BYTES_MAX = 96 }; /* longer than any valid name */

static rq_bytes skip(rq_bytes text, size_t count) { return rq_bytes_of(text.data + count, text.size - count); }

rq_err namespace_add(rq_buf *list, rq_bytes name, bool lowercases) {
        uint8_t item[1 + NAME_BYTES_MAX] = { ',' };
        size_t size = 1;
        for (size_t i = 0; i < name.size && size < sizeof item; i++) {
                const uint8_t c = name.data[i];
                item[size++] = c <= ' ' || c > '~' ? '?' : lowercases ? (uint8_t) tolower(c) : c;
        }
        if (rq_bytes_equal(field_trim(rq_buf_bytes(list)), rq_bytes_of(item, size)))
                return RQ_OK;
        return rq_buf_append(list, item, size);
}

rq_err namespace_add_encoded(rq_buf *list, rq_bytes encoded) {
        rq_bytes rest = skip(encoded, 1);
        rq_err r;
        do {
                uint8_t name[NAME_BYTES_MAX];
                size_t size = 0;
                const bool is_decoded = base64_decode(field_trim(field_take(&rest, ',')), name, sizeof name, &size);
                r = namespace_add(list, rq_bytes_of(name, is_decoded ? size : 0), false);
        } while (r >= 0 && rest.size > 0);
        return r;
}

bool namespace_domain_is_valid(const char *domain) {
        for (const char *c = domain; *c != '\0'; c++)
                if (*c == '.' ? c == domain || c[1] == '.' : !isalnum((unsigned char) *c) && *c != '-' && *c != '_')
                        return false;
        return namespace_host_name(rq_bytes_text(domain)).size == strlen(domain);
}

rq_bytes namespace_host_name(rq_bytes host) {
        rq_bytes first = field_trim(field_take(&host, ',')), name = field_take(&first, ':');
        if (name.size > 0 && name.data[name.size - 1] == '.')
                name.size--;
        for (size_t i = 0; i < name.size && name.data[0] != '['; i++)
                if (name.data[i] != '.' && !isdigit(name.data[i]))
                        return name;
        return (rq_bytes) {0};
}

rq_bytes namespace_of_host(rq_bytes host, const char *domain) {
        const rq_bytes name = namespace_host_name(host), suffix = rq_bytes_text(domain);
        if (suffix.size == 0 || name.size <= suffix.size)
                return (rq_bytes) {0};
        const size_t dot = name.size - suffix.size - 1;
        const bool matches = name.data[dot] == '.' && field_equals_ignoring_case(skip(name, dot + 1), suffix);
        return rq_bytes_of(name.data, matches ? dot : 0);
}

bool namespace_is_socket_path(rq_bytes path) {
        static const char *const known[] = { "", "v1", "v2", "v3", "v3/socket" };
        path = field_trim_any(path, "/");
        for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
                if (rq_bytes_equal(path, rq_bytes_text(known[i])))
                        return true;
        return false;
}
