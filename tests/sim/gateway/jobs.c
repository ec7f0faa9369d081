#include "gateway/jobs.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "load_chunk.h"
#include "world.h"

enum {
        ATTEMPTS_MAX     = 4,
        LARGE_LOADS_MAX  = 4,                 /* in a run: each takes as long as thousands of other steps */
        PROMPT_US        = 200,               /* between two steps of a transaction */
        CALM_TIMEOUT_US  = 30 * 1000 * 1000,
        GRACE_US         = 7 * 1000 * 1000,   /* before its timeout begins, it may wait for two reads of the users */
};

static bool misbehaves(world *w) { return !w->healed && world_chance(w, w->gateways.misbehavior); }

static void plan_for(world *w, const sim_call *c, event_type type, uint64_t after_us) {
        world_plan(w, after_us, (event) { .type = type, .node = TRACE_NOBODY, .number = c->socket.number });
}

static void plan_client(world *w, uint32_t client) {
        world_plan(w, world_random(w, 2 * w->tuning.think_us + 1),
                   (event) { .type = EVENT_JOB, .node = TRACE_NOBODY, .number = client });
}

void jobs_start_clients(world *w) {
        for (uint32_t i = 0; i < w->tuning.clients; i++)
                plan_client(w, i);
        w->gateways.active += w->tuning.clients;
}

/* Many requests go to the leader, as those of a proxy do. */
static unsigned choose_node(world *w) {
        const sim_node *leader = faults_leader(w);
        if (world_chance(w, 400) && leader != NULL && !leader->witness)
                return leader->number;
        for (;;) {
                const sim_node *n = w->nodes[world_random(w, w->node_count)];
                if (!n->witness && (w->gateways.phase != PHASE_CALM || checks_is_member(w, n->id)))
                        return n->number;
        }
}

/* --- requests ---------------------------------------------------------------- */

static void send_call(world *w, sim_call *c, unsigned node, const call_request *request) {
        static const uint64_t timeouts_ms[] = { 20, 300, 2000, 2000, 8000, 30000 };
        c->timeout_us = w->healed ? CALM_TIMEOUT_US : 1000 * timeouts_ms[world_random(w, 6)];
        calls_send(w, c, node, request);
        /* A response that has begun gets the timeout again for its next chunk. */
        plan_for(w, c, EVENT_CALL_OVERDUE, (2 * c->timeout_us + GRACE_US) / w->tuning.pace);
        if (misbehaves(w))
                plan_for(w, c, EVENT_IMPATIENCE, world_random(w, world_chance(w, 500) ? 1000 : 30000));
}

/* prefix: before the statement. */
static void send_statement(world *w, sim_call *c, const char *path, const char *parameters, const char *prefix) {
        char sql[SQL_BYTES], body[2 * SQL_BYTES + PADDING_BYTES_MAX];
        const int padding = c->statement.kind == SQL_INSERT ? (int) world_random(w, w->gateways.padding_bytes) : 0;
        c->statement.request = c->socket.number;
        statement_format(c->statement, sql);
        (void) snprintf(body, sizeof body, "[\"%s%s%*s\"]", prefix, sql, padding, "");
        send_call(w, c, c->job->node, &(call_request) { "POST", path, parameters, rq_bytes_text(body) });
}

static void send_load(world *w, sim_call *c) {
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        char sql[SQL_BYTES];
        c->statement.request = c->socket.number;
        statement_format(c->statement, sql);
        rq_assert(rq_buf_printf(&body, "%s;%*s", sql, c->job->is_large ? LOAD_CHUNK_DATA_BYTES + 100 : 0, "") >= 0);
        send_call(w, c, c->job->node, &(call_request) { "POST", "/db/load", "", rq_buf_bytes(&body) });
}

static void send_attempt(world *w, sim_job *job) {
        static const char *const levels[] = { "&level=none", "&level=weak", "&level=linearizable", "&level=strong" };
        sim_call *c = calls_add(w, job, CALL_ALONE);
        const uint64_t dice = world_random(w, 4);
        job->attempts++;
        c->statement = (sql_statement) { .kind = job->kind == JOB_READ ? SQL_COUNT : SQL_INSERT, .table = job->table };
        c->may_be_stale = dice == 0;
        if (job->kind == JOB_READ)
                send_statement(w, c, "/db/query", levels[dice], "");
        else if (job->kind == JOB_LOAD)
                send_load(w, c);
        else if (job->kind == JOB_QUEUED)
                send_statement(w, c, "/db/execute", job->waits ? "&queue&wait" : "&queue", "");
        else if (dice == 0) /* by its first word, it may be a read */
                send_statement(w, c, "/db/request", "", "WITH x AS (SELECT 1) ");
        else
                send_statement(w, c, "/db/execute", "", "");
}

/* In an orderly run, a concurrent transaction reads nothing that could change, and has the usual size. */
static sql_statement choose_step(world *w, const sim_job *job) {
        if (job->mode == BEGIN_CONCURRENT && w->gateways.is_orderly)
                return (sql_statement) { job->steps_left == 1 ? SQL_INSERT : SQL_CONSTANT, job->table, 0 };
        const bool inserts = job->steps_left == 1 ? world_chance(w, 900) : world_chance(w, 400);
        return (sql_statement) { .kind = inserts ? SQL_INSERT : world_chance(w, 700) ? SQL_COUNT : SQL_CONSTANT,
                                 .table = (unsigned) world_random(w, TABLES) };
}

static void send_begin(world *w, sim_job *job) {
        static const char *const modes[] = { [BEGIN_DEFERRED] = "", [BEGIN_IMMEDIATE] = "&write",
                                             [BEGIN_CONCURRENT] = "&concurrent" };
        sim_call *c = calls_add(w, job, CALL_BEGIN);
        job->steps_left = 1 + (unsigned) world_random(w, 3);
        c->statement = choose_step(w, job);
        job->steps_left--;
        const bool takes_lock = job->mode == BEGIN_IMMEDIATE || c->statement.kind == SQL_INSERT;
        job->may_conflict = job->mode == BEGIN_CONCURRENT ? !w->gateways.is_orderly : !takes_lock;
        send_statement(w, c, "/db/tx", modes[job->mode], "");
}

static void send_in_transaction(world *w, sim_job *job, call_role role, unsigned node) {
        char path[32 + TRANSACTION_NAME_BYTES];
        sim_call *c = calls_add(w, job, role);
        (void) snprintf(path, sizeof path, "/db/tx/%s%s", job->name, role == CALL_COMMIT ? "/commit" : "");
        job->attempts += role == CALL_COMMIT;
        if (role != CALL_STEP) {
                send_call(w, c, node, &(call_request) { role == CALL_COMMIT ? "POST" : "DELETE", path, "", {0} });
                return;
        }
        c->statement = choose_step(w, job);
        job->steps_left--;
        send_statement(w, c, path, "", "");
}

/* --- jobs -------------------------------------------------------------------- */

static sim_job *start(world *w, sim_job wanted) {
        sim_job *job = malloc(sizeof *job);
        rq_assert(job != NULL);
        *job = wanted;
        job->table = (unsigned) world_random(w, TABLES);
        job->is_calm = w->gateways.phase >= PHASE_ALONE;
        w->gateways.jobs++;
        (job->kind == JOB_TRANSACTION ? send_begin : send_attempt)(w, job);
        return job;
}

const sim_job *jobs_probe(world *w, job_kind kind, unsigned node) {
        w->gateways.active++;
        return start(w, (sim_job) { .kind = kind, .client = CLIENT_NONE, .node = node, .mode = BEGIN_IMMEDIATE });
}

static job_kind choose_kind(world *w) {
        const uint32_t *weights = w->gateways.job_weights;
        uint32_t all = 0;
        for (int i = 0; i < JOB_KINDS; i++)
                all += weights[i];
        int kind = 0;
        for (uint64_t dice = world_random(w, all); dice >= weights[kind]; kind++)
                dice -= weights[kind];
        return (job_kind) kind;
}

void jobs_on_client(world *w, const event *e) {
        gateway_mode *g = &w->gateways;
        if (g->phase == PHASE_CALM ? g->jobs >= g->jobs_max : w->healed) {
                g->active--;
                return;
        }
        sim_job job = { .kind = choose_kind(w), .client = (uint32_t) e->number };
        if (g->is_orderly && w->healed && job.kind != JOB_READ) /* a plain insert can make floors collide */
                job.kind = JOB_TRANSACTION;
        job.node = choose_node(w);
        job.has_key = job.kind != JOB_READ && job.kind != JOB_TRANSACTION && world_chance(w, g->keys);
        job.waits = world_chance(w, 600);
        job.is_large = job.kind == JOB_LOAD && g->has_large_loads && !w->healed && g->large_loads++ < LARGE_LOADS_MAX;
        job.mode = g->is_orderly ? (world_chance(w, 750) ? BEGIN_CONCURRENT : BEGIN_IMMEDIATE)
                                 : (begin_mode) world_random(w, 3);
        (void) start(w, job);
}

static void end_job(world *w, const sim_job *job) {
        if (job->client == CLIENT_NONE)
                w->gateways.active--;
        else
                plan_client(w, job->client);
}

static bool may_retry(const sim_job *job) { return job->client != CLIENT_NONE && job->attempts < ATTEMPTS_MAX; }

static void continue_transaction(world *w, const sim_call *last) {
        sim_job *job = last->job;
        const bool has_failed = last->state != CALL_SUCCEEDED;
        if (last->role == CALL_COMMIT && has_failed && !job->is_aborted && may_retry(job))
                send_in_transaction(w, job, CALL_COMMIT, world_chance(w, 500) ? job->node : choose_node(w));
        else if (last->role == CALL_COMMIT || last->role == CALL_ROLLBACK || job->name[0] == '\0' || misbehaves(w))
                end_job(w, job);
        else if (job->client != CLIENT_NONE && world_chance(w, has_failed ? 500 : 50))
                send_in_transaction(w, job, CALL_ROLLBACK, job->node);
        else
                send_in_transaction(w, job, job->steps_left > 0 ? CALL_STEP : CALL_COMMIT, job->node);
}

void jobs_on_continue(world *w, sim_call *last) {
        sim_job *job = last->job;
        if (job->kind == JOB_TRANSACTION) {
                continue_transaction(w, last);
        } else if (last->state != CALL_SUCCEEDED && (job->has_key || last->state == CALL_REFUSED) && may_retry(job) &&
                   !job->is_large) {
                job->node = choose_node(w);
                send_attempt(w, job);
        } else {
                end_job(w, job);
        }
}

static void on_ended(world *w, const sim_call *c) {
        const uint64_t longest_us = misbehaves(w) ? 2 * LOCK_TIMEOUT_US / w->tuning.pace
                                    : c->state == CALL_SUCCEEDED ? PROMPT_US : 4 * w->tuning.think_us;
        c->job->has_succeeded |= c->state == CALL_SUCCEEDED && (c->role == CALL_ALONE || c->role == CALL_COMMIT);
        plan_for(w, c, EVENT_CONTINUE, world_random(w, longest_us));
}

void jobs_on_response(world *w, sim_call *c) {
        if (calls_on_response(w, c))
                on_ended(w, c);
}

void jobs_on_impatience(world *w, sim_call *c) {
        if (calls_abandon(w, c))
                on_ended(w, c);
}

void jobs_on_overdue(world *w, sim_call *c) {
        if (c->state == CALL_PENDING)
                check_call_overdue(w, c);
        jobs_on_impatience(w, c);
}
