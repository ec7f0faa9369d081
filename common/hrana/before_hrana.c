#include "hrana/before_hrana.h"

#include <stdlib.h>

#include "base/base64.h"
#include "base/json_text.h"
#include "hrana/taker.h"

/* --- requests ------------------------------------------------------------------------- */

static void read_number(const json_node *node, value *v) {
        v->kind = VALUE_INTEGER;
        if (json_tree_integer(node, &v->integer))
                return;
        v->kind = VALUE_REAL;
        v->real = strtod((const char *) node->text.data, NULL);
}

static void take_blob(taker *t, const json_node *node, value *v) {
        static const char problem[] = "a parameter that is an object is to be {\"base64\":\"...\"}";
        const json_node *base64 = json_tree_member(node, "base64");
        if (base64 == NULL || base64->type != JSON_IS_STRING) {
                taker_refuse(t, problem);
                return;
        }
        const size_t room = base64->text.size / 4 * 3 + 3;
        uint8_t *bytes = taker_room(t, 1, room);
        size_t size = 0;
        if (bytes != NULL && !base64_decode(base64->text, bytes, room, &size))
                taker_refuse(t, problem);
        v->kind = VALUE_BLOB;
        v->bytes = rq_bytes_of(bytes, size);
}

static void take_value(taker *t, const json_node *node, value *v) {
        *v = (value) { .kind = VALUE_NULL };
        switch (node->type) {
        case JSON_IS_NULL:
                return;
        case JSON_IS_FALSE:
        case JSON_IS_TRUE:
                v->kind = VALUE_INTEGER;
                v->integer = node->type == JSON_IS_TRUE;
                return;
        case JSON_IS_NUMBER:
                read_number(node, v);
                return;
        case JSON_IS_STRING:
                v->kind = VALUE_TEXT;
                v->bytes = node->text;
                return;
        case JSON_IS_ARRAY:
        case JSON_IS_OBJECT:
        case JSON_IS_FOLDED:
                take_blob(t, node, v);
                return;
        }
}

static void take_parameters(taker *t, const json_node *params, hrana_statement *s) {
        if (params->type != JSON_IS_ARRAY && params->type != JSON_IS_OBJECT) {
                taker_refuse(t, "\"params\" is to be an array or an object");
                return;
        }
        s->arguments = taker_room(t, params->count, sizeof *s->arguments);
        for (const json_node *param = params->first; param != NULL && taker_is_good(t); param = param->next) {
                hrana_argument *a = &s->arguments[s->argument_count++];
                if (params->type == JSON_IS_OBJECT && parameter_name_bare(param->name).size > 0)
                        a->name = param->name;
                take_value(t, param, &a->value);
        }
}

static void take_statement(taker *t, const json_node *node, hrana_statement *s) {
        const json_node *q = node->type == JSON_IS_OBJECT ? json_tree_member(node, "q") : node;
        const json_node *params = json_tree_member(node, "params");
        if (q == NULL || q->type != JSON_IS_STRING) {
                taker_refuse(t, "a statement is to be a string, or {\"q\":\"...\",\"params\":[...]}");
                return;
        }
        s->sql = (hrana_sql) { .has_text = true, .text = q->text };
        if (params != NULL)
                take_parameters(t, params, s);
}

/* The last step: ROLLBACK, if a transaction is open and not all before it was done. So do Hrana's own clients. */
static void undo_what_failed(taker *t, hrana_step *step, uint32_t last) {
        hrana_condition *c = taker_room(t, 5, sizeof *c);
        if (c == NULL)
                return;
        c[0] = (hrana_condition) { .kind = HRANA_AND, .first = &c[1] };
        c[1] = (hrana_condition) { .kind = HRANA_NOT, .first = &c[2], .next = &c[3] };
        c[2] = (hrana_condition) { .kind = HRANA_OK, .step = last };
        c[3] = (hrana_condition) { .kind = HRANA_NOT, .first = &c[4] };
        c[4] = (hrana_condition) { .kind = HRANA_IS_AUTOCOMMIT };
        step->condition = c;
        step->statement.sql = (hrana_sql) { .has_text = true, .text = rq_bytes_text("ROLLBACK") };
}

rq_err before_hrana_read(rq_arena *arena, const json_node *root, hrana_request *ret_request,
                         char problem[static HRANA_PROBLEM_BYTES]) {
        taker t = { .arena = arena, .problem = problem };
        const json_node *list = json_tree_member(root, "statements");
        problem[0] = '\0';
        *ret_request = (hrana_request) { .kind = HRANA_BATCH };
        if (list == NULL || list->type != JSON_IS_ARRAY) {
                taker_refuse(&t, "the body is to be {\"statements\":[...]}");
                return t.err;
        }
        hrana_step *steps = taker_room(&t, list->count + 1, sizeof *steps);
        hrana_condition *conditions = taker_room(&t, list->count + 1, sizeof *conditions);
        ret_request->steps = steps;
        for (const json_node *node = list->first; node != NULL && taker_is_good(&t); node = node->next) {
                const uint32_t i = ret_request->step_count++;
                if (i > 0) {
                        conditions[i] = (hrana_condition) { .kind = HRANA_OK, .step = i - 1 };
                        steps[i].condition = &conditions[i];
                }
                take_statement(&t, node, &steps[i].statement);
        }
        if (taker_is_good(&t) && list->count > 0)
                undo_what_failed(&t, &steps[ret_request->step_count++], list->count - 1);
        return t.err;
}

/* --- answers -------------------------------------------------------------------------- */

typedef struct converter {
        rq_buf *out;
        const uint8_t *at, *end; /* what is left of the entries */
        rq_err err;
} converter;

static void put(converter *c, rq_bytes text) {
        if (c->err >= 0)
                c->err = rq_buf_append_bytes(c->out, text);
}

static void put_text(converter *c, const char *text) { put(c, rq_bytes_text(text)); }

static bool take(converter *c, const char *text) {
        const size_t size = strlen(text);
        if (c->err < 0 || (size_t) (c->end - c->at) < size || memcmp(c->at, text, size) != 0)
                return false;
        c->at += size;
        return true;
}

static void expect(converter *c, const char *text) {
        if (!take(c, text) && c->err >= 0)
                c->err = RQ_EPROTO;
}

/* Until the list's end, which is taken: is there another element? */
static bool another(converter *c, bool *first) {
        if (c->err < 0 || take(c, "]"))
                return false;
        if (!*first) {
                expect(c, ",");
                put_text(c, ",");
        }
        *first = false;
        return true;
}

/* A string, with its quotes, as it stands there. */
static rq_bytes take_string(converter *c) {
        const uint8_t *from = c->at;
        expect(c, "\"");
        while (c->at < c->end && *c->at != '"')
                c->at += *c->at == '\\' && c->end - c->at > 1 ? 2 : 1;
        expect(c, "\"");
        return rq_bytes_of(from, (size_t) (c->at - from));
}

static void copy_string(converter *c) { put(c, take_string(c)); }

static void copy_number(converter *c) {
        const uint8_t *from = c->at;
        while (c->at < c->end && memchr("0123456789+-.e", *c->at, 14) != NULL)
                c->at++;
        put(c, rq_bytes_of(from, (size_t) (c->at - from)));
}

static void put_value(converter *c) {
        if (take(c, "{\"type\":\"integer\",\"value\":\"")) {
                copy_number(c);
                expect(c, "\"}");
        } else if (take(c, "{\"type\":\"text\",\"value\":")) {
                copy_string(c);
                expect(c, "}");
        } else if (take(c, "{\"type\":\"float\",\"value\":")) {
                copy_number(c);
                expect(c, "}");
        } else if (take(c, "{\"type\":\"blob\",")) {
                (void) take(c, "\"is_text\":true,");
                expect(c, "\"base64\":");
                put_text(c, "{\"base64\":");
                copy_string(c);
                expect(c, "}");
                put_text(c, "}");
        } else {
                expect(c, "{\"type\":\"null\"}");
                put_text(c, "null");
        }
}

/* "cols":[{"name":"a","decltype":"TEXT"}]} */
static void put_columns(converter *c) {
        bool first = true;
        expect(c, ",\"cols\":[");
        put_text(c, "{\"results\":{\"columns\":[");
        while (another(c, &first)) {
                expect(c, "{\"name\":");
                copy_string(c);
                expect(c, ",\"decltype\":");
                if (!take(c, "null"))
                        (void) take_string(c);
                expect(c, "}");
        }
        expect(c, "}");
        put_text(c, "],\"rows\":[");
}

static void put_row(converter *c, uint64_t place) {
        bool first = true;
        expect(c, "[");
        put_text(c, place > 0 ? ",[" : "[");
        while (another(c, &first))
                put_value(c);
        expect(c, "}");
        put_text(c, "]");
}

/* "affected_row_count":1,"last_insert_rowid":"1"} */
static void put_end(converter *c) {
        expect(c, "\"affected_row_count\":");
        put_text(c, "],\"rows_written\":");
        copy_number(c);
        put_text(c, "}}");
}

/* {"message":"...","code":"..."}} */
static void put_error(converter *c) {
        expect(c, ",\"error\":{\"message\":");
        put_text(c, "{\"error\":");
        copy_string(c);
        put_text(c, "}");
}

static uint32_t take_number_of_step(converter *c) {
        uint32_t number = 0;
        for (; c->at < c->end && *c->at >= '0' && *c->at <= '9'; c->at++)
                number = number * 10 + (*c->at - '0');
        return number;
}

rq_err before_hrana_answer(rq_buf *out, rq_bytes entries, const hrana_request *request) {
        const uint32_t step_count = request->step_count > 0 ? request->step_count - 1 : 0; /* without our own */
        converter c = { .out = out, .at = entries.data };
        const uint8_t *end = entries.data + entries.size;
        uint32_t steps = 0;
        uint64_t rows = 0;
        put_text(&c, "[");
        for (; c.at < end && c.err >= 0; c.at = c.end + 1) { /* a line each */
                c.end = memchr(c.at, '\n', (size_t) (end - c.at));
                if (c.end == NULL)
                        return RQ_EPROTO;
                if (take(&c, "{\"type\":\"row\",\"row\":")) {
                        put_row(&c, rows++);
                } else if (take(&c, "{\"type\":\"step_end\",")) {
                        put_end(&c);
                } else {
                        const bool failed = take(&c, "{\"type\":\"step_error\",\"step\":");
                        if (!failed)
                                expect(&c, "{\"type\":\"step_begin\",\"step\":");
                        if (take_number_of_step(&c) == step_count)
                                break;
                        put_text(&c, steps++ > 0 ? "," : "");
                        rows = 0;
                        if (failed)
                                put_error(&c);
                        else
                                put_columns(&c);
                }
        }
        for (; steps < step_count; steps++) /* behind the one that failed */
                put_text(&c, steps > 0 ? ",null" : "null");
        put_text(&c, "]");
        return c.err;
}

rq_err before_hrana_refusal(rq_buf *out, const char *text) {
        rq_err r = rq_buf_append_text(out, "{\"error\":");
        if (r >= 0)
                r = json_text_append(out, rq_bytes_text(text));
        return r < 0 ? r : rq_buf_append_text(out, "}");
}
