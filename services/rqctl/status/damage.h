/* Damaged databases, recent repairs and the age of each node's scrub, as `rqctl status` shows them. */
#ifndef RQ_RQCTL_STATUS_DAMAGE_H
#define RQ_RQCTL_STATUS_DAMAGE_H

#include "task/documents.h"

enum { SCRUB_TEXT_BYTES = 96 };

/* {0}: no node was noted. */
typedef struct damage_view {
        rq_buf damaged, past; /* lines for people */
        rq_buf scrubs;        /* "n1 3 h ago, n2 none yet" */
        char first_scrub[SCRUB_TEXT_BYTES];
        bool scrubs_differ;
} damage_view;

/* status: the node's /status. NULL, or that of a version before 0.7, adds nothing. */
void damage_note(damage_view *v, rq_bytes node_id, const json_value *status);
void damage_show(const damage_view *v, FILE *out);
void damage_done(damage_view *v);

/* The columns of --json, and their cells. */
#define DAMAGE_COLUMNS "\"scrub_age_seconds\",\"scrub_skipped_databases\",\"repairs\""
void damage_put_cells(rq_buf *row, const json_value *status);

#endif
