#include "hrana/workspace.h"

#include <malloc.h>

#include "base/assert.h"

enum {
        LOOP_SOURCE_BYTES = 128 * 1024,
        LOOP_BYTES        = 1024 * 1024,
        USUAL_GROWTH      = 3,                /* the tree, decoded values and the output */
        SPARED_BYTES      = 24 * 1024 * 1024, /* of the budget, for the owner's other requests */
        QUIET_BYTES       = 8 * 1024 * 1024,  /* if other clients hold less, waiting for them does not help */
};

static size_t minus(size_t a, size_t b) { return a > b ? a - b : 0; }

size_t workspace_output_max(workspace *w, size_t other_bytes) {
        const size_t left = minus(w->allowed_bytes, rq_arena_size(w->arena) + other_bytes);
        w->is_cramped = left < SPOOL_BYTES_MAX;
        return w->is_cramped ? left : SPOOL_BYTES_MAX;
}

void workspace_note_output(workspace *w, size_t output_bytes) {
        rq_arena_set_limit(w->arena, minus(w->allowed_bytes, output_bytes));
}

/* Returns the size that the arena has reached. */
static size_t convert(workspace *w) {
        w->is_cramped = false;
        w->err = RQ_ENOMEM;
        if ((w->arena = rq_arena_new()) == NULL)
                return 0;
        workspace_note_output(w, w->source_bytes); /* the parser decodes a string outside of the arena */
        w->err = w->run(w);
        const size_t size = rq_arena_size(w->arena);
        w->arena = rq_arena_free(w->arena);
        return size;
}

static bool lacks_memory(const workspace *w) { return w->err == RQ_ENOMEM || (w->err == RQ_ETOOBIG && w->is_cramped); }

bool workspace_try(workspace *w) {
        if (w->source_bytes > LOOP_SOURCE_BYTES)
                return false;
        w->allowed_bytes = LOOP_BYTES;
        (void) convert(w);
        return !lacks_memory(w);
}

/* --- the thread ------------------------------------------------------------------------- */

static void run_job(rq_job *job) {
        if (convert(RQ_LIST_ENTRY(job, workspace, job)) > 4 * BUDGET_MEDIUM_BYTES)
                (void) malloc_trim(0);
}

static void on_job_done(rq_job *job);

/* The most that the running workspace can get. */
static size_t available_bytes(const converter *c) {
        const quota *q = &c->budget->quota;
        return WORKSPACE_BYTES + minus(q->limit, q->used - c->memory.amount + SPARED_BYTES);
}

static void start(converter *c, workspace *w, size_t wanted_bytes) {
        const size_t available = available_bytes(c),
                     charged = minus(wanted_bytes < available ? wanted_bytes : available, WORKSPACE_BYTES);
        budget_charge(c->budget, &c->memory, w->owner, charged);
        c->running = w;
        w->allowed_bytes = WORKSPACE_BYTES + charged;
        w->job = (rq_job) { .run = run_job, .done = on_job_done };
        rq_background_start(c->thread, &w->job, w->owner);
}

static void start_next(converter *c) {
        fair_entry *next = c->running == NULL ? fair_queue_pop(&c->waiting, NULL, NULL) : NULL;
        if (next == NULL)
                return;
        workspace *w = RQ_LIST_ENTRY(next, workspace, entry);
        start(c, w, USUAL_GROWTH * w->source_bytes);
}

static void on_job_done(rq_job *job) {
        workspace *w = RQ_LIST_ENTRY(job, workspace, job);
        converter *c = w->converter;
        if (lacks_memory(w) && !w->is_abandoned && available_bytes(c) > w->allowed_bytes + QUIET_BYTES) {
                start(c, w, SIZE_MAX);
                return;
        }
        budget_release(c->budget, &c->memory);
        if (lacks_memory(w))
                w->err = c->budget->quota.used > w->source_bytes + QUIET_BYTES ? RQ_EFULL : RQ_ETOOBIG;
        w->is_queued = false;
        w->done(w); /* before the next one starts, so that its output is charged */
        c->running = NULL;
        start_next(c);
}

void workspace_queue(workspace *w, converter *c, uint64_t owner) {
        rq_assert(!w->is_queued);
        w->converter = c;
        w->owner = owner;
        w->is_queued = true;
        fair_queue_push(&c->waiting, &w->entry, owner);
        start_next(c);
}

void workspace_abandon(workspace *w) {
        rq_assert(w->is_queued);
        w->is_abandoned = true;
        if (!fair_entry_is_queued(&w->entry))
                return;
        fair_queue_remove(&w->converter->waiting, &w->entry);
        w->is_queued = false;
        w->done(w);
}

rq_err converter_init(converter *c, rq_loop *loop, client_budget *budget) {
        *c = (converter) { .budget = budget };
        fair_queue_init(&c->waiting);
        return rq_background_new(loop, "converter", &c->thread);
}

void converter_done(converter *c) {
        rq_assert(c->waiting.count == 0 && (c->running == NULL || c->running->is_abandoned));
        if (c->running != NULL && rq_background_cancel(c->thread, &c->running->job))
                on_job_done(&c->running->job);
        c->thread = rq_background_free(c->thread);
        fair_queue_done(&c->waiting);
}
