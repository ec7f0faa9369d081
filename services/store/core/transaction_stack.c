#include "core/transaction_stack.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/keyed_hash.h"

const char transaction_left_open[] = "the request left a transaction open, and it was rolled back: end it in the same "
                                     "request, or use the parameter 'transaction' or 'session'";

static void say(char problem[static MOVE_PROBLEM_BYTES], const char *text) {
        (void) snprintf(problem, MOVE_PROBLEM_BYTES, "%s", text);
}

static bool is_open(const transaction_stack *s) { return s->open || s->by_parameter; }

/* --- savepoints by name. Positions count from 1, and 0 is none ---------------------------- */

typedef struct savepoint {
        uint32_t name_at, hash;
        uint32_t older;  /* the position of the next one in its bucket */
        uint32_t number; /* of SQLite's savepoint */
        keys_choice keys;
} savepoint;

/* Clients don't know the stack's address, so they can't choose names that collide. */
static uint32_t hash_of(const transaction_stack *s, const char *name) {
        uint8_t lower[SAVEPOINT_NAME_MAX];
        size_t size = 0;
        for (; size < sizeof lower && name[size] != '\0'; size++)
                lower[size] = (uint8_t) (name[size] >= 'A' && name[size] <= 'Z' ? name[size] | 0x20 : name[size]);
        return (uint32_t) rq_keyed_hash(&(rq_hash_key) { .low = (uintptr_t) s }, rq_bytes_of(lower, size)).low;
}

static savepoint *at(const transaction_stack *s, uint32_t position) { return &s->savepoints[position - 1]; }
static uint32_t *bucket_of(const transaction_stack *s, uint32_t hash) { return &s->buckets[hash % s->capacity]; }

static uint32_t number_at(const transaction_stack *s, uint32_t position) {
        return position > 0 ? at(s, position)->number : 0;
}

/* The newest of that name. */
static uint32_t find(const transaction_stack *s, const char *name) {
        uint32_t position = s->depth > 0 ? *bucket_of(s, hash_of(s, name)) : 0;
        while (position > 0 && strcasecmp((const char *) s->names.data + at(s, position)->name_at, name) != 0)
                position = at(s, position)->older;
        return position;
}

static void chain(transaction_stack *s, uint32_t position) {
        uint32_t *bucket = bucket_of(s, at(s, position)->hash);
        at(s, position)->older = *bucket;
        *bucket = position;
}

static rq_err grow(transaction_stack *s) {
        const uint32_t capacity = s->capacity > 0 ? 2 * s->capacity : 8;
        savepoint *savepoints = reallocarray(s->savepoints, capacity, sizeof *savepoints);
        if (savepoints == NULL)
                return RQ_ENOMEM;
        s->savepoints = savepoints;
        uint32_t *buckets = calloc(capacity, sizeof *buckets);
        if (buckets == NULL)
                return RQ_ENOMEM;
        free(s->buckets);
        s->buckets = buckets;
        s->capacity = capacity;
        for (uint32_t position = 1; position <= s->depth; position++)
                chain(s, position);
        return RQ_OK;
}

static rq_err push(transaction_stack *s, const char *name, uint32_t number, keys_choice keys) {
        const uint32_t name_at = (uint32_t) s->names.size;
        if ((s->depth == s->capacity && grow(s) < 0) || rq_buf_append(&s->names, name, strlen(name) + 1) < 0)
                return RQ_ENOMEM;
        *at(s, ++s->depth) = (savepoint) { .name_at = name_at, .hash = hash_of(s, name), .number = number,
                                           .keys = keys };
        chain(s, s->depth);
        s->sqlite_depth = number;
        return RQ_OK;
}

static void pop_to(transaction_stack *s, uint32_t depth) {
        for (; s->depth > depth; s->depth--) {
                const savepoint *newest = at(s, s->depth);
                *bucket_of(s, newest->hash) = newest->older;
                s->names.size = newest->name_at;
        }
        s->sqlite_depth = number_at(s, depth);
}

uint64_t transaction_stack_bytes(const transaction_stack *s) {
        return s->names.size + (uint64_t) s->depth * SAVEPOINT_BYTES +
               (uint64_t) s->sqlite_depth * SQLITE_SAVEPOINT_BYTES;
}

/* --- moves ------------------------------------------------------------------------------------- */

static transaction_move end(const transaction_stack *s, control_kind kind, char problem[static MOVE_PROBLEM_BYTES]) {
        const char *word = kind == CONTROL_COMMIT ? "commit" : "rollback";
        if (s->by_parameter)
                (void) snprintf(problem, MOVE_PROBLEM_BYTES,
                                "cannot %s - the request's parameter 'transaction' ends the transaction", word);
        else if (s->in_steps)
                (void) snprintf(problem, MOVE_PROBLEM_BYTES,
                                "cannot %s - a transaction of several requests is ended by a request of its own", word);
        else if (!s->open)
                (void) snprintf(problem, MOVE_PROBLEM_BYTES, "cannot %s - no transaction is active", word);
        return (transaction_move) { .kind = kind, .closes = true, .undoes = kind == CONTROL_ROLLBACK };
}

static transaction_move save(const transaction_stack *s, const char *name, char problem[static MOVE_PROBLEM_BYTES]) {
        if (strlen(name) > SAVEPOINT_NAME_MAX)
                say(problem, "the name of a savepoint is too long");
        else if (!s->is_unlimited && s->depth >= SAVEPOINTS_OF_0_5)
                say(problem, "too many savepoints are open");
        else if (transaction_stack_bytes(s) >= SAVEPOINTS_BYTES_MAX)
                say(problem, "too many savepoints are open: they take 64 MiB. RELEASE those that are no longer needed");
        const bool shares = s->is_unlimited && s->is_unwritten && s->depth > 0;
        return (transaction_move) { .kind = CONTROL_SAVEPOINT, .opens = !is_open(s), .depth = s->depth + 1,
                                    .savepoint = shares ? 0 : s->sqlite_depth + 1 };
}

/* RELEASE or ROLLBACK TO. */
static transaction_move go_back(const transaction_stack *s, control_kind kind, const char *name,
                                char problem[static MOVE_PROBLEM_BYTES]) {
        const uint32_t position = find(s, name);
        if (position == 0) {
                (void) snprintf(problem, MOVE_PROBLEM_BYTES, "no such savepoint: %.*s", SAVEPOINT_NAME_MAX, name);
                return (transaction_move) { .kind = kind };
        }
        if (kind == CONTROL_ROLLBACK_TO)
                return (transaction_move) { .kind = kind, .undoes = true, .savepoint = number_at(s, position),
                                            .depth = position, .keys = at(s, position)->keys };
        const uint32_t kept = number_at(s, position - 1);
        return (transaction_move) { .kind = kind, .closes = position == 1 && s->open && !s->begun,
                                    .savepoint = kept < s->sqlite_depth ? kept + 1 : 0, .depth = position - 1 };
}

void transaction_stack_begin(transaction_stack *s, bool by_parameter) {
        s->by_parameter = by_parameter;
        transaction_stack_ended(s);
}

transaction_move transaction_stack_move(const transaction_stack *s, control_kind kind, const char *name,
                                        char problem[static MOVE_PROBLEM_BYTES]) {
        transaction_move move = { .kind = kind };
        problem[0] = '\0';
        switch (kind) {
        case CONTROL_BEGIN:
                if (is_open(s))
                        say(problem, "cannot start a transaction within a transaction");
                move.opens = true;
                return move;
        case CONTROL_COMMIT:
        case CONTROL_ROLLBACK:
                return end(s, kind, problem);
        case CONTROL_SAVEPOINT:
                return save(s, name, problem);
        case CONTROL_RELEASE:
        case CONTROL_ROLLBACK_TO:
                return go_back(s, kind, name, problem);
        case CONTROL_NONE:
                break;
        }
        return move;
}

rq_err transaction_stack_moved(transaction_stack *s, const transaction_move *move, const char *name) {
        if (move->closes) {
                transaction_stack_ended(s);
                return RQ_OK;
        }
        if (move->opens) {
                s->open = true;
                s->begun = move->kind == CONTROL_BEGIN;
        }
        if (move->kind == CONTROL_BEGIN)
                return RQ_OK;
        s->is_unwritten = move->kind != CONTROL_RELEASE || (s->is_unwritten && move->savepoint == 0);
        if (move->kind == CONTROL_SAVEPOINT)
                return push(s, name, move->savepoint ?: s->sqlite_depth, move->keys);
        pop_to(s, move->depth);
        return RQ_OK;
}

void transaction_stack_ended(transaction_stack *s) {
        s->open = s->begun = s->in_steps = s->reads_only = false;
        if (s->savepoints == NULL)
                return;
        free(s->savepoints);
        free(s->buckets);
        rq_buf_done(&s->names);
        *s = (transaction_stack) { .is_unlimited = s->is_unlimited, .by_parameter = s->by_parameter };
}
