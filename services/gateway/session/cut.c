#include "session/cut.h"

#include "base/cleanup.h"
#include "core/sql_hint.h"
#include "messages/statement.h"
#include "session/savepoints.h"

enum { MISSED_BYTES_MAX = 8 * 1024 * 1024 };

typedef struct cut_state {
        bool open;
        rq_buf savepoints;   /* as session.savepoints */
        size_t missed_bytes; /* of savepoints that were searched in vain */
} cut_state;

static void cut_state_done(cut_state *state) { rq_buf_done(&state->savepoints); }

/* A search that succeeds removes what it has passed. Those that fail could take quadratic time, so after many of them
 * names are no longer looked up. Each is an error in SQLite, too. */
static void end_savepoint(cut_state *s, rq_bytes name, bool stays) {
        if (s->missed_bytes > MISSED_BYTES_MAX)
                return;
        if (!savepoints_end(&s->savepoints, name, stays))
                s->missed_bytes += s->savepoints.size;
        else if (s->savepoints.size == 0)
                s->open = false;
}

/* Without memory a savepoint counts for none: then the store says what is wrong. */
static void pass(cut_state *s, sql_move move, rq_bytes name) {
        switch (move) {
        case SQL_STAYS:
                break;
        case SQL_BEGIN:
                s->open = true;
                break;
        case SQL_SAVEPOINT:
                if (!s->open || s->savepoints.size > 0)
                        s->open |= savepoints_add(&s->savepoints, name) >= 0;
                break;
        case SQL_RELEASE:
        case SQL_ROLLBACK_TO:
                end_savepoint(s, name, move == SQL_ROLLBACK_TO);
                break;
        case SQL_COMMIT:
        case SQL_ROLLBACK:
                s->open = false;
                s->savepoints.size = 0;
                break;
        }
}

size_t cut_run(rq_bytes run, size_t at) {
        RQ_CLEANUP(cut_state_done) cut_state state = {0};
        size_t begun = run.size, next = at;
        for (sql_walk walk = {0}; statements_next(run, &next, &walk.rest); at = next) {
                const bool was_open = state.open;
                rq_bytes statement, name;
                for (sql_move move; sql_next_statement(&walk, &statement, &move, &name);)
                        pass(&state, move, name);
                if (state.open && !was_open)
                        begun = at;
        }
        return state.open ? begun : run.size;
}

static bool has_several_statements(rq_bytes text) {
        sql_walk walk = { .rest = text };
        rq_bytes at, name;
        sql_move move;
        unsigned count = 0;
        while (count < 2 && sql_next_statement(&walk, &at, &move, &name))
                count++;
        return count == 2;
}

bool cut_text(rq_bytes text, bool open, rq_bytes savepoints, rq_bytes *ret_first, rq_bytes *ret_later) {
        RQ_CLEANUP(cut_state_done) cut_state state = { .open = open };
        sql_walk walk = { .rest = text };
        rq_bytes first = {0}, at, name, cut = {0}, behind = {0};
        /* Copying them for each single statement would take quadratic time. */
        if (savepoints.size > 0 &&
            (!has_several_statements(text) || rq_buf_append_bytes(&state.savepoints, savepoints) < 0))
                return false;
        for (sql_move move; (!open || state.open) && sql_next_statement(&walk, &at, &move, &name);) {
                const bool was_open = state.open;
                pass(&state, move, name);
                if (first.data == NULL)
                        first = at;
                if (state.open == was_open)
                        continue;
                cut = at;
                behind = walk.rest;
        }
        if (cut.data == NULL || (!open && !state.open))
                return false;
        if (cut.data == first.data) { /* that statement alone */
                sql_walk next = { .rest = behind };
                sql_move move;
                if (!sql_next_statement(&next, &cut, &move, &name))
                        return false;
        }
        *ret_first = rq_bytes_of(first.data, first.size - cut.size);
        *ret_later = cut;
        return true;
}

bool cut_is_at_release(rq_bytes text, rq_bytes savepoints) {
        RQ_CLEANUP(cut_state_done) cut_state state = { .open = true };
        sql_walk walk = { .rest = text };
        rq_bytes at, name;
        sql_move move = SQL_STAYS;
        if (savepoints.size == 0 || !has_several_statements(text) ||
            rq_buf_append_bytes(&state.savepoints, savepoints) < 0)
                return false;
        while (state.open && sql_next_statement(&walk, &at, &move, &name))
                pass(&state, move, name);
        return !state.open && move == SQL_RELEASE;
}
