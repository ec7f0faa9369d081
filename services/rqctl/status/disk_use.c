#include "status/disk_use.h"

#include <stdio.h>
#include <time.h>

#include "task/documents.h"

enum { NOTABLE_BYTES = 1000 * 1000, TEXT_BYTES = SIZE_TEXT_BYTES };

typedef struct part {
        const char *label;
        const char *name;    /* in `space` of the status; NULL: the Raft log */
        const char *ageless; /* when it is deleted, unless the status has times; NULL: it is part of every node */
        const char *summed;  /* the same for all databases together, if that differs */
} part;

static const part parts[] = {
        { "database", "database", NULL, NULL },
        { "history", "history", "kept up to -history-limit", "kept for -history-time" },
        { "changes", "changes", "kept up to -changes-limit", "kept for -history-time, or for a change stream" },
        { "old pages", "old_pages", "kept until open transactions and reads end", NULL },
        { "WAL", "wal", NULL, NULL },
        { "Raft log", NULL, NULL, NULL },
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

bool status_time_text(const json_value *ms, char text[static TEXT_BYTES]) {
        const time_t seconds = (time_t) (document_number(ms) / 1000);
        struct tm utc;
        return seconds > 0 && gmtime_r(&seconds, &utc) != NULL &&
               strftime(text, TEXT_BYTES, "%Y-%m-%dT%H:%M:%SZ", &utc) > 0;
}

/* The sums over all databases. NULL: the status describes only one. */
static const json_value *all_databases(const json_value *status) {
        const uint64_t named = document_number(document_find(status, "store.databases.count")) +
                               document_number(document_find(status, "store.databases.dropped"));
        return named > 0 ? document_find(status, "store.all_databases") : NULL;
}

static const json_value *object_of(const part *p, const json_value *status) {
        const json_value *space = json_member(all_databases(status) ?: json_member(status, "store"), "space");
        return p->name != NULL ? json_member(space, p->name) : NULL;
}

static uint64_t bytes_of(const part *p, const json_value *status) {
        return document_number(p->name != NULL ? json_member(object_of(p, status), "size")
                                               : document_find(status, "store.raft.log_size"));
}

static void put_part(rq_buf *out, const part *p, const json_value *status) {
        const uint64_t bytes = bytes_of(p, status);
        const json_value *times = object_of(p, status);
        const char *kept = all_databases(status) != NULL && p->summed != NULL ? p->summed : p->ageless;
        char size[TEXT_BYTES], first[TEXT_BYTES], last[TEXT_BYTES];
        if (bytes == 0)
                return;
        (void) rq_buf_printf(out, "  %-9s %7s", p->label, size_text(bytes, size));
        if (times == NULL || !status_time_text(json_member(times, "first_expiry_timestamp"), first) ||
            !status_time_text(json_member(times, "last_expiry_timestamp"), last))
                (void) rq_buf_printf(out, "%s%s\n", kept != NULL ? "  " : "", kept ?: "");
        else if (rq_bytes_equal(rq_bytes_text(first), rq_bytes_text(last)))
                (void) rq_buf_printf(out, "  expires %s\n", last);
        else
                (void) rq_buf_printf(out, "  expires between %s and %s\n", first, last);
}

void disk_use_note(disk_use *use, rq_bytes node_id, const json_value *status) {
        uint64_t all = 0, extra = 0;
        char size[TEXT_BYTES];
        for (size_t i = 0; i < PART_COUNT; i++) {
                const uint64_t bytes = bytes_of(&parts[i], status);
                all += bytes;
                extra += parts[i].ageless != NULL ? bytes : 0;
        }
        if (extra < NOTABLE_BYTES || all <= use->bytes)
                return;
        use->bytes = all;
        use->has_several = all_databases(status) != NULL;
        use->largest_id = document_number(json_member(all_databases(status), "largest_id"));
        use->text.size = 0;
        (void) rq_buf_printf(&use->text, "Disk use of %.*s: %s\n", (int) node_id.size, (const char *) node_id.data,
                             size_text(all, size));
        for (size_t i = 0; i < PART_COUNT; i++)
                put_part(&use->text, &parts[i], status);
}
