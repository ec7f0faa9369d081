/* Gateway mode: each node also runs production's gateway, and the clients speak HTTP
 * (docs/internals/simulator.md#real-gateways). */
#ifndef RQ_SIM_GATEWAY_MODE_H
#define RQ_SIM_GATEWAY_MODE_H

#include "gateway/calls.h"
#include "gateway/service_faults.h"

enum { LOCK_TIMEOUT_US = 5 * 1000 * 1000 }; /* -transaction-turn-timeout, by the nodes' clocks */

enum { PADDING_BYTES_MAX = 16000 };

/* In their order. All but the first come after the faults are healed. */
typedef enum gateway_phase {
        PHASE_FAULTS,   /* until the clients have finished their jobs */
        PHASE_FREEING,  /* until the lock is free, and all gateways are idle */
        PHASE_PROBING,  /* each node gets a write, a read and a transaction, until these succeed */
        PHASE_RESTING,  /* until the gateways have forgotten the faults */
        PHASE_ALONE,    /* the same probes, which must succeed quickly */
        PHASE_CALM,     /* the clients run again */
        PHASE_ENDING,   /* until all gateways are idle */
        PHASE_DONE,
} gateway_phase;

typedef struct gateway_mode {
        /* Chosen by the seed. The rates are in 1000. */
        uint32_t job_weights[JOB_KINDS];
        unsigned keys, misbehavior, late_frames;
        uint32_t queue_capacity;
        uint64_t padding_bytes;    /* after an insert, at most; it makes the log grow */
        uint64_t apply_us;         /* that a store may take more for a batch */
        bool has_priority;         /* the first node has, so leadership returns to it */
        bool has_large_loads;
        bool is_orderly;           /* the workload is one in which concurrent transactions never conflict */
        service_faults faults;

        sim_database database;
        rq_buf calls;              /* pointers to sim_call */
        int64_t known_rows[TABLES]; /* the most that any response has shown */
        unsigned active;           /* clients and probes */
        uint64_t jobs, jobs_max, large_loads;

        gateway_phase phase;
        bool has_skewed_floor[TABLES]; /* in the calm phase: check_relative_floor() */
        uint64_t idle_since_us;    /* no gateway has had a request since then; 0: one has */
        unsigned probes_done;
        const sim_job *probe;      /* the last one */
        uint64_t calm_leaders, calm_timeouts; /* leader changes and lock timeouts before the calm phases */

        uint64_t outcomes[CALL_UNKNOWN + 1], conflicts;
} gateway_mode;

/* mode.c */
void gateways_tune(world *w);      /* before the nodes exist */
void gateways_start(world *w);
void gateways_done(world *w);
bool gateways_handle(world *w, const event *e); /* false: it was postponed, since its process is paused */

/* phases.c. Called while the healed cluster has one leader. True: the last phase is over. */
bool gateways_advance(world *w);
bool gateways_are_calm(const world *w); /* no election has disturbed the calm phases */

/* check_calls.c */
void check_row_added(world *w, const table_row *row, int64_t count);
void check_relative_floor(world *w, sql_statement insert, int64_t rows); /* that its view has */
void check_response_form(world *w, const sim_call *c, unsigned status, const char *body);
void check_call_ended(world *w, const sim_call *c);
void check_call_overdue(world *w, const sim_call *c);
void check_calls_at_end(world *w);

#endif
