/* Converts a Hrana message between a client's form and a node's, in bounded memory.
 *
 * A small request is converted on the loop. Any other waits for the converter's thread, which takes one at a time, in
 * turn by owner. It has WORKSPACE_BYTES beyond the budget. That is more than the reserve, so a neighbor always finds
 * space. What it needs in addition is charged beforehand: first an estimate, and if that was too low, all that is
 * left. */
#ifndef RQ_PROXY_HRANA_WORKSPACE_H
#define RQ_PROXY_HRANA_WORKSPACE_H

#include "arena.h"
#include "loop/background.h"
#include "state/spool.h"

enum {
        WORKSPACE_BYTES               = 64 * 1024 * 1024,
        WORKSPACE_LOOP_RESPONSE_BYTES = 512 * 1024, /* a response up to this size needs no workspace */
};

typedef struct workspace workspace;

typedef struct converter {
        client_budget *budget;
        rq_background *thread;
        fair_queue waiting;
        workspace *running;
        quota_hold memory; /* of that one */
} converter;

/* Embed it next to the input and the output. The owner sets the first three members, and zeroes the rest. */
struct workspace {
        /* Is called again with more memory if that ran out, so it must leave no output after an error. */
        rq_err (*run)(workspace *w);
        void (*done)(workspace *w); /* on the loop, after workspace_queue() */
        size_t source_bytes;        /* of a request, which are charged already; 0 for a response */

        rq_arena *arena;            /* during run */
        rq_err err;                 /* of run. If memory ran out: RQ_EFULL if it may fit later, else RQ_ETOOBIG */
        bool is_queued;             /* until done is called */
        bool is_abandoned;

        /* Private. */
        converter *converter;
        uint64_t owner;
        fair_entry entry;
        rq_job job;
        size_t allowed_bytes;
        bool is_cramped;            /* allowed_bytes, and not the limit of a request, bounds the output */
};

/* Errors: those of rq_background_new(). */
rq_err converter_init(converter *c, rq_loop *loop, client_budget *budget);
/* All workspaces must be abandoned. Waits for the running one. */
void converter_done(converter *c);

/* Converts a request at once. False: it is too large for the loop. */
bool workspace_try(workspace *w);

/* The loop must leave the input and the output alone until done. */
void workspace_queue(workspace *w, converter *c, uint64_t owner);

/* For one that is queued. done is still called, possibly at once and without run. */
void workspace_abandon(workspace *w);

/* For run: the size that the output may reach, next to the arena and other_bytes. */
size_t workspace_output_max(workspace *w, size_t other_bytes);

/* For run: keeps the arena from growing into the space that the output has taken. */
void workspace_note_output(workspace *w, size_t output_bytes);

#endif
