#include "undo/preview.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/json_text.h"
#include "load_changes.h"
#include "sqlite/sql_error.h"
#include "undo/undo_response.h"

struct preview {
        planning *planning;
        int fd;
        uint64_t bytes;
};

preview *preview_new(planning *p, files *f) {
        preview *v = malloc(sizeof *v);
        if (v == NULL) {
                planning_note(p, RQ_ENOMEM);
                return NULL;
        }
        *v = (preview) { .planning = p, .fd = files_io_open_unnamed(&files_io_kernel, files_folder_fd(f)),
                         .bytes = LOAD_CHANGES_MAGIC_BYTES };
        if (v->fd >= 0)
                return v;
        planning_note(p, files_io_error(errno));
        return preview_free(v);
}

preview *preview_free(preview *v) {
        if (v != NULL && v->fd >= 0)
                (void) close(v->fd);
        free(v);
        return NULL;
}

void preview_take(preview *v, rq_buf *part) {
        if (part->size > 0)
                planning_note(v->planning,
                              files_io_write_at(&files_io_kernel, v->fd, part->data, part->size, v->bytes));
        v->bytes += RQ_TAKE(part->size, 0);
}

/* The rows of a virtual table are not counted. */
static rq_err put_table(const catalog_table *t, const subject *s, rq_buf *out) {
        const char *before = out->data[out->size - 1] == '[' ? "" : ",";
        const rq_err r = rq_buf_printf(out, "%s{\"table\":", before) ?: json_text_append(out, rq_bytes_text(t->name));
        if (r < 0 || t->kind == CATALOG_VIRTUAL)
                return r ?: rq_buf_append_text(out, ",\"virtual\":true}");
        return rq_buf_printf(out, ",\"restores\":%" PRIu64 ",\"reverts\":%" PRIu64 ",\"deletes\":%" PRIu64 "}",
                             s->attempt.restores, s->attempt.reverts, s->attempt.deletes);
}

static rq_err put_members(const planning *p, loss refusal, rq_buf *out) {
        rq_err r = rq_buf_append_text(out, ",\"plan\":[");
        for (uint32_t i = 0; i < p->now.table_count && r >= 0; i++)
                if (p->subjects[i].attempt.is_written && p->now.tables[i].owner == NULL)
                        r = put_table(&p->now.tables[i], &p->subjects[i], out);
        return r ?: rq_buf_printf(out, "]%s", refusal == LOSS_NONE    ? ""
                                              : refusal == LOSS_FINAL ? ",\"loses\":\"values\""
                                                                      : ",\"loses\":\"dropped_tables\"");
}

static rq_err put_response(const planning *p, const undo_outcome *o, loss refusal, rq_buf *out) {
        RQ_CLEANUP(rq_buf_done) rq_buf members = {0};
        json_writer *w = json_writer_new();
        rq_err r = w != NULL ? put_members(p, refusal, &members) : RQ_ENOMEM;
        if (r >= 0) {
                json_begin(w, &(json_options) { .codes = true });
                json_note_code(w, sql_error_code(o->code));
                r = undo_response_write(o, 0, w);
        }
        if (r >= 0) {
                json_put_members(w, (const char *) members.data);
                r = json_failed(w) ? RQ_ENOMEM : rq_buf_append_bytes(out, json_bytes(w));
        }
        (void) json_writer_free(w);
        return r;
}

bool preview_run(preview *v, trial *t, loss refusal, rq_buf *out) {
        undo_outcome outcome;
        trial_run_plan(t, v->fd, &outcome);
        planning_note(v->planning, outcome.error);
        const bool fits = strcmp(outcome.problem, PLAN_MISMATCH_TEXT) != 0;
        if (fits && v->planning->outcome.error >= 0)
                planning_note(v->planning, put_response(v->planning, &outcome, refusal, out));
        free(outcome.left);
        omissions_done(&outcome.omitted);
        return fits;
}
