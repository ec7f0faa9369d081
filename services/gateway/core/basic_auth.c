#include "core/basic_auth.h"

#include <strings.h>

#include "base/base64.h"

/* The size of the scheme, with the blank behind it. 0: it is another scheme. */
static size_t scheme_size(rq_bytes header) {
        static const char *const schemes[] = { "Basic ", "Bearer " };
        for (size_t i = 0; i < sizeof schemes / sizeof schemes[0]; i++)
                if (header.size >= strlen(schemes[i]) &&
                    strncasecmp((const char *) header.data, schemes[i], strlen(schemes[i])) == 0)
                        return strlen(schemes[i]);
        return 0;
}

static rq_bytes value_after(rq_bytes header, size_t size) {
        header = rq_bytes_of(header.data + size, header.size - size);
        while (header.size > 0 && header.data[0] == ' ')
                header = rq_bytes_of(header.data + 1, header.size - 1);
        while (header.size > 0 && header.data[header.size - 1] == ' ')
                header.size--;
        return header;
}

rq_bytes basic_auth_bearer_token(rq_bytes header) {
        const size_t size = scheme_size(header);
        return size == strlen("Bearer ") ? value_after(header, size) : (rq_bytes) {0};
}

bool basic_auth_parse(rq_bytes header, basic_auth *ret_auth) {
        size_t size = scheme_size(header);
        if (size == 0)
                return false;
        header = value_after(header, size);
        if (!base64_decode(header, ret_auth->text, sizeof ret_auth->text, &size))
                return false;
        const uint8_t *colon = memchr(ret_auth->text, ':', size);
        if (colon == NULL)
                return false;
        ret_auth->user = rq_bytes_of(ret_auth->text, (size_t) (colon - ret_auth->text));
        ret_auth->password = rq_bytes_of(colon + 1, size - ret_auth->user.size - 1);
        return true;
}
