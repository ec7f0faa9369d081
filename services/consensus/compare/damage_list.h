/* The damaged databases that a comparison (comparison.h) has found, on any member. */
#ifndef RQ_CONSENSUS_DAMAGE_LIST_H
#define RQ_CONSENSUS_DAMAGE_LIST_H

#include <jansson.h>

#include "context/context.h"

enum { DAMAGE_LIST_MAX = 100 };

typedef struct damage_finding {
        raft_id node;
        uint64_t database;
        char name[DATABASE_NAME_BYTES_MAX + 1]; /* empty: the default database, or unknown */
        char cause[REPORT_CAUSE_TEXT_MAX + 1];
        report_state state;
        bool has_source;                        /* another member's copy is intact */
} damage_finding;

/* {0} is empty. */
typedef struct damage_list {
        size_t count, more_count;
        damage_finding v[DAMAGE_LIST_MAX];
} damage_list;

/* report: that of the member. */
void damage_list_add(damage_list *list, raft_id node, uint64_t database, const char *name,
                     const repair_report *report);
void damage_list_note_source(damage_list *list, uint64_t database);

/* A JSON array, which is the caller's. */
json_t *damage_list_describe(const damage_list *list, const node_context *node);

#endif
