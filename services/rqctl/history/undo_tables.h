/* Tables that were dropped come back as they were right before: as the SQL of that past state, which is loaded. */
#ifndef RQ_RQCTL_HISTORY_UNDO_TABLES_H
#define RQ_RQCTL_HISTORY_UNDO_TABLES_H

#include "client/core/answer_tree.h"
#include "task/control.h"

enum { DROPPED_MAX = 220 }; /* the node tells so many changes of the schema */

typedef struct dropped_table {
        unsigned long long index, seen;  /* of its request, and of the state that has the table */
        char *name;
        bool is_taken;                   /* another table has its name now, so it is not restored */
} dropped_table;

typedef struct dropped_tables {
        dropped_table v[DROPPED_MAX];
        size_t count;
} dropped_tables;

void dropped_tables_done(dropped_tables *d);

/* Finds the tables that these changes of the schema have dropped. It says why if it can't look;
 * the rest of the undo may go on then. False: the node lacks a table's last state, which was reported. */
bool dropped_tables_find(control *c, const json_value *schema, dropped_tables *ret_tables);

size_t dropped_tables_restorable(const dropped_tables *d);

/* Brings back those whose names are free. False: it was said why not. */
bool dropped_tables_load(control *c, const dropped_tables *all);

#endif
