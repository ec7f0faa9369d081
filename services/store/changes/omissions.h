/* What the requests of an undo have changed outside the rows that it tries to revert (docs/undo.md). The preview and
 * the result have the same list. Pure. */
#ifndef RQ_STORE_OMISSIONS_H
#define RQ_STORE_OMISSIONS_H

#include "changes/change_json.h"
#include "changes/change_walk.h"

enum { OMISSIONS_MAX = 100, OMISSION_TEXT_BYTES = 200 };

/* The texts are borrowed. */
typedef struct omission {
        omission_kind kind;
        uint64_t index;  /* the first request that changed it; 0: unknown */
        rq_bytes name;
        rq_bytes detail; /* see omission_kind */
} omission;

/* {0} is empty. It keeps OMISSIONS_MAX of each kind, so that no kind hides another. */
typedef struct omissions {
        rq_buf listed;
        size_t selected;     /* so many of them stay, whether or not the current request is selected */
        uint64_t index;      /* of the current request */
        bool is_selected;
        rq_err error;        /* the first failure: RQ_ENOMEM */
} omissions;

void omissions_done(omissions *o);

/* Copies it, with shortened texts, unless it is listed already. */
void omissions_add(omissions *o, omission one);
void omissions_remove(omissions *o, omission_kind kind, rq_bytes name);

/* With a filter, only requests that changed one of its tables matter. Call omissions_visit() for each change in order,
 * before adding what it omits, and omissions_end() after the last. is_wanted: its table is selected. */
void omissions_visit(omissions *o, uint64_t index, bool is_wanted);
void omissions_end(omissions *o);
/* Visits a change that is not of a row. Adds it, unless it is a schema change. */
void omissions_visit_other(omissions *o, const change_item *item, const change_filter *filter);

size_t omissions_count(const omissions *o);
omission omissions_at(const omissions *o, size_t i); /* borrowed until the list changes */

/* Appends ,"omitted":[...] unless the list is empty. Errors: RQ_ENOMEM, also of earlier calls. */
rq_err omissions_write(const omissions *o, rq_buf *out);

#endif
