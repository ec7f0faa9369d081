/* What a database's size limit means for one write: its budget of bytes, and the free space that it must leave.
 *
 * The budget is a multiple of the limit, or of the database's records if those are more. Only a scan finds their size,
 * and only a database whose file exceeds the limit needs it. So a write first gets the limit's budget. If that is not
 * enough in such a database, the write runs again alone, after the scan. Either way leads to the same outcome. */
#include "apply/applier_parts.h"
#include "core/marker.h"
#include "disk/vfs.h"
#include "log/log_fields.h"
#include "sqlite/connection.h"

static uint64_t limit_of(const applier *a, const record *rec) {
        return a->entry.level >= WRITE_BUDGET_LEVEL ? marker_size_limit(&rec->header) : 0;
}

/* Whether the records may exceed the limit. Without counts_free_pages, that is only about the present ones. */
static bool may_exceed(sqlite3 *db, uint64_t limit, bool counts_free_pages) {
        const uint64_t pages = (uint32_t) connection_get_number(db, "PRAGMA page_count"),
                       page_bytes = (uint32_t) connection_get_number(db, "PRAGMA page_size"),
                       unused = counts_free_pages ? 0 : (uint32_t) connection_get_number(db, "PRAGMA freelist_count");
        return pages == 0 || page_bytes == 0 || (pages - unused) * page_bytes > limit; /* 0: an error */
}

rq_err applier_set_budget(applier *a, const record *rec, const batch *b) {
        const uint64_t limit = limit_of(a, rec);
        uint64_t bytes = 0;
        if (limit != 0 && b->alone && may_exceed(a->entry.db, limit, false)) {
                const int code = write_budget_measure(a->entry.db, &bytes);
                if (code != SQLITE_OK)
                        return files_failure(a->files, false) ?: connection_error(code);
        }
        write_budget_set(&a->entry.functions.bytes, limit, bytes);
        a->entry.functions.bytes.was_exceeded = false;
        return RQ_OK;
}

rq_err applier_check_budget(applier *a, const record *rec, const batch *b) {
        uint32_t suppressed;
        if (!a->entry.functions.bytes.was_exceeded)
                return RQ_OK;
        if (!b->alone && may_exceed(a->entry.db, limit_of(a, rec), true)) /* the write itself may have freed pages */
                return RQ_ECANCELED;
        if (rq_log_allowed(&a->too_large_log, &suppressed))
                applier_log_write(a, rec, LOG_WARNING, RQ_MSG_WRITE_TOO_LARGE,
                                  "has failed, because it is too large for the size limit");
        return RQ_OK;
}

uint64_t applier_size_limit(const applier *a) {
        return a->options.size_limit != NULL ? atomic_load(a->options.size_limit) : 0;
}

void applier_borrow_room(applier *a, rq_bytes records, room_loan *loan) {
        record_header first;
        room_loan_begin(loan, files_folder_fd(a->files));
        const bool is_limited = a->options.named && records.size >= RECORD_HEADER_BYTES &&
                                record_header_decode(records.data, &first) >= 0 && marker_size_limit(&first) != 0;
        vfs_leave_free(files_vfs(a->files), is_limited ? room_loan_bytes_to_leave(loan) : 0);
}

void applier_return_room(applier *a, room_loan *loan, rq_err result) {
        a->has_spared_disk = vfs_has_left_free(files_vfs(a->files));
        vfs_leave_free(files_vfs(a->files), 0);
        room_loan_end(loan, result == RQ_ENOSPC);
}

bool applier_has_spared_disk(const applier *a) { return a->has_spared_disk; }
