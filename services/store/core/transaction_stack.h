/* BEGIN, COMMIT, SAVEPOINT and the like within one request: what is open, and what each of them
 * comes to. The rules and words are SQLite's (sqlite.org/lang_transaction, lang_savepoint), but
 * nothing outlives the request. It only decides: its caller does what the move says, and then calls
 * transaction_stack_moved(). */
#ifndef RQ_STORE_TRANSACTION_STACK_H
#define RQ_STORE_TRANSACTION_STACK_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "core/pragmas.h"

enum {
        SAVEPOINTS_OF_0_5  = 64,  /* that may be open at a time, unless is_unlimited */
        SAVEPOINT_NAME_MAX = 128, /* bytes */
        MOVE_PROBLEM_BYTES = SAVEPOINT_NAME_MAX + 96,

        /* Memory is estimated, so that all nodes refuse the same savepoint. */
        SAVEPOINTS_BYTES_MAX   = 64 * 1024 * 1024,
        SAVEPOINT_BYTES        = 32,  /* and its name */
        SQLITE_SAVEPOINT_BYTES = 600, /* more, unless it shares SQLite's savepoint with the previous one */
};

/* What a statement says. */
typedef enum control_kind {
        CONTROL_NONE, CONTROL_BEGIN, CONTROL_COMMIT, CONTROL_ROLLBACK,
        CONTROL_SAVEPOINT, CONTROL_RELEASE, CONTROL_ROLLBACK_TO,
} control_kind;

/* {0} is ready. It holds memory from a savepoint until transaction_stack_ended().
 * Each of SQLite's savepoints slows down every later write, so consecutive ones with no write between them share one.
 * That is what a series of SAVEPOINT, a failed statement and ROLLBACK TO leaves. */
typedef struct transaction_stack {
        bool is_unlimited; /* SQL_RULES_0_6: only memory limits savepoints; the owner sets it */
        bool is_unwritten; /* since the newest savepoint; the caller clears it before a statement that may write */
        bool by_parameter; /* opened by the request's `transaction`, which also ends it */
        bool in_steps;     /* it goes on after the request: whoever sends the requests ends it */
        bool open;         /* opened by BEGIN or by a first SAVEPOINT */
        bool begun;        /* opened by BEGIN: RELEASE of the first savepoint doesn't end it */
        bool reads_only;   /* opened by BEGIN TRANSACTION READONLY; the caller sets it */
        uint32_t depth;    /* number of savepoints */
        uint32_t sqlite_depth; /* number of those in SQLite, which are numbered from 1 */

        /* Private. */
        uint32_t capacity;
        struct savepoint *savepoints;
        uint32_t *buckets; /* `capacity` chains by name, each from the newest to the oldest */
        rq_buf names;
} transaction_stack;

typedef struct transaction_move {
        control_kind kind;
        bool opens;        /* a transaction begins, before a savepoint does */
        bool closes;       /* the transaction ends; else only the savepoint is meant */
        bool undoes;       /* what was done since then is undone */
        uint32_t savepoint; /* the number of SQLite's savepoint to create, release or roll back to; 0: none */
        uint32_t depth;     /* of the stack afterwards */
        keys_choice keys;   /* the caller sets it for SAVEPOINT, and ROLLBACK TO returns it */
} transaction_move;

/* A request begins. */
void transaction_stack_begin(transaction_stack *s, bool by_parameter);

/* Says what a statement comes to. problem: "", or an error as a text for the client, and then there
 * is nothing to do. name: that of a savepoint, else ignored. */
transaction_move transaction_stack_move(const transaction_stack *s, control_kind kind, const char *name,
                                        char problem[static MOVE_PROBLEM_BYTES]);
/* Errors: RQ_ENOMEM, with the new savepoint missing. */
rq_err transaction_stack_moved(transaction_stack *s, const transaction_move *move, const char *name);

/* The estimated memory of the open savepoints. */
uint64_t transaction_stack_bytes(const transaction_stack *s);

/* A statement (OR ROLLBACK, RAISE(ROLLBACK)) has ended what was open, if anything was. Frees the memory. */
void transaction_stack_ended(transaction_stack *s);

/* The error of a request that ends with an open transaction. */
extern const char transaction_left_open[];

#endif
