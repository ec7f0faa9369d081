#include "gateway/transactions.h"

#include "base/assert.h"
#include "world.h"

typedef struct done_step { sql_statement statement; int64_t floor, value; } done_step;

typedef struct sim_transaction {
        rq_uuid id;
        bool is_unwanted;    /* its ROLLBACK came before its BEGIN */
        bool is_continued;   /* it has had a step after BEGIN */
        bool has_asked;      /* for the write lock */
        raft_index index;    /* of its snapshot */
        database_view view;
        done_step steps[TRANSACTION_STEPS_MAX];
        unsigned step_count;
} sim_transaction;

static sim_transaction *find(const sim_node *n, const rq_uuid *id) {
        sim_transaction *all = (sim_transaction *) (void *) n->requests.transactions.data;
        for (size_t i = 0; i < n->requests.transactions.size / sizeof *all; i++)
                if (rq_uuid_equal(&all[i].id, id))
                        return &all[i];
        return NULL;
}

static sim_transaction *add(sim_node *n, const rq_uuid *id) {
        rq_assert(rq_buf_append(&n->requests.transactions, &(sim_transaction) { .id = *id },
                                sizeof(sim_transaction)) >= 0);
        return find(n, id);
}

static void drop(sim_node *n, sim_transaction *t) {
        rq_buf *all = &n->requests.transactions;
        all->size -= sizeof *t;
        memmove(t, all->data + all->size, sizeof *t);
}

/* It keeps its snapshot unless its results are the same in the current state. */
static void move_to_present(world *w, const sim_node *n, sim_transaction *t) {
        database_view view = database_view_at(&w->gateways.database, n->store.now.applied);
        for (unsigned i = 0; i < t->step_count; i++)
                if (database_view_run(&view, t->steps[i].statement, t->steps[i].floor) != t->steps[i].value)
                        return;
        t->view = view;
        t->index = n->store.now.applied;
}

static bool is_contended(const world *w, const sim_node *n, sql_statement s) {
        const uint64_t since = w->gateways.database.contended_since[s.table];
        return s.kind == SQL_INSERT && since != 0 && since <= n->store.now.applied;
}

static store_reply run(world *w, const sim_node *n, sim_transaction *t, const Rq__Request *request) {
        const Rq__Interactive *step = request->interactive;
        rq_assert(request->n_statements == 1 && step->n_floors <= 1 && t->step_count < TRANSACTION_STEPS_MAX);
        const ProtobufCBinaryData *sql = &request->statements[0]->sql;
        done_step done = { .statement = statement_parse(rq_bytes_of(sql->data, sql->len)) };
        if (step->write_lock == RQ__INTERACTIVE__WRITE_LOCK__OFFERED && !t->has_asked &&
            is_contended(w, n, done.statement)) {
                t->has_asked = true;
                return (store_reply) { .refusal = RQ__REQUEST_FAILED__REASON__NEEDS_LOCK };
        }
        if (step->write_lock == RQ__INTERACTIVE__WRITE_LOCK__TAKEN)
                move_to_present(w, n, t);
        const Rq__IdFloor *floor = step->n_floors > 0 ? step->floors[0] : NULL;
        if (floor != NULL && floor->skip > 0)
                check_relative_floor(w, done.statement, t->view.count[done.statement.table]);
        if (floor != NULL)
                done.floor = floor->skip > 0 ? t->view.last_id[done.statement.table] + 1 + floor->skip : floor->id;
        done.value = database_view_run(&t->view, done.statement, done.floor);
        t->steps[t->step_count++] = done;
        store_reply reply = { .header = { .index = t->index,
                                          .status = { .transaction = TX_OPEN, .floor_count = step->n_floors,
                                                      .generated = { { done.value, 1 } } } } };
        database_put_result(&reply.payload, done.statement, done.value);
        return reply;
}

/* Packed messages can be concatenated, so each step is an entry of its own here. */
static void put_step(rq_buf *out, const done_step *done) {
        char sql[SQL_BYTES];
        Rq__SqlEntry entry = RQ__SQL_ENTRY__INIT;
        Rq__Statement statement = RQ__STATEMENT__INIT, *statements = &statement;
        Rq__TransactionStep step = RQ__TRANSACTION_STEP__INIT, *steps = &step;
        Rq__IdFloor floor = RQ__ID_FLOOR__INIT, *floors = &floor;
        statement_format(done->statement, sql);
        statement.sql = (ProtobufCBinaryData) { strlen(sql), (uint8_t *) sql };
        floor.id = done->floor;
        step.floors = &floors;
        step.n_floors = done->floor != 0;
        step.statements = 1;
        step.answers = (uint64_t) done->value;
        entry.statements = &statements;
        entry.steps = &steps;
        entry.n_statements = entry.n_steps = 1;
        rq_assert(rq_buf_reserve(out, rq__sql_entry__get_packed_size(&entry)) >= 0);
        out->size += rq__sql_entry__pack(&entry, out->data + out->size);
}

static store_reply finish(sim_node *n, sim_transaction *t, bool commits) {
        bool writes = false;
        for (unsigned i = 0; i < t->step_count; i++)
                writes |= t->steps[i].statement.kind == SQL_INSERT;
        const transaction_state state = !commits ? TX_ABORTED : writes ? TX_PREPARED : TX_COMMITTED;
        store_reply reply = { .header = { .index = t->index, .status.transaction = state } };
        for (unsigned i = 0; i < t->step_count && state == TX_PREPARED; i++)
                put_step(&reply.payload, &t->steps[i]);
        if (state != TX_PREPARED)
                rq_assert(rq_buf_append_text(&reply.payload, "{\"results\":[{}]") >= 0);
        drop(n, t);
        return reply;
}

store_reply transactions_step(world *w, sim_node *n, const Rq__Request *request) {
        const Rq__Interactive__Step step = request->interactive->step;
        rq_uuid id;
        rq_assert(request->interactive->id.len == RQ_UUID_BYTES && step <= RQ__INTERACTIVE__STEP__ROLLBACK);
        memcpy(id.bytes, request->interactive->id.data, RQ_UUID_BYTES);
        sim_transaction *t = find(n, &id);
        if (step == RQ__INTERACTIVE__STEP__BEGIN) {
                if (t != NULL && (t->is_unwanted || t->is_continued))
                        return (store_reply) { .refusal = RQ__REQUEST_FAILED__REASON__OVERLOADED };
                t = t != NULL ? t : add(n, &id); /* if its result was lost, it begins again */
                t->step_count = 0;
                move_to_present(w, n, t);
                return run(w, n, t, request);
        }
        if (t == NULL && step == RQ__INTERACTIVE__STEP__ROLLBACK)
                add(n, &id)->is_unwanted = true;
        if (t == NULL || t->is_unwanted)
                return (store_reply) { .refusal = RQ__REQUEST_FAILED__REASON__NO_TRANSACTION };
        t->is_continued = true;
        return step == RQ__INTERACTIVE__STEP__RUN ? run(w, n, t, request)
                                                  : finish(n, t, step == RQ__INTERACTIVE__STEP__COMMIT);
}
