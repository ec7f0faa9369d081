/* Shows what an undo would do, and what it has done. */
#ifndef RQ_RQCTL_HISTORY_UNDO_REPORT_H
#define RQ_RQCTL_HISTORY_UNDO_REPORT_H

#include "history/undo_tables.h"

/* The responses so far. The members are borrowed. */
typedef struct undo_report {
        const json_value *summary;
        const dropped_tables *dropped;
        const json_value *shown; /* the last preview or summary that was shown, or NULL. Nothing in it is repeated */
} undo_report;

/* For a node that has no preview: the changes as they were recorded. */
void undo_report_summary(control *c, undo_report *r);
/* The response to GET /db/undo?plan. lacks_tables: the dropped tables are yet to be restored. */
void undo_report_preview(control *c, undo_report *r, const json_value *preview, bool lacks_tables);
/* If the requests include a migration: how to revert that as a whole. */
void undo_report_migration(control *c, const undo_report *r);

/* Of a response to POST, or of a preview. Empty: the undo is not refused. */
rq_bytes undo_refusal(const json_value *response);
void undo_report_refusal(control *c, const undo_report *r, const json_value *response);
/* Of an undo that was not refused. */
void undo_report_result(control *c, const undo_report *r, const json_value *response);

#endif
