/* The privileges that a statement needs (docs/internals/access.md). They are recorded while SQLite prepares it, don't
 * depend on the user, and are compared with a request's rights before each run. Part of statements.h. */
#ifndef RQ_STORE_NEEDS_H
#define RQ_STORE_NEEDS_H

#include <stdbool.h>

#include "base/bytes.h"
#include "rights.h"

enum { DENIAL_BYTES = 512 };

typedef struct needs {
        unsigned database;     /* privileges */
        unsigned on_tables;    /* the union of those in `tables` */
        bool reads_view;       /* of the main schema */
        bool may_reveal;       /* it has an expression whose failure may depend on a value, or quote it */
        bool has_barriers;     /* it was prepared with its views as optimization barriers */
        bool searches_vectors; /* it names vector_top_k(), whose table is known only when it runs */
        rq_bytes tables;
} needs;

/* {0} is ready. */
typedef struct needs_recorder {
        bool with_barriers; /* the owner's */
        uint32_t level;     /* likewise: the feature level whose rules for pragmas apply */
        bool out_of_memory;
        needs seen;         /* valid until the next use is noted */
        rq_buf tables;
} needs_recorder;

/* Forgets the last statement. */
void needs_recorder_reset(needs_recorder *r);
void needs_recorder_done(needs_recorder *r);

/* Takes the arguments of a sqlite_use_hook, and returns its result. */
int needs_note(needs_recorder *r, int use, const char *name, const char *second, int flags);
/* Whether the statement itself reads a view of the main schema: the place of a barrier. */
bool needs_is_view_read(int use, int flags);

/* One allocation, for free(). NULL: out of memory. */
needs *needs_copy(const needs *n);

/* A view may filter rows that this user can't read otherwise. */
static inline bool needs_want_barriers(const needs *n, const rights *r) {
        return n->reads_view && n->may_reveal && (rights_on_database(r) & PRIVILEGE_SELECT) == 0;
}

/* Both return false if the rights don't suffice, and then write a message that names the missing privileges. */
bool needs_are_met(const needs *n, const rights *r, char denial[static DENIAL_BYTES]);
/* table: NULL for the database. */
bool need_is_met(const rq_bytes *table, unsigned privileges, const rights *r, char denial[static DENIAL_BYTES]);

#endif
