#include "undo/undo_response.h"

#include <stdio.h>

#include "base/cleanup.h"

/* Lists the rows that an undo has skipped. */
static void answer_skipped(const undo_outcome *undo, json_writer *answer, uint64_t elapsed_ns) {
        static const json_column columns[] = { { .name = "table", .type = "text" }, { .name = "row", .type = "text" },
                                               { .name = "why", .type = "text" } };
        if (undo->left_count == 0)
                return;
        json_rows_begin(answer, columns, 3, (const char *const[]) { "text", "text", "text" });
        for (size_t i = 0; i < undo->listed; i++) {
                const undo_left *one = &undo->left[i];
                json_row(answer);
                json_cell_text(answer, rq_bytes_text(one->table));
                if (one->row[0] != '\0')
                        json_cell_text(answer, rq_bytes_text(one->row));
                else
                        json_cell_null(answer);
                json_cell_text(answer, rq_bytes_text(one->why));
        }
        if (undo->left_count > undo->listed) {
                char more[64];
                (void) snprintf(more, sizeof more, "and %llu more",
                                (unsigned long long) (undo->left_count - undo->listed));
                json_row(answer);
                json_cell_null(answer);
                json_cell_null(answer);
                json_cell_text(answer, rq_bytes_text(more));
        }
        json_rows_end(answer, elapsed_ns);
}

rq_err undo_response_write(const undo_outcome *undo, uint64_t elapsed_ns, json_writer *answer) {
        if (undo->problem[0] != '\0' && !undo->is_incomplete) {
                json_error_result(answer, undo->problem, false);
                json_end(answer, NULL);
                return RQ_OK;
        }
        RQ_CLEANUP(rq_buf_done) rq_buf members = {0};
        const bool is_uncounted = undo->wrote_virtual && undo->done == 0 && !undo->is_incomplete;
        rq_err r = omissions_write(&undo->omitted, &members);
        if (r >= 0)
                r = rq_buf_printf(&members, "%s", is_uncounted ? ",\"virtual_only\":true" : "");
        if (r < 0)
                return r;
        if (undo->is_incomplete) {
                json_note_code(answer, ERROR_CONFLICT);
                json_error_result(answer, undo->problem, false);
        } else {
                json_write_result(answer, false, 0, (int64_t) undo->done, elapsed_ns);
        }
        answer_skipped(undo, answer, elapsed_ns);
        json_end(answer, NULL);
        json_put_members(answer, (const char *) members.data);
        return RQ_OK;
}
