/* What sessions need to know about their SQL. These functions depend on nothing but their arguments, so large inputs
 * are planned on a thread (request/scanning.h). A run is a list of statements (messages/statement.h), each of which may
 * be a text of several. */
#ifndef RQ_GATEWAY_SESSION_PLAN_H
#define RQ_GATEWAY_SESSION_PLAN_H

#include "core/sql_hint.h"

/* --- a request as a whole ------------------------------------------------------------- */

typedef struct request_plan {
        bool has_token;      /* input: it has the parameter `session` */

        bool needs_session;  /* with has_token: it leaves a transaction open, may create a temporary object, or only
                              * changes a setting */
        bool only_reads;     /* sql_only_reads() holds for all statements */
        bool only_ends;      /* sql_ends_transaction() does */
        bool is_one_setting;
} request_plan;

void plan_request(rq_bytes run, request_plan *plan);

bool plan_may_make_temporary(rq_bytes run);

/* --- the next statements of a request --------------------------------------------------- */

#define CUT_UNKNOWN SIZE_MAX

typedef struct step_plan {
        /* Input. */
        size_t at;
        bool open;           /* a transaction is */
        bool needs_cut;      /* also if this is the last statement */
        bool only_rollback;  /* any other statement is refused, and needs no plan */
        bool as_query;
        /* Input and output: cut_run(). It is found once per request, at its first step outside of a transaction. */
        size_t cut;

        rq_bytes sql;        /* of the first statement */
        size_t next;         /* the offset after it */
        bool is_empty, is_rollback;
        bool only_moves;     /* with as_query: it only begins or ends transactions and savepoints */
        size_t end;          /* after the statements that can be one call; at least next */
        rq_bytes writer;     /* the first of them that may write; empty: none */
} step_plan;

/* False: it would have to scan beyond the offset limit. The plan can then be passed again. */
bool plan_step(rq_bytes run, size_t limit, step_plan *plan);

/* --- one text ---------------------------------------------------------------------------- */

typedef struct text_plan {
        rq_bytes savepoint;  /* that the text names */
        sql_move move;
        sql_begin_mode mode; /* of a BEGIN */
        bool is_mistyped;    /* a BEGIN with the error in begin_error */
        sql_setting setting;
        sql_setting_act act;
        bool may_be_read, is_plain_read;
        char begin_error[SQL_BEGIN_ERROR_BYTES];
} text_plan;

void plan_text(rq_bytes sql, text_plan *ret_plan);

#endif
