#include "status/all_databases.h"

enum { LISTED_MAX = 10 };

static json_t *number(uint64_t value) { return json_integer((json_int_t) value); }

static uint64_t total_of(const disk_space *s) { return s->database + s->wal + s->old_pages + s->history + s->changes; }

static json_t *space(const disk_space *s) {
        return json_pack("{s:{s:o}, s:{s:o}, s:{s:o}, s:{s:o}, s:{s:o}}", "database", "size", number(s->database),
                         "wal", "size", number(s->wal), "old_pages", "size", number(s->old_pages),
                         "history", "size", number(s->history), "changes", "size", number(s->changes));
}

/* The limit applies to each stream, so the size is that of the largest. NULL: there is none. */
static json_t *streams(const inventory *v, uint64_t bytes_max) {
        uint64_t count = 0, bytes = 0, oldest = UINT64_MAX;
        for (size_t i = 0; i < inventory_count(v); i++) {
                const inventory_item *item = &inventory_items(v)[i];
                if (!item->has_stream || !item->is_live)
                        continue;
                count++;
                if (item->stream_bytes > bytes)
                        bytes = item->stream_bytes;
                if (item->stream_oldest_index != 0 && item->stream_oldest_index < oldest)
                        oldest = item->stream_oldest_index;
        }
        if (count == 0)
                return NULL;
        return json_pack("{s:o, s:o, s:o, s:o*}", "count", number(count), "largest_size", number(bytes), "size_limit",
                         number(bytes_max), "oldest_index", oldest != UINT64_MAX ? number(oldest) : NULL);
}

static json_t *unenforced_keys(const inventory *v) {
        json_t *ids = json_array();
        uint64_t count = 0;
        for (size_t i = 0; i < inventory_count(v); i++) {
                const inventory_item *item = &inventory_items(v)[i];
                if (item->has_unenforced_keys && item->is_live && ++count <= LISTED_MAX)
                        (void) json_array_append_new(ids, number(item->number));
        }
        return json_pack("{s:o, s:o}", "count", number(count), "ids", ids);
}

json_t *all_databases_json(const inventory *v, uint64_t stream_bytes_max) {
        disk_space sum = {0};
        uint64_t wal_bytes = 0, largest_number = 0, largest_bytes = 0;
        for (size_t i = 0; i < inventory_count(v); i++) {
                const inventory_item *item = &inventory_items(v)[i];
                sum.database += item->space.database;
                sum.wal += item->space.wal;
                sum.old_pages += item->space.old_pages;
                sum.history += item->space.history;
                sum.changes += item->space.changes;
                wal_bytes += item->wal_bytes;
                if (total_of(&item->space) > largest_bytes) {
                        largest_bytes = total_of(&item->space);
                        largest_number = item->number;
                }
        }
        return json_pack("{s:o, s:o, s:o, s:o*, s:o}", "space", space(&sum), "wal_size", number(wal_bytes),
                         "largest_id", number(largest_number), "change_streams", streams(v, stream_bytes_max),
                         "unenforced_foreign_keys", unenforced_keys(v));
}
