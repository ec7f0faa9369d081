/* BEGIN, COMMIT, SAVEPOINT and the like within one request: what is open, and what each of them
 * comes to. The rules and words are SQLite's (sqlite.org/lang_transaction, lang_savepoint), but
 * nothing outlives the request. It only decides: its caller does what the move says, and then calls
 * transaction_stack_moved(). */
#ifndef RQ_STORE_TRANSACTION_STACK_H
#define RQ_STORE_TRANSACTION_STACK_H

#include <stdbool.h>
#include <stdint.h>

enum {
        SAVEPOINTS_MAX     = 64,  /* that are open at a time */
        SAVEPOINT_NAME_MAX = 128, /* bytes */
        MOVE_PROBLEM_BYTES = SAVEPOINT_NAME_MAX + 96,
};

/* What a statement says. */
typedef enum control_kind {
        CONTROL_NONE, CONTROL_BEGIN, CONTROL_COMMIT, CONTROL_ROLLBACK,
        CONTROL_SAVEPOINT, CONTROL_RELEASE, CONTROL_ROLLBACK_TO,
} control_kind;

typedef struct transaction_stack {
        bool by_parameter; /* opened by the request's `transaction`, which also ends it */
        bool in_steps;     /* it goes on after the request: whoever sends the requests ends it */
        bool open;         /* opened by BEGIN or by a first SAVEPOINT */
        bool begun;        /* opened by BEGIN: RELEASE of the first savepoint doesn't end it */
        bool reads_only;   /* opened by BEGIN TRANSACTION READONLY; the caller sets it */
        uint32_t depth;    /* number of savepoints; they are numbered 1..depth */
        char names[SAVEPOINTS_MAX][SAVEPOINT_NAME_MAX + 1];
} transaction_stack;

typedef struct transaction_move {
        control_kind kind;
        bool opens;        /* a transaction begins, before a savepoint does */
        bool closes;       /* the transaction ends; else only the savepoint is meant */
        bool undoes;       /* what was done since then is undone */
        uint32_t savepoint; /* 0: none */
} transaction_move;

/* A request begins. */
void transaction_stack_begin(transaction_stack *s, bool by_parameter);

/* Says what a statement comes to. problem: "", or an error as a text for the client, and then there
 * is nothing to do. name: that of a savepoint, else ignored. */
transaction_move transaction_stack_move(const transaction_stack *s, control_kind kind, const char *name,
                                        char problem[static MOVE_PROBLEM_BYTES]);
void transaction_stack_moved(transaction_stack *s, const transaction_move *move, const char *name);

/* A statement (OR ROLLBACK, RAISE(ROLLBACK)) has ended what was open, if anything was. */
void transaction_stack_ended(transaction_stack *s);

/* The error of a request that ends with an open transaction. */
extern const char transaction_left_open[];

#endif
