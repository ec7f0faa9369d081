#include "http/fields.h"

#include <curl/curl.h>
#include <stdio.h>
#include <strings.h>

rq_err rq_http_add_header(rq_buf *headers, const char *name, const char *value) {
        return rq_buf_printf(headers, "%s: %s%c", name, value, '\0');
}

bool rq_http_header(const rq_buf *headers, const char *name, char *value, size_t size) {
        return rq_http_nth_header(headers, name, 0, value, size);
}

bool rq_http_nth_header(const rq_buf *headers, const char *name, size_t skipped, char *value, size_t size) {
        const size_t name_size = strlen(name);
        const char *line = headers->size > 0 ? (const char *) headers->data : "";
        for (; *line != '\0'; line += strcspn(line, "\n"), line += *line == '\n') {
                if (strncasecmp(line, name, name_size) != 0 || line[name_size] != ':' || skipped-- > 0)
                        continue;
                line += name_size + 1;
                line += strspn(line, " \t");
                size_t length = strcspn(line, "\r\n");
                while (length > 0 && (line[length - 1] == ' ' || line[length - 1] == '\t'))
                        length--;
                return (size_t) snprintf(value, size, "%.*s", (int) length, line) < size;
        }
        return false;
}

time_t rq_http_date(const char *text) { return curl_getdate(text, NULL); }

static rq_err escape(rq_buf *out, rq_bytes text, bool keep_slash) {
        static const char unreserved[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~";
        rq_err r = RQ_OK;
        for (size_t i = 0; i < text.size && r >= 0; i++) {
                const uint8_t c = text.data[i];
                const bool plain = (c != '\0' && strchr(unreserved, c) != NULL) || (c == '/' && keep_slash);
                r = plain ? rq_buf_append(out, &c, 1) : rq_buf_printf(out, "%%%02X", c);
        }
        if (r >= 0)
                r = rq_buf_reserve(out, 1);
        if (r >= 0)
                out->data[out->size] = '\0';
        return r;
}

rq_err rq_url_escape(rq_buf *out, rq_bytes text) { return escape(out, text, false); }
rq_err rq_url_escape_path(rq_buf *out, rq_bytes text) { return escape(out, text, true); }
