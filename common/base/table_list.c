#include "base/table_list.h"

#include <string.h>

#include "base/hex.h"

static int lower(int c) { return c >= 'A' && c <= 'Z' ? c + ('a' - 'A') : c; }

bool table_list_item_is(rq_bytes item, rq_bytes name) {
        const bool decodes = item.size > name.size;
        size_t at = 0, matched = 0;
        for (; at < item.size && matched < name.size; at++, matched++) {
                int c = item.data[at];
                if (decodes && c == '%' && item.size - at > 2 && rq_hex_digit(item.data[at + 1]) >= 0 &&
                    rq_hex_digit(item.data[at + 2]) >= 0) {
                        c = rq_hex_digit(item.data[at + 1]) * 16 + rq_hex_digit(item.data[at + 2]);
                        at += 2;
                }
                if (lower(c) != lower(name.data[matched]))
                        return false;
        }
        return at == item.size && matched == name.size;
}

/* Readers of a list may trim its items. Other names stay as they are, which version 0.4 understands, too. */
rq_err table_list_put_item(rq_buf *out, const char *name) {
        const size_t size = strlen(name);
        rq_err r = RQ_OK;
        if (size == 0 || (strchr(name, ',') == NULL && strspn(name, " \t") + strspn(name + size - 1, " \t") == 0))
                return rq_buf_printf(out, "%s", name);
        for (; *name != '\0' && r >= 0; name++)
                r = strchr(",% \t", *name) != NULL ? rq_buf_printf(out, "%%%02X", (unsigned) *name)
                                                   : rq_buf_printf(out, "%c", *name);
        return r;
}
