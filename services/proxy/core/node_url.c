#include "core/node_url.h"

#include <ctype.h>
#include <stdio.h>
#include <strings.h>

#include "core/query.h"
#include "server/fields.h"

static bool take_start(rq_bytes *text, const char *start) {
        const size_t size = strlen(start);
        if (text->size < size || strncasecmp((const char *) text->data, start, size) != 0)
                return false;
        *text = rq_bytes_of(text->data + size, text->size - size);
        return true;
}

static bool has(rq_bytes text, const char *part) {
        return text.size > 0 && memmem(text.data, text.size, part, strlen(part)) != NULL;
}

static const char *read_host(rq_bytes *text, char host[static RQ_HOST_BYTES_MAX]) {
        const bool is_v6 = take_start(text, "[");
        size_t size = 0;
        for (; size < text->size && text->data[size] != (is_v6 ? ']' : ':'); size++) {
                const int c = text->data[size];
                if (size + 1 == RQ_HOST_BYTES_MAX)
                        return "the host name is too long";
                if (c == '\0' || c > '~' || (!isalnum(c) && strchr(is_v6 ? ":.%-_" : ".-_", c) == NULL))
                        return "the host name has an invalid character";
                host[size] = (char) tolower(c);
        }
        host[size] = '\0';
        *text = rq_bytes_of(text->data + size, text->size - size);
        if (is_v6 && !take_start(text, "]"))
                return "the closing bracket is missing";
        if (strchr(host, '%') != NULL && strchr(host, ':') == NULL) /* only an IPv6 address has a zone */
                return "the host name has an invalid character";
        if (!is_v6 && text->size > 1 && has(rq_bytes_of(text->data + 1, text->size - 1), ":"))
                return "an IPv6 address needs brackets, as in [::1]:4001";
        return size == 0 ? "the host is missing" : NULL;
}

const char *node_url_parse(rq_bytes text, bool default_tls, node_url *ret_url) {
        node_url url = { .is_tls = default_tls };
        uint64_t port = 4001;
        text = field_trim(text);
        if (take_start(&text, "https://")) {
                url.is_tls = true;
                port = 443;
        } else if (take_start(&text, "http://")) {
                url.is_tls = false;
                port = 80;
        } else if (has(text, "://") || take_start(&text, "unix:/")) {
                return "a node's URL starts with http:// or https://";
        }
        if (has(text, "@"))
                return "a node's URL has no credentials; use -user and -password-file";
        rq_bytes authority = field_take(&text, '/');
        if (text.size > 0 || has(authority, "?"))
                return "a node's URL has no path and no parameters";
        const char *problem = read_host(&authority, url.host);
        if (problem != NULL)
                return problem;
        if (authority.size > 0 &&
            (!take_start(&authority, ":") || !query_number(authority, &port) || port == 0 || port > UINT16_MAX))
                return "the port must be a number from 1 to 65535";
        (void) snprintf(url.port, sizeof url.port, "%u", (unsigned) (uint16_t) port);
        const bool is_v6 = strchr(url.host, ':') != NULL;
        (void) snprintf(url.text, sizeof url.text, "%s://%s%s%s:%u", url.is_tls ? "https" : "http", is_v6 ? "[" : "",
                        (const char *) url.host, is_v6 ? "]" : "", (unsigned) (uint16_t) port);
        *ret_url = url;
        return NULL;
}

const char *node_url_authority(const node_url *url) { return url->text + (url->is_tls ? 8 : 7); }

bool host_is_loopback(const char *host) {
        return strcasecmp(host, "localhost") == 0 || strcmp(host, "::1") == 0 ||
               (strncmp(host, "127.", 4) == 0 && strspn(host, "0123456789.") == strlen(host));
}

const char *node_url_check_advertised(const node_url *advertised, const node_url *source) {
        const bool is_wildcard = strcmp(advertised->host, "0.0.0.0") == 0 || strcmp(advertised->host, "::") == 0;
        if (source->is_tls && !advertised->is_tls)
                return "it advertises plain HTTP, and the proxy uses HTTPS; add its HTTPS URL to -nodes";
        if (!source->is_tls && advertised->is_tls)
                return "it advertises HTTPS, and the proxy uses plain HTTP; use https:// in -nodes once all nodes do";
        if ((is_wildcard || host_is_loopback(advertised->host)) && !host_is_loopback(source->host))
                return "it advertises an address that is valid only on its own machine; set its -http-adv-addr, or "
                       "add its URL to -nodes";
        return NULL;
}
