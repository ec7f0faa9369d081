#include "hrana/node_request.h"

#include <inttypes.h>
#include <math.h>

#include "base/json_text.h"
#include "core/sql_effect.h"

typedef struct writer {
        rq_buf *out;
        size_t size_max;
        const hrana_texts *texts;
        rq_err err; /* the first one */
} writer;

static void check(writer *w, rq_err r) {
        if (w->err >= 0)
                w->err = r >= 0 && w->out->size > w->size_max ? RQ_ETOOBIG : r;
}

static void put(writer *w, const char *text) { check(w, rq_buf_append_text(w->out, text)); }

/* Appends the start of a member, after a comma unless it is the first of its object. */
static void put_member(writer *w, const char *start) {
        if (w->err >= 0 && w->out->data[w->out->size - 1] != '{')
                put(w, ",");
        put(w, start);
}

/* Appends valid UTF-8 as the inside of a string. json_text_append() also escapes HTML, and so could make a request six
 * times as large as the client sent it. */
static void put_characters(writer *w, rq_bytes text) {
        for (size_t at = 0; at < text.size && w->err >= 0; at++) {
                const size_t start = at;
                while (at < text.size && text.data[at] >= ' ' && text.data[at] != '"' && text.data[at] != '\\')
                        at++;
                check(w, rq_buf_append(w->out, text.data + start, at - start));
                if (at == text.size)
                        return;
                static const char plain[] = "\"\\\b\f\n\r\t", letters[] = "\"\\bfnrt";
                const char *found = memchr(plain, text.data[at], sizeof plain - 1);
                if (found != NULL)
                        put(w, (const char[]) { '\\', letters[found - plain], '\0' });
                else
                        check(w, rq_buf_printf(w->out, "\\u%04x", text.data[at]));
        }
}

static void put_string(writer *w, rq_bytes text) {
        put(w, "\"");
        put_characters(w, text);
        put(w, "\"");
}

static void put_float(writer *w, double number) {
        if (isinf(number))
                put(w, number > 0 ? "1e999" : "-1e999");
        else
                check(w, rq_buf_printf(w->out, "%.17g", number));
}

static void put_value(writer *w, const value *v) {
        switch (v->kind) {
        case VALUE_NULL:
                put(w, "{\"type\":\"null\"");
                break;
        case VALUE_INTEGER:
                check(w, rq_buf_printf(w->out, "{\"type\":\"integer\",\"value\":\"%" PRId64 "\"", v->integer));
                break;
        case VALUE_REAL:
                put(w, "{\"type\":\"float\",\"value\":");
                put_float(w, v->real);
                break;
        case VALUE_TEXT:
                put(w, "{\"type\":\"text\",\"value\":");
                put_string(w, v->bytes);
                break;
        case VALUE_BLOB:
                put(w, "{\"type\":\"blob\",\"base64\":");
                check(w, json_base64_append(w->out, v->bytes));
                break;
        }
        put(w, "}");
}

static void put_sql(writer *w, const hrana_sql *sql) {
        rq_bytes text = sql->text;
        const bool is_known = hrana_texts_sql(w->texts, sql, &text);
        if (is_known || sql->has_text) {
                put_member(w, "\"sql\":");
                put_string(w, text);
        }
        if (!is_known && sql->has_id) {
                put_member(w, "\"sql_id\":");
                check(w, rq_buf_printf(w->out, "%" PRId32, sql->id));
        }
}

static void put_named(writer *w, const hrana_argument *argument) {
        put(w, "{\"name\":");
        put_string(w, argument->name);
        put(w, ",\"value\":");
        put_value(w, &argument->value);
        put(w, "}");
}

static void put_arguments(writer *w, const hrana_statement *s, bool named) {
        bool any = false;
        for (uint32_t i = 0; i < s->argument_count && w->err >= 0; i++) {
                const hrana_argument *argument = &s->arguments[i];
                if ((argument->name.size > 0) != named)
                        continue;
                if (any)
                        put(w, ",");
                else
                        put_member(w, named ? "\"named_args\":[" : "\"args\":[");
                any = true;
                if (named)
                        put_named(w, argument);
                else
                        put_value(w, &argument->value);
        }
        if (any)
                put(w, "]");
}

/* Defaults are left out: a node limits the number of values, and must not count more than the client has sent. */
static void put_statement(writer *w, const hrana_statement *s) {
        put(w, s->drops_rows ? "\"stmt\":{\"want_rows\":false" : "\"stmt\":{");
        put_sql(w, &s->sql);
        put_arguments(w, s, false);
        put_arguments(w, s, true);
        put(w, "}");
}

/* NOLINTNEXTLINE(misc-no-recursion): the parsers limit the depth */
static void put_condition(writer *w, const hrana_condition *c) {
        switch (c->kind) {
        case HRANA_OK:
        case HRANA_ERROR:
                check(w, rq_buf_printf(w->out, "{\"type\":\"%s\",\"step\":%" PRId32,
                                       c->kind == HRANA_OK ? "ok" : "error", (int32_t) c->step));
                break;
        case HRANA_NOT:
                put(w, "{\"type\":\"not\",\"cond\":");
                put_condition(w, c->first);
                break;
        case HRANA_AND:
        case HRANA_OR:
                put(w, c->kind == HRANA_AND ? "{\"type\":\"and\",\"conds\":[" : "{\"type\":\"or\",\"conds\":[");
                for (const hrana_condition *part = c->first; part != NULL && w->err >= 0; part = part->next) {
                        put(w, part == c->first ? "" : ",");
                        put_condition(w, part);
                }
                put(w, "]");
                break;
        case HRANA_IS_AUTOCOMMIT:
                put(w, "{\"type\":\"is_autocommit\"");
                break;
        }
        put(w, "}");
}

static void put_batch(writer *w, const hrana_request *request) {
        put(w, "{\"steps\":[");
        for (uint32_t i = 0; i < request->step_count && w->err >= 0; i++) {
                const hrana_step *step = &request->steps[i];
                put(w, i == 0 ? "{" : ",{");
                put_statement(w, &step->statement);
                if (step->condition != NULL) {
                        put(w, ",\"condition\":");
                        put_condition(w, step->condition);
                }
                put(w, "}");
        }
        put(w, "]}");
}

rq_err node_request_put(rq_buf *out, size_t size_max, const hrana_texts *texts, const hrana_request *request) {
        writer w = { .out = out, .size_max = size_max, .texts = texts };
        put(&w, "{\"type\":\"");
        put(&w, hrana_kind_name(request->kind));
        put(&w, "\"");
        switch (request->kind) {
        case HRANA_EXECUTE:
                put(&w, ",");
                put_statement(&w, &request->statement);
                break;
        case HRANA_BATCH:
        case HRANA_OPEN_CURSOR:
                put(&w, ",\"batch\":");
                put_batch(&w, request);
                break;
        case HRANA_SEQUENCE:
        case HRANA_DESCRIBE:
                put_sql(&w, &request->statement.sql);
                break;
        case HRANA_FETCH_CURSOR:
                check(&w, rq_buf_printf(out, ",\"max_count\":%" PRId32, (int32_t) request->entries_max));
                break;
        default:
                break;
        }
        put(&w, "}");
        return w.err;
}

rq_err node_request_put_batch(rq_buf *out, size_t size_max, const hrana_texts *texts, const hrana_request *request) {
        writer w = { .out = out, .size_max = size_max, .texts = texts };
        put_batch(&w, request);
        return w.err;
}

static bool lacks(const hrana_texts *texts, const hrana_sql *sql) {
        rq_bytes text;
        return sql->has_id && !sql->has_text && !hrana_texts_sql(texts, sql, &text);
}

bool node_request_lacks_text(const hrana_texts *texts, const hrana_request *request) {
        for (uint32_t i = 0; i < request->step_count; i++)
                if (lacks(texts, &request->steps[i].statement.sql))
                        return true;
        return lacks(texts, &request->statement.sql);
}

static request_effect effect_of(const hrana_texts *texts, const hrana_sql *sql, request_effect so_far) {
        rq_bytes text;
        if (so_far == REQUEST_MAY_WRITE || !hrana_texts_sql(texts, sql, &text) || sql_writes_nothing(text, true))
                return so_far;
        return sql_writes_nothing(text, false) ? REQUEST_MAY_COMMIT : REQUEST_MAY_WRITE;
}

request_effect node_request_effect(const hrana_texts *texts, const hrana_request *request, request_effect so_far) {
        for (uint32_t i = 0; i < request->step_count; i++)
                so_far = effect_of(texts, &request->steps[i].statement.sql, so_far);
        return request->kind == HRANA_DESCRIBE ? so_far : effect_of(texts, &request->statement.sql, so_far);
}
