#include "core/request_head.h"

#include "base/hex.h"
#include "core/query.h"

enum { ADDED_BYTES_MAX = 384 }; /* all that the proxy adds, except Host */

static char *put(char *p, const char *text) { return stpcpy(p, text); }

static char *put_bytes(char *p, rq_bytes bytes) { return bytes.size > 0 ? mempcpy(p, bytes.data, bytes.size) : p; }

static char *put_number(char *p, const char *name, uint64_t number) {
        char digits[20];
        size_t at = sizeof digits;
        do
                digits[--at] = (char) ('0' + number % 10);
        while ((number /= 10) > 0);
        return put(put_bytes(put(p, name), rq_bytes_of(digits + at, sizeof digits - at)), "\r\n");
}

/* A past state and a branch have no position in the log. */
static bool choose_min_index(const request_head *head, rq_bytes query, char token[static LINEAGE_TOKEN_BYTES]) {
        char plain[LINEAGE_TOKEN_BYTES];
        rq_bytes clients = {0};
        if (head->position == NULL || query_find(query, "as_of", NULL) || query_find(query, "branch", NULL))
                return false;
        if (query_find(query, "min_index", &clients) &&
            (clients = query_decode(clients, plain, sizeof plain)).size == 0)
                return false;
        return lineage_min_index(head->position, head->database, clients, token) > 0;
}

static char *put_target(char *p, const request_head *head, bool *ret_has_own_epoch) {
        char token[LINEAGE_TOKEN_BYTES];
        const char *separator = "?";
        rq_bytes path, query;
        query_split(head->target, &path, &query);
        const bool adds_index = choose_min_index(head, query, token),
                   adds_timeout = head->keeps_key && !query_find(query, "key_timeout", NULL);
        p = path.size > 0 ? put_bytes(p, path) : put(p, "/");
        for (query_pair pair; query_next(&query, &pair);) {
                if (query_equals(pair.name, "redirect") || (adds_index && query_equals(pair.name, "min_index")))
                        continue;
                p = put_bytes(put(p, separator), pair.text);
                separator = "&";
        }
        if (adds_index) {
                p = put(put(put(p, separator), "min_index="), token);
                separator = "&";
        }
        *ret_has_own_epoch = adds_index;
        return adds_timeout ? put(put(p, separator), "key_timeout=24h") : p;
}

rq_err request_head_write(const request_head *head, rq_buf *out, bool *ret_has_own_epoch) {
        out->size = 0;
        const rq_err r = rq_buf_reserve(out, strlen(head->method) + head->target.size + head->fields.size +
                                                     head->defaults.size + strlen(head->host) + ADDED_BYTES_MAX);
        if (r < 0)
                return r;
        char *p = put_target(put(put((char *) out->data, head->method), " "), head, ret_has_own_epoch);
        p = put_bytes(put_bytes(put(p, " HTTP/1.1\r\n"), head->defaults), head->fields);
        p = put(put(put(p, "Host: "), head->host), "\r\n");
        if (head->key != NULL)
                p = put(put(put(p, "Idempotency-Key: "), head->key), "\r\n");
        if (head->deadline_us != 0)
                p = put_number(p, "X-Rq-Deadline: ", head->deadline_us);
        p = put_number(p, "X-Rq-Attempt: ", head->attempt);
        if (head->body_bytes == REQUEST_CHUNKED)
                p = put(p, "Transfer-Encoding: chunked\r\n");
        else if (head->body_bytes > 0 || head->method[0] == 'P')
                p = put_number(p, "Content-Length: ", head->body_bytes);
        out->size = (size_t) (put(p, "\r\n") - (char *) out->data);
        return RQ_OK;
}

void request_key_write(uint64_t wall_ms, const uint8_t random[static REQUEST_KEY_RANDOM_BYTES],
                       char key[static REQUEST_KEY_BYTES]) {
        static const uint8_t group_sizes[] = { 4, 2, 2, 2, 6 };
        uint8_t bytes[RQ_UUID_BYTES];
        for (int i = 0; i < 6; i++)
                bytes[i] = (uint8_t) (wall_ms >> (40 - 8 * i));
        memcpy(bytes + 6, random, REQUEST_KEY_RANDOM_BYTES);
        bytes[6] = (uint8_t) (0x70 | (bytes[6] & 0x0f));
        bytes[8] = (uint8_t) (0x80 | (bytes[8] & 0x3f));
        for (size_t group = 0, at = 0; group < sizeof group_sizes; at += group_sizes[group++]) {
                if (group > 0)
                        key[2 * at + group - 1] = '-';
                rq_hex_write(bytes + at, group_sizes[group], key + 2 * at + group);
        }
}
