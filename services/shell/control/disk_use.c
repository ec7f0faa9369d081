#include "control/disk_use.h"

#include <stdio.h>
#include <time.h>

#include "control/documents.h"

enum { NOTABLE_BYTES = 1000 * 1000, TEXT_BYTES = SIZE_TEXT_BYTES };

typedef struct part {
        const char *label;
        const char *size;    /* path in /status */
        const char *expiry;  /* path of the object with its times; NULL: age does not delete it */
        const char *ageless; /* when it is deleted otherwise; NULL: it is part of every node */
} part;

static const part parts[] = {
        { "database", "store.space.database.size", NULL, NULL },
        { "history", "store.space.history.size", "store.space.history", "kept up to -history-limit" },
        { "changes", "store.space.changes.size", "store.space.changes", "kept up to -changes-limit" },
        { "old pages", "store.space.old_pages.size", NULL, "kept until open transactions and reads end" },
        { "WAL", "store.space.wal.size", NULL, NULL },
        { "Raft log", "store.raft.log_size", NULL, NULL },
};
enum { PART_COUNT = sizeof parts / sizeof parts[0] };

const char *size_text(uint64_t bytes, char text[static SIZE_TEXT_BYTES]) {
        static const char *const units[] = { "B", "kB", "MB", "GB", "TB", "PB", "EB" };
        double value = (double) bytes;
        size_t unit = 0;
        while (value >= 1000 && unit + 1 < sizeof units / sizeof units[0]) {
                value /= 1000;
                unit++;
        }
        (void) snprintf(text, TEXT_BYTES, "%.*f %s", unit > 0 && value < 10, value, units[unit]);
        return text;
}

/* Local time. False: there is no such time. */
static bool time_text(const json_value *ms, char text[static TEXT_BYTES]) {
        const time_t seconds = (time_t) (document_number(ms) / 1000);
        struct tm local;
        return seconds > 0 && localtime_r(&seconds, &local) != NULL &&
               strftime(text, TEXT_BYTES, "%Y-%m-%d %H:%M", &local) > 0;
}

static void put_part(rq_buf *out, const part *p, const json_value *status) {
        const uint64_t bytes = document_number(document_find(status, p->size));
        const json_value *times = p->expiry != NULL ? document_find(status, p->expiry) : NULL;
        char size[TEXT_BYTES], first[TEXT_BYTES], last[TEXT_BYTES];
        if (bytes == 0)
                return;
        (void) rq_buf_printf(out, "  %-9s %7s", p->label, size_text(bytes, size));
        if (times == NULL || !time_text(json_member(times, "first_expiry_timestamp"), first) ||
            !time_text(json_member(times, "last_expiry_timestamp"), last))
                (void) rq_buf_printf(out, "%s%s\n", p->ageless != NULL ? "  " : "", p->ageless ?: "");
        else if (rq_bytes_equal(rq_bytes_text(first), rq_bytes_text(last)))
                (void) rq_buf_printf(out, "  expires %s\n", last);
        else
                (void) rq_buf_printf(out, "  expires between %s and %s\n", first, last);
}

void disk_use_note(disk_use *use, rq_bytes node_id, const json_value *status) {
        uint64_t all = 0, extra = 0;
        char size[TEXT_BYTES];
        for (size_t i = 0; i < PART_COUNT; i++) {
                const uint64_t bytes = document_number(document_find(status, parts[i].size));
                all += bytes;
                extra += parts[i].ageless != NULL ? bytes : 0;
        }
        if (extra < NOTABLE_BYTES || all <= use->bytes)
                return;
        use->bytes = all;
        use->text.size = 0;
        (void) rq_buf_printf(&use->text, "Disk use of %.*s: %s\n", (int) node_id.size, (const char *) node_id.data,
                             size_text(all, size));
        for (size_t i = 0; i < PART_COUNT; i++)
                put_part(&use->text, &parts[i], status);
}
