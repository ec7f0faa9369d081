#include "compat_0_3.h"

#include "base/assert.h"
#include "request.h"
#include "result_outline.h"

error_code compat_0_3_error(rq_bytes message) {
        /* The beginnings of messages as they were released. They don't follow later rewordings. */
        static const struct {
                const char *start;
                error_code code;
        } known[] = {
                { "database is locked: another write has changed", ERROR_TRANSACTION_CONFLICT },
                { "nothing was done under this key", ERROR_NOT_COMMITTED },
                { "done before under this key; the answer was too large", ERROR_RESULT_LOST },
                { "done before under this key: send it again", ERROR_ALREADY_APPLIED },
                { "not done: no node has enough free disk", ERROR_DISK_FULL },
                { "not done: ", ERROR_WRITE_SKIPPED },
                { "no such table", ERROR_SQLITE_ERROR },
        };
        for (size_t i = 0; i < sizeof known / sizeof known[0]; i++) {
                const size_t size = strlen(known[i].start);
                if (message.size >= size && memcmp(message.data, known[i].start, size) == 0)
                        return known[i].code;
        }
        return ERROR_UNCLASSIFIED;
}

bool compat_0_3_is_backup_standby(const char *state) {
        return state != NULL && strcmp(state, "another node's task") == 0;
}

static transaction_state state_after(int step, bool ended, rq_bytes payload) {
        if (step == RQ__INTERACTIVE__STEP__ONCE)
                return ended ? TX_PREPARED : TX_NONE;
        if (!ended)
                return TX_OPEN;
        if (step != RQ__INTERACTIVE__STEP__COMMIT)
                return TX_ABORTED;
        return payload.size > 0 ? TX_PREPARED : TX_COMMITTED;
}

result_status compat_0_3_status(const result_header *last, rq_bytes payload, int step) {
        const transaction_state state = step != COMPAT_NO_STEP ? state_after(step, last->ended, payload) : TX_NONE;
        result_status status = result_status_of_document(state == TX_PREPARED ? (rq_bytes) {0} : payload);
        status.transaction = state;
        return status;
}

/* A typed result has no names of its client's choice, and the quotes within its strings are escaped. */
rq_err compat_0_3_append_typed(rq_buf *out, rq_bytes document) {
        static const char extended[] = ",\"extended_code\":\"";
        const error_members request = result_outline_of(document).request;
        const uint8_t *at = document.data;
        rq_err r = RQ_OK;
        for (size_t left = document.size; left > 0 && r >= 0; left = document.size - (size_t) (at - document.data)) {
                const uint8_t *cut = memmem(at, left, extended, sizeof extended - 1);
                const uint8_t *name = cut != NULL ? cut + sizeof extended - 1 : NULL;
                const uint8_t *quote = cut != NULL ? memchr(name, '"', left - (size_t) (name - at)) : NULL;
                if (quote == NULL)
                        return rq_buf_append(out, at, left);
                if (name == request.code.data) /* an error of the request had no "code" either */
                        cut = request.message.data + request.message.size + 1;
                r = rq_buf_append(out, at, (size_t) (cut - at));
                at = quote + 1;
        }
        return r;
}

/* Export03.format. */
enum { FIRST_ROWS_FORMAT = 4, PAGES_FORMAT = 7 };

/* The members that an upgraded request may get. */
typedef struct new_members {
        Rq__Principal principal;
        Rq__BranchOperation operation;
        Rq__Export export;
        Rq__Backup backup;
        Rq__Rows rows;
        Rq__Pages pages;
} new_members;

static Rq__Export *upgrade_export(const Rq__Export03 *old, new_members *m) {
        if (old->format < FIRST_ROWS_FORMAT) {
                m->backup.format = (Rq__Backup__Format) old->format;
                m->backup.n_tables = old->n_tables;
                m->backup.tables = old->tables;
                m->backup.window = old->window;
                m->backup.only = old->only;
                m->export.content_case = RQ__EXPORT__CONTENT_BACKUP;
                m->export.backup = &m->backup;
        } else if (old->format < PAGES_FORMAT) {
                m->rows.format = (Rq__Rows__Format) (old->format - FIRST_ROWS_FORMAT);
                m->export.content_case = RQ__EXPORT__CONTENT_ROWS;
                m->export.rows = &m->rows;
        } else if (old->format == PAGES_FORMAT) {
                m->pages.sums = old->sums;
                m->export.content_case = RQ__EXPORT__CONTENT_PAGES;
                m->export.pages = &m->pages;
        }
        return &m->export;
}

bool compat_0_3_upgrade(Rq__Request *request, ProtobufCAllocator *arena) {
        new_members *m = arena->alloc(arena->allocator_data, sizeof *m);
        if (m == NULL)
                return false;
        *m = (new_members) { RQ__PRINCIPAL__INIT, RQ__BRANCH_OPERATION__INIT, RQ__EXPORT__INIT, RQ__BACKUP__INIT,
                             RQ__ROWS__INIT, RQ__PAGES__INIT };
        m->principal.reads_only = request->reads_only_0_3;
        request->principal = &m->principal;
        request->kind = RQ__REQUEST__KIND__READ;
        if (request->interactive != NULL) {
                request->kind = RQ__REQUEST__KIND__TRANSACTION_STEP;
        } else if (request->branch != NULL && request->branch->step_0_3 != 0) {
                request->kind = RQ__REQUEST__KIND__BRANCH_OPERATION;
                m->operation.step = (Rq__BranchOperation__Step) request->branch->step_0_3;
                m->operation.step_budget = request->branch->step_budget_0_3;
                request->branch_operation = &m->operation;
        } else if (request->export_0_3 != NULL) {
                request->kind = RQ__REQUEST__KIND__EXPORT;
                request->exported = upgrade_export(request->export_0_3, m);
        }
        return true;
}

static Rq__Export03 downgrade_export(const Rq__Export *export) {
        Rq__Export03 old = RQ__EXPORT03__INIT;
        if (export->content_case == RQ__EXPORT__CONTENT_BACKUP) {
                old.format = (uint32_t) export->backup->format;
                old.n_tables = export->backup->n_tables;
                old.tables = export->backup->tables;
                old.window = export->backup->window;
                old.only = export->backup->only;
        } else if (export->content_case == RQ__EXPORT__CONTENT_ROWS) {
                old.format = FIRST_ROWS_FORMAT + (uint32_t) export->rows->format;
        } else {
                old.format = PAGES_FORMAT;
                old.sums = export->pages->sums;
        }
        return old;
}

rq_err compat_0_3_downgrade(uint8_t *request, size_t *size) {
        Rq__Request *current = rq__request__unpack(NULL, *size, request);
        if (current == NULL)
                return RQ_ENOMEM;
        const bool fits = current->database == DEFAULT_DATABASE && request_rights(current).size == 0;
        Rq__Request old = *current;
        Rq__Export03 export;
        old.kind = RQ__REQUEST__KIND__UNSTATED;
        old.principal = NULL;
        old.branch_operation = NULL;
        old.exported = NULL;
        old.reads_only_0_3 = request_reads_only(current);
        if (current->branch_operation != NULL) {
                old.branch->step_0_3 = (uint32_t) current->branch_operation->step;
                old.branch->step_budget_0_3 = current->branch_operation->step_budget;
        }
        if (current->exported != NULL) {
                export = downgrade_export(current->exported);
                old.export_0_3 = &export;
        }
        rq_assert(rq__request__get_packed_size(&old) <= *size);
        if (fits)
                *size = rq__request__pack(&old, request);
        rq__request__free_unpacked(current, NULL);
        return fits ? RQ_OK : RQ_EVERSION;
}
