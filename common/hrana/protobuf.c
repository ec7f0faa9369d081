#include "hrana/protobuf.h"

#include <math.h>

#include "base/utf8.h"
#include "hrana/taker.h"
#include "wire.h"

static const char malformed[] = "the request isn't Protobuf as Hrana 3 has it";

/* --- fields ------------------------------------------------------------------------ */

bool hrana_protobuf_next(rq_bytes message, size_t *at, hrana_field *ret_field) {
        size_t next = *at;
        *ret_field = (hrana_field) {0};
        if (next == message.size)
                return false;
        ret_field->is_bytes = (message.data[next] & 7) == WIRE_BYTES;
        if (!wire_get_field(message, &next, &ret_field->number, &ret_field->value, &ret_field->bytes))
                return false;
        if (ret_field->number == 0)
                return false;
        *at = next;
        return true;
}

/* Of what the taker can go on with. */
static bool next_field(taker *t, rq_bytes message, size_t *at, hrana_field *ret_field) {
        const bool any = taker_is_good(t) && hrana_protobuf_next(message, at, ret_field);
        if (!any && *at < message.size)
                taker_refuse(t, malformed);
        return any;
}

static rq_bytes take_message(taker *t, const hrana_field *f) {
        if (!f->is_bytes)
                taker_refuse(t, malformed);
        return f->bytes;
}

static rq_bytes take_text(taker *t, const hrana_field *f) {
        const rq_bytes text = take_message(t, f);
        if (utf8_valid_prefix(text) != text.size)
                taker_refuse(t, "a string isn't UTF-8; send other bytes as a blob");
        return text;
}

static uint64_t take_number(taker *t, const hrana_field *f) {
        if (f->is_bytes)
                taker_refuse(t, malformed);
        return f->value;
}

static uint32_t count_fields(rq_bytes message, uint32_t number, uint32_t or_number) {
        hrana_field f;
        uint32_t count = 0;
        for (size_t at = 0; hrana_protobuf_next(message, &at, &f);)
                count += f.number == number || f.number == or_number;
        return count;
}

/* A field of two bytes may stand for one that takes many. */
static void *room(taker *t, uint32_t count, size_t size) {
        t->elements = count > ELEMENTS_MAX - t->elements ? ELEMENTS_MAX : t->elements + count;
        if (t->elements == ELEMENTS_MAX)
                taker_refuse(t, "the request has more than 1000000 statements, conditions and parameters; send fewer "
                                "at a time, or use /db/load for bulk data");
        return taker_is_good(t) ? taker_room(t, count, size) : NULL;
}

/* --- statements -------------------------------------------------------------------- */

static void take_value(taker *t, rq_bytes message, value *v) {
        hrana_field f = {0};
        size_t at = 0;
        bool any = false;
        *v = (value) { .kind = VALUE_NULL };
        while (next_field(t, message, &at, &f)) {
                if (f.number < 1 || f.number > 5)
                        continue;
                any = true;
                *v = (value) { .kind = (value_kind) (f.number - 1) }; /* in the schema's order, too */
                if (v->kind == VALUE_INTEGER) {
                        v->integer = wire_unzigzag(take_number(t, &f));
                } else if (v->kind == VALUE_REAL) {
                        const uint64_t bits = take_number(t, &f);
                        memcpy(&v->real, &bits, sizeof bits);
                        if (isnan(v->real))
                                v->kind = VALUE_NULL; /* as SQLite has it */
                } else if (v->kind == VALUE_TEXT) {
                        v->bytes = take_text(t, &f);
                } else if (v->kind == VALUE_NULL) {
                        (void) take_message(t, &f); /* a null has no content, whatever its message holds */
                } else {
                        v->bytes = take_message(t, &f);
                }
        }
        if (!any)
                taker_refuse(t, "a value is null, integer, float, text or blob");
}

static void take_named(taker *t, rq_bytes message, hrana_argument *a) {
        hrana_field f = {0};
        bool any = false;
        for (size_t at = 0; next_field(t, message, &at, &f);) {
                if (f.number == 1)
                        a->name = take_text(t, &f);
                else if (f.number == 2)
                        take_value(t, take_message(t, &f), &a->value);
                any |= f.number == 2;
        }
        if (parameter_name_bare(a->name).size == 0 || !any)
                taker_refuse(t, "an element of \"named_args\" needs its name and value");
}

static void take_statement(taker *t, rq_bytes message, hrana_statement *s) {
        enum { SQL = 1, SQL_ID, ARGS, NAMED_ARGS, WANT_ROWS };
        const uint32_t count = count_fields(message, ARGS, NAMED_ARGS);
        hrana_field f = {0};
        uint32_t positional = 0, named = count_fields(message, ARGS, ARGS); /* those have their places first */
        *s = (hrana_statement) { .arguments = room(t, count, sizeof *s->arguments), .argument_count = count };
        for (size_t at = 0; next_field(t, message, &at, &f);) {
                if (f.number == SQL) {
                        s->sql.has_text = true;
                        s->sql.text = take_text(t, &f);
                } else if (f.number == SQL_ID) {
                        s->sql.has_id = true;
                        s->sql.id = (int32_t) take_number(t, &f);
                } else if (f.number == ARGS) {
                        take_value(t, take_message(t, &f), &s->arguments[positional++].value);
                } else if (f.number == NAMED_ARGS) {
                        take_named(t, take_message(t, &f), &s->arguments[named++]);
                } else if (f.number == WANT_ROWS) {
                        s->drops_rows = take_number(t, &f) == 0;
                }
        }
}

/* --- batches ------------------------------------------------------------------------ */

static const hrana_condition *take_condition(taker *t, rq_bytes message, unsigned depth);

static const hrana_condition *take_conditions(taker *t, rq_bytes list, unsigned depth) {
        const hrana_condition *first = NULL;
        hrana_field f = {0};
        for (size_t at = 0; next_field(t, list, &at, &f);) {
                hrana_condition *c = f.number == 1 ? (hrana_condition *) take_condition(t, take_message(t, &f), depth)
                                                   : NULL;
                if (c == NULL)
                        continue;
                c->next = first; /* their order tells nothing */
                first = c;
        }
        return first;
}

/* NOLINTNEXTLINE(misc-no-recursion): as deep as conditions may be */
static const hrana_condition *take_condition(taker *t, rq_bytes message, unsigned depth) {
        static const hrana_condition_kind kinds[] = { HRANA_OK,  HRANA_ERROR, HRANA_NOT,
                                                      HRANA_AND, HRANA_OR,    HRANA_IS_AUTOCOMMIT };
        hrana_condition *c = room(t, 1, sizeof *c);
        hrana_field f = {0};
        bool any = c == NULL;
        if (depth > HRANA_CONDITION_DEPTH_MAX)
                taker_refuse(t, "conditions of a batch are nested too deep");
        for (size_t at = 0; next_field(t, message, &at, &f);) {
                if (f.number < 1 || f.number > sizeof kinds / sizeof kinds[0])
                        continue;
                any = true;
                *c = (hrana_condition) { .kind = kinds[f.number - 1] };
                if (c->kind == HRANA_OK || c->kind == HRANA_ERROR)
                        c->step = (uint32_t) take_number(t, &f);
                else if (c->kind == HRANA_NOT)
                        c->first = take_condition(t, take_message(t, &f), depth + 1);
                else if (c->kind != HRANA_IS_AUTOCOMMIT)
                        c->first = take_conditions(t, take_message(t, &f), depth + 1);
        }
        if (!any)
                taker_refuse(t, "a condition is step_ok, step_error, not, and, or, or is_autocommit");
        return taker_is_good(t) ? c : NULL;
}

static void take_step(taker *t, rq_bytes message, hrana_step *s) {
        hrana_field f = {0};
        for (size_t at = 0; next_field(t, message, &at, &f);) {
                if (f.number == 1)
                        s->condition = take_condition(t, take_message(t, &f), 0);
                else if (f.number == 2)
                        take_statement(t, take_message(t, &f), &s->statement);
        }
}

static void take_batch(taker *t, rq_bytes message, hrana_request *request) {
        const uint32_t count = count_fields(message, 1, 1);
        hrana_step *steps = room(t, count, sizeof *steps);
        hrana_field f = {0};
        request->steps = steps;
        request->step_count = 0;
        for (size_t at = 0; next_field(t, message, &at, &f);)
                if (f.number == 1)
                        take_step(t, take_message(t, &f), &steps[request->step_count++]);
}

/* --- requests ----------------------------------------------------------------------- */

typedef enum part { NO_PART, STREAM, CURSOR, STATEMENT, BATCH, SQL, SQL_ID, COUNT } part;

/* Each kind's field, and what its own fields are, from 1 on. Over HTTP there is no stream, and what follows it
 * moves up. */
static const struct shape { uint8_t of_http, of_socket; part parts[3];
} shapes[HRANA_KINDS] = {
        [HRANA_CLOSE] = { 1, 0, { NO_PART } },
        [HRANA_OPEN_STREAM] = { 0, 2, { STREAM } },
        [HRANA_CLOSE_STREAM] = { 0, 3, { STREAM } },
        [HRANA_EXECUTE] = { 2, 4, { STREAM, STATEMENT } },
        [HRANA_BATCH] = { 3, 5, { STREAM, BATCH } },
        [HRANA_OPEN_CURSOR] = { 0, 6, { STREAM, CURSOR, BATCH } },
        [HRANA_CLOSE_CURSOR] = { 0, 7, { CURSOR } },
        [HRANA_FETCH_CURSOR] = { 0, 8, { CURSOR, COUNT } },
        [HRANA_SEQUENCE] = { 4, 9, { STREAM, SQL, SQL_ID } },
        [HRANA_DESCRIBE] = { 5, 10, { STREAM, SQL, SQL_ID } },
        [HRANA_STORE_SQL] = { 6, 11, { SQL_ID, SQL } },
        [HRANA_CLOSE_SQL] = { 7, 12, { SQL_ID } },
        [HRANA_GET_AUTOCOMMIT] = { 8, 13, { STREAM } },
};

uint32_t hrana_protobuf_place(hrana_kind kind, bool of_socket) {
        return of_socket ? shapes[kind].of_socket : shapes[kind].of_http;
}

static void take_part(taker *t, part p, const hrana_field *f, hrana_request *request) {
        hrana_sql *sql = &request->statement.sql;
        switch (p) {
        case NO_PART:
                return;
        case STREAM:
                request->stream = (int32_t) take_number(t, f);
                return;
        case CURSOR:
                request->cursor = (int32_t) take_number(t, f);
                return;
        case STATEMENT:
                take_statement(t, take_message(t, f), &request->statement);
                return;
        case BATCH:
                take_batch(t, take_message(t, f), request);
                return;
        case SQL:
                sql->has_text = true;
                sql->text = take_text(t, f);
                return;
        case SQL_ID:
                sql->has_id = true;
                sql->id = (int32_t) take_number(t, f);
                return;
        case COUNT:
                request->entries_max = (uint32_t) take_number(t, f);
                return;
        }
}

static void take_content(taker *t, rq_bytes message, bool of_socket, hrana_request *request) {
        const part *parts = shapes[request->kind].parts;
        const uint32_t moved = !of_socket && parts[0] == STREAM;
        hrana_field f = {0};
        for (size_t at = 0; next_field(t, message, &at, &f);)
                if (f.number >= 1 && f.number + moved <= 3)
                        take_part(t, parts[f.number + moved - 1], &f, request);
        request->statement.sql.has_id |= request->kind == HRANA_STORE_SQL; /* 0 may be left out */
}

static void take_request(taker *t, rq_bytes message, bool of_socket, hrana_request *request) {
        hrana_field f = {0};
        bool any = false;
        for (size_t at = 0; next_field(t, message, &at, &f);) {
                hrana_kind kind = 0;
                if (of_socket && f.number == 1)
                        request->id = (int32_t) take_number(t, &f);
                while (kind < HRANA_KINDS && hrana_protobuf_place(kind, of_socket) != f.number)
                        kind++;
                if (kind == HRANA_KINDS)
                        continue;
                *request = (hrana_request) { .kind = kind, .id = request->id };
                take_content(t, take_message(t, &f), of_socket, request);
                any = true;
        }
        if (!any)
                taker_refuse(t, "this kind of request isn't known here");
}

rq_err hrana_protobuf_request(rq_arena *arena, rq_bytes message, hrana_request *ret_request,
                              char problem[static HRANA_PROBLEM_BYTES]) {
        taker t = { .arena = arena, .problem = problem };
        problem[0] = '\0';
        *ret_request = (hrana_request) {0};
        take_request(&t, message, false, ret_request);
        return t.err;
}

rq_err hrana_protobuf_socket_request(rq_arena *arena, rq_bytes message, hrana_request *ret_request,
                                     char problem[static HRANA_PROBLEM_BYTES]) {
        taker t = { .arena = arena, .problem = problem };
        problem[0] = '\0';
        *ret_request = (hrana_request) {0};
        take_request(&t, message, true, ret_request);
        return t.err;
}

rq_err hrana_protobuf_batch(rq_arena *arena, rq_bytes message, hrana_request *ret_request,
                            char problem[static HRANA_PROBLEM_BYTES]) {
        taker t = { .arena = arena, .problem = problem };
        problem[0] = '\0';
        *ret_request = (hrana_request) { .kind = HRANA_BATCH };
        take_batch(&t, message, ret_request);
        return t.err;
}
