#include "hrana/relayed.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/hex.h"

rq_err socket_relay_append(rq_buf *members, const socket_relay *relay) {
        return rq_buf_printf(members, ",\"rq_socket\":{\"lost\":%" PRIu32 ",\"shares\":%s%s}", relay->lost,
                             relay->shares ? "true" : "false", relay->is_new ? ",\"new\":true" : "");
}

static bool is_true(const json_node *node) { return node != NULL && node->type == JSON_IS_TRUE; }

bool socket_relay_read(const json_node *body, socket_relay *ret_relay) {
        const json_node *member = json_tree_member(body, "rq_socket");
        if (member == NULL)
                return false;
        int64_t lost = 0;
        (void) json_tree_integer(json_tree_member(member, "lost"), &lost);
        *ret_relay = (socket_relay) { .lost = (uint32_t) lost, .shares = is_true(json_tree_member(member, "shares")),
                                      .is_new = is_true(json_tree_member(member, "new")) };
        return true;
}

/* The value is both numbers, with 8 hexadecimal digits each. */
enum { REPORT_DIGITS = 16 };

const char *socket_report_line(socket_report report, char line[static SOCKET_REPORT_LINE_BYTES]) {
        if (report.sequels == 0 && report.refused == 0)
                return NULL;
        (void) snprintf(line, SOCKET_REPORT_LINE_BYTES, SOCKET_REPORT_HEADER ": %08" PRIx32 "%08" PRIx32 "\r\n",
                        report.sequels, report.refused);
        return line;
}

socket_report socket_report_parse(rq_bytes text) {
        uint64_t both = 0;
        if (text.size != REPORT_DIGITS)
                return (socket_report) {0};
        for (size_t i = 0; i < text.size; i++) {
                const int digit = rq_hex_digit(text.data[i]);
                if (digit < 0)
                        return (socket_report) {0};
                both = both << 4 | (uint64_t) digit;
        }
        return (socket_report) { .sequels = (uint32_t) (both >> 32), .refused = (uint32_t) both };
}
