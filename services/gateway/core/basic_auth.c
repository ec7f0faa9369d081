#include "core/basic_auth.h"

#include <strings.h>

#include "base/base64.h"
#include "server/fields.h"

static const char *const schemes[] = { [SCHEME_BASIC] = "Basic", [SCHEME_BEARER] = "Bearer" };

auth_scheme basic_auth_scheme(rq_bytes header) {
        for (auth_scheme scheme = 0; scheme < SCHEME_OTHER; scheme++) {
                const size_t size = strlen(schemes[scheme]);
                if (header.size >= size && strncasecmp((const char *) header.data, schemes[scheme], size) == 0 &&
                    (header.size == size || header.data[size] == ' '))
                        return scheme;
        }
        return SCHEME_OTHER;
}

static rq_bytes value_after(rq_bytes header, auth_scheme scheme) {
        const size_t size = strlen(schemes[scheme]);
        return field_trim_any(rq_bytes_of(header.data + size, header.size - size), CREDENTIALS_PADDING);
}

rq_bytes basic_auth_bearer_token(rq_bytes header) {
        return basic_auth_scheme(header) == SCHEME_BEARER ? value_after(header, SCHEME_BEARER) : (rq_bytes) {0};
}

bool basic_auth_parse(rq_bytes header, basic_auth *ret_auth) {
        const auth_scheme scheme = basic_auth_scheme(header);
        return scheme != SCHEME_OTHER && basic_auth_decode(value_after(header, scheme), ret_auth);
}

bool basic_auth_decode(rq_bytes value, basic_auth *ret_auth) {
        size_t size;
        if (!base64_decode(value, ret_auth->text, sizeof ret_auth->text, &size))
                return false;
        const uint8_t *colon = memchr(ret_auth->text, ':', size);
        if (colon == NULL)
                return false;
        ret_auth->user = rq_bytes_of(ret_auth->text, (size_t) (colon - ret_auth->text));
        ret_auth->password = rq_bytes_of(colon + 1, size - ret_auth->user.size - 1);
        return true;
}
