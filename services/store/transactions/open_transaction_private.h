/* Shared by the parts of open_transaction.h: open_transaction.c, quick_steps.c and replay.c. */
#ifndef RQ_STORE_OPEN_TRANSACTION_PRIVATE_H
#define RQ_STORE_OPEN_TRANSACTION_PRIVATE_H

#include "base/clock.h"
#include "execute/request_run.h"
#include "share/global_quota.h"
#include "sqlite/id_floors.h"
#include "storage/view.h"
#include "transactions/open_transaction.h"
#include "transactions/session_tables.h"

struct open_transaction {
        view *view;
        const applier *applier;
        int folder_fd;           /* of its database */
        obstacle nothing;        /* no entry is left out here */
        entry_context context;
        bool prepared, begun;
        bool schema_changed;     /* by the transaction itself */
        bool suspect;            /* a failure may have left something wrong in the connection's memory */
        uint64_t schema_index, index, clock_us;
        uint64_t cluster_time_us; /* of its latest step */
        uint64_t settings_index; /* the applier's, when it began */
        uint64_t seed;           /* of the latest step; 0: there was none */
        uint64_t vm_steps;       /* of all its statements */
        rq_buf entry;            /* the entry that it becomes, field by field */
        request_run run;
        session_notes notes;     /* of its session, if run.notes isn't NULL */
        session_tables tables;
        quota_hold savepoints;   /* of RESOURCE_READ_MEMORY */
        bool once;               /* the statements stand for themselves, and may yet become an entry */
        const char *request_problem; /* of such statements as a whole, or NULL */
        char problem[TRANSACTION_PROBLEM_BYTES];
        bool is_concurrent;      /* as its BEGIN has said */
        bool answer_is_entry;
        bool commits_setting;    /* its commit changes the session's state, and has no entry that would return that */

        /* For steps on the loop's thread. */
        struct { rq_buf rights; uint32_t feature_level; } rules; /* of its first step */
        uint64_t spent_us;       /* by all its steps */
        bool may_try;            /* all steps have succeeded under those rules, and no try was abandoned */
        bool needs_replay;       /* a try was abandoned: only the snapshot and the entry are valid */

        /* For the step at hand. */
        const Rq__Request *query;
        id_floors ids;
        rq_buf before_writes;    /* execute/duplicate_keys.h */
        const atomic_bool *stop;
        uint64_t deadline_us, rows, bytes_sent;
        transaction_send send;
        void *send_arg;
        const char *over;        /* why the answer is larger than the request allows; NULL: it isn't */
        bool gave_up;
};

/* The current time, also where this machine's clock is known to be wrong. */
static inline uint64_t step_time_us(const Rq__Interactive *step) {
        return step->clock_start_us == 0 ? rq_clock_wall_us() : step->clock_start_us + rq_clock_mono_us();
}

typedef struct step_io {
        const atomic_bool *stop;
        transaction_send send;
        void *arg;
        uint64_t timeout_us; /* 0: none */
        run_counting counting;
} step_io;

/* The phases of a step, in their order. The first returns a problem, or NULL. Only the last one adds the step to the
 * entry, or ends the transaction. */
const char *open_transaction_enter(open_transaction *t, const Rq__Request *query);
void open_transaction_advance_clock(open_transaction *t, const Rq__Request *query);
void open_transaction_execute(open_transaction *t, const Rq__Request *query, const step_io *io);
transaction_outcome open_transaction_conclude(open_transaction *t);

/* Whether the query has the rights and the feature level of the first step. */
bool open_transaction_has_rules_of(const open_transaction *t, const Rq__Request *query);

/* Undoes all steps, and empties the entry. The snapshot stays. After an error, the transaction is rolled back. */
rq_err open_transaction_rewind(open_transaction *t);
/* If the transaction belongs to a session, so does its entry. That comes first. Returns a problem, or NULL. */
const char *open_transaction_begin_entry(open_transaction *t, const Rq__Session *session);
/* Returns to the state before an abandoned try, if there was one. Returns a problem, or NULL. */
const char *open_transaction_restore(open_transaction *t);

#endif
