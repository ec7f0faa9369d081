#include "server/origin.h"

#include <string.h>

#include "server/fields.h"

/* The text up to the first of these characters. */
static rq_bytes before_any(rq_bytes text, const char *ends) {
        size_t size = 0;
        while (size < text.size && strchr(ends, text.data[size]) == NULL)
                size++;
        return rq_bytes_of(text.data, size);
}

bool origin_skips_preflight(rq_bytes content_type) {
        /* The types of forms, of <a ping>, and those that the Fetch standard exempts from CORS. */
        static const char *const types[] = {
                "", "text/plain", "application/x-www-form-urlencoded", "multipart/form-data", "text/ping",
                "application/csp-report", "application/expect-ct-report+json", "application/xss-auditor-report",
                "application/ocsp-request",
        };
        const rq_bytes type = before_any(content_type, "; \t");
        for (size_t i = 0; i < sizeof types / sizeof types[0]; i++)
                if (field_equals_ignoring_case(type, rq_bytes_text(types[i])))
                        return true;
        return false;
}

typedef struct authority {
        rq_bytes name, port; /* port is empty if none is given */
} authority;

static authority split_authority(rq_bytes text) {
        size_t at = text.size;
        while (at > 0 && text.data[at - 1] >= '0' && text.data[at - 1] <= '9')
                at--;
        if (at == 0 || text.data[at - 1] != ':')
                return (authority) { .name = text };
        return (authority) { rq_bytes_of(text.data, at - 1), rq_bytes_of(text.data + at, text.size - at) };
}

/* The scheme is not compared, because a proxy may terminate TLS. A host without a port matches every port, because
 * proxies often drop the port (nginx's $host). */
static bool origin_names_host(rq_bytes origin, rq_bytes host) {
        const rq_bytes scheme = before_any(origin, ":");
        const size_t prefix_size = scheme.size + strlen("://");
        if (host.size == 0 || origin.size <= prefix_size) /* also "null", the origin of a file or a sandboxed frame */
                return false;
        authority page = split_authority(rq_bytes_of(origin.data + prefix_size, origin.size - prefix_size));
        const authority node = split_authority(host);
        if (page.port.size == 0) {
                const bool is_secure = rq_bytes_equal(scheme, rq_bytes_text("https")) ||
                                       rq_bytes_equal(scheme, rq_bytes_text("wss"));
                page.port = rq_bytes_text(is_secure ? "443" : "80");
        }
        return field_equals_ignoring_case(page.name, node.name) &&
               (node.port.size == 0 || rq_bytes_equal(page.port, node.port));
}

bool origin_is_foreign(const origin_fields *fields, const char *allowed) {
        if (strcmp(allowed, "*") == 0 || (allowed[0] != '\0' && rq_bytes_equal(fields->origin, rq_bytes_text(allowed))))
                return false;
        /* The browser's own verdict holds whatever a proxy has done to Host. But browsers give it only over HTTPS and
         * on localhost, and Chromium never gives it for a WebSocket. */
        if (fields->fetch_site.size > 0 && !rq_bytes_equal(fields->fetch_site, rq_bytes_text("same-site")))
                return rq_bytes_equal(fields->fetch_site, rq_bytes_text("cross-site"));
        /* A page cannot set X-Forwarded-Host without a preflight. Its first element is what the browser asked for. */
        return fields->origin.size > 0 && !origin_names_host(fields->origin, fields->host) &&
               !origin_names_host(fields->origin, before_any(fields->forwarded_host, ", \t"));
}
