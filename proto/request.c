#include "request.h"

#include "compat_0_3.h"

Rq__Request *request_decode(ProtobufCAllocator *arena, rq_bytes bytes) {
        Rq__Request *r = rq__request__unpack(arena, bytes.size, bytes.data);
        return r == NULL || r->kind != RQ__REQUEST__KIND__UNSTATED || compat_0_3_upgrade(r, arena) ? r : NULL;
}

static bool is_known_export(const Rq__Export *e) {
        switch (e->content_case) {
        case RQ__EXPORT__CONTENT_BACKUP: return (unsigned) e->backup->format <= RQ__BACKUP__FORMAT__SQL;
        case RQ__EXPORT__CONTENT_ROWS: return (unsigned) e->rows->format <= RQ__ROWS__FORMAT__NDJSON;
        case RQ__EXPORT__CONTENT_PAGES:
        case RQ__EXPORT__CONTENT_ARCHIVE:
        case RQ__EXPORT__CONTENT_FOREIGN_KEYS: return true;
        default: return false;
        }
}

bool request_is_valid(const Rq__Request *r) {
        const int members = (r->interactive != NULL) + (r->branch_operation != NULL) + (r->exported != NULL) +
                            (r->catalog != NULL);
        switch (r->kind) {
        case RQ__REQUEST__KIND__READ:
                return members == 0;
        case RQ__REQUEST__KIND__TRANSACTION_STEP: /* it would run on the current state, whatever it names */
                return members == 1 && r->interactive != NULL && r->as_of == NULL && r->branch == NULL &&
                       (unsigned) r->interactive->step <= RQ__INTERACTIVE__STEP__TRIAL;
        case RQ__REQUEST__KIND__BRANCH_OPERATION:
                return members == 1 && r->branch_operation != NULL && r->branch != NULL &&
                       r->branch_operation->step >= RQ__BRANCH_OPERATION__STEP__WRITE &&
                       r->branch_operation->step <= RQ__BRANCH_OPERATION__STEP__END;
        case RQ__REQUEST__KIND__EXPORT:
                if (request_export_content(r) == RQ__EXPORT__CONTENT_ARCHIVE &&
                    (r->database != DEFAULT_DATABASE || r->as_of != NULL || r->branch != NULL))
                        return false;
                return members == 1 && r->exported != NULL && is_known_export(r->exported);
        case RQ__REQUEST__KIND__CATALOG:
                return members == 1 && r->catalog != NULL && r->n_statements == 0 && r->database == DEFAULT_DATABASE;
        default:
                return false;
        }
}
