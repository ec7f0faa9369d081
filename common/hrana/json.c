#include "hrana/json.h"

#include <stdlib.h>

#include "base/base64.h"
#include "hrana/taker.h"

/* A whole tree is up to seven times as large as its text. Above this size, that matters more than a second pass. */
enum { WHOLE_TREE_BYTES_MAX = 4 * 1024 * 1024 };

rq_err hrana_json_read(rq_arena *arena, rq_bytes text, const json_node **ret_root,
                       char problem[static JSON_TREE_PROBLEM_BYTES]) {
        static const char *const lists[] = { "requests", "steps", NULL };
        return json_tree_read_folded(arena, text, text.size > WHOLE_TREE_BYTES_MAX ? lists : NULL, ret_root, problem);
}

/* The tree of a node that may be folded. It is valid until end_unfolded(). NULL after an error. */
static const json_node *unfold(taker *t, const json_node *node) {
        char problem[JSON_TREE_PROBLEM_BYTES];
        if (node == NULL || node->type != JSON_IS_FOLDED)
                return node;
        t->unfolded = rq_arena_new();
        t->err = t->unfolded != NULL ? json_tree_read(t->unfolded, node->text, &node, problem) : RQ_ENOMEM;
        return t->err >= 0 ? node : NULL;
}

static void end_unfolded(taker *t, const json_node *node) {
        if (node != NULL && node->type == JSON_IS_FOLDED)
                t->unfolded = rq_arena_free(t->unfolded);
}

static rq_bytes take_text(taker *t, const json_node *node) {
        if (t->unfolded == NULL)
                return node->text;
        void *copy = taker_room(t, 1, node->text.size + 1);
        return copy != NULL ? rq_bytes_of(memcpy(copy, node->text.data, node->text.size), node->text.size)
                            : rq_bytes_text("");
}

static bool is_type(const json_node *node, const char *name) {
        const json_node *type = json_tree_member(node, "type");
        return type != NULL && type->type == JSON_IS_STRING && rq_bytes_equal(type->text, rq_bytes_text(name));
}

static int32_t take_int32(taker *t, const json_node *node, const char *name) {
        int64_t number = 0;
        if (!json_tree_integer(json_tree_member(node, name), &number) || number < INT32_MIN || number > INT32_MAX) {
                char text[64];
                (void) snprintf(text, sizeof text, "\"%s\" is to be a number of 32 bits", name);
                taker_refuse(t, text);
        }
        return (int32_t) number;
}

static void take_blob(taker *t, const json_node *base64, value *v) {
        const rq_bytes text = base64 != NULL && base64->type == JSON_IS_STRING ? base64->text : (rq_bytes) {0};
        uint8_t *bytes = taker_room(t, 1, text.size / 4 * 3 + 3);
        size_t size = 0;
        if (base64 == NULL || base64->type != JSON_IS_STRING ||
            (bytes != NULL && !base64_decode(text, bytes, text.size / 4 * 3 + 3, &size)))
                taker_refuse(t, "a value of type \"blob\" needs its bytes as \"base64\"");
        v->kind = VALUE_BLOB;
        v->bytes = rq_bytes_of(bytes, size);
}

static void take_value(taker *t, const json_node *node, value *v) {
        const json_node *content = json_tree_member(node, "value");
        *v = (value) { .kind = VALUE_NULL };
        if (is_type(node, "null"))
                return;
        if (is_type(node, "integer")) {
                v->kind = VALUE_INTEGER;
                if (!json_tree_integer(content, &v->integer))
                        taker_refuse(t, "a value of type \"integer\" needs a whole number of 64 bits, as text");
        } else if (is_type(node, "float")) {
                v->kind = VALUE_REAL;
                if (content != NULL && content->type == JSON_IS_NUMBER)
                        v->real = strtod((const char *) content->text.data, NULL);
                else
                        taker_refuse(t, "a value of type \"float\" needs a number");
        } else if (is_type(node, "text")) {
                v->kind = VALUE_TEXT;
                if (content != NULL && content->type == JSON_IS_STRING)
                        v->bytes = take_text(t, content);
                else
                        taker_refuse(t, "a value of type \"text\" needs a string");
        } else if (is_type(node, "blob")) {
                take_blob(t, json_tree_member(node, "base64"), v);
        } else {
                taker_refuse(t, "a value's type is null, integer, float, text or blob");
        }
}

static void take_sql(taker *t, const json_node *node, hrana_sql *sql) {
        const json_node *text = json_tree_member(node, "sql");
        sql->has_text = text != NULL && text->type == JSON_IS_STRING;
        sql->has_id = json_tree_member(node, "sql_id") != NULL;
        if (sql->has_text)
                sql->text = take_text(t, text);
        if (sql->has_id)
                sql->id = take_int32(t, node, "sql_id");
}

static void take_statement(taker *t, const json_node *node, hrana_statement *s) {
        const json_node *args = json_tree_member(node, "args"), *named = json_tree_member(node, "named_args");
        const json_node *want_rows = json_tree_member(node, "want_rows");
        const uint32_t count = (args != NULL ? args->count : 0) + (named != NULL ? named->count : 0);
        *s = (hrana_statement) { .drops_rows = want_rows != NULL && want_rows->type == JSON_IS_FALSE };
        if (node == NULL)
                taker_refuse(t, "a statement is missing (\"stmt\")");
        take_sql(t, node, &s->sql);
        s->arguments = taker_room(t, count, sizeof *s->arguments);
        if (s->arguments == NULL)
                return;
        for (const json_node *arg = args != NULL ? args->first : NULL; arg != NULL && taker_is_good(t); arg = arg->next)
                take_value(t, arg, &s->arguments[s->argument_count++].value);
        const json_node *next = named != NULL ? named->first : NULL;
        for (const json_node *arg = next; arg != NULL && taker_is_good(t); arg = arg->next) {
                const json_node *name = json_tree_member(arg, "name");
                hrana_argument *a = &s->arguments[s->argument_count++];
                if (name == NULL || name->type != JSON_IS_STRING || parameter_name_bare(name->text).size == 0)
                        taker_refuse(t, "an element of \"named_args\" needs its name");
                else
                        a->name = take_text(t, name);
                take_value(t, json_tree_member(arg, "value"), &a->value);
        }
}

static const hrana_condition *take_condition(taker *t, const json_node *node, unsigned depth);

static const hrana_condition *take_conditions(taker *t, const json_node *list, unsigned depth) {
        const hrana_condition *first = NULL;
        const json_node *next = list != NULL ? list->first : NULL;
        for (const json_node *node = next; node != NULL && taker_is_good(t); node = node->next) {
                hrana_condition *c = (hrana_condition *) take_condition(t, node, depth);
                if (c != NULL)
                        c->next = first; /* their order tells nothing */
                first = c;
        }
        return first;
}

/* NOLINTNEXTLINE(misc-no-recursion): as deep as conditions may be */
static const hrana_condition *take_condition(taker *t, const json_node *node, unsigned depth) {
        static const struct { const char *name; hrana_condition_kind kind;
        } kinds[] = {
                { "ok", HRANA_OK },   { "error", HRANA_ERROR }, { "not", HRANA_NOT },
                { "and", HRANA_AND }, { "or", HRANA_OR },       { "is_autocommit", HRANA_IS_AUTOCOMMIT },
        };
        hrana_condition *c = taker_room(t, 1, sizeof *c);
        size_t i = 0;
        if (depth > HRANA_CONDITION_DEPTH_MAX)
                taker_refuse(t, "conditions of a batch are nested too deep");
        while (i < sizeof kinds / sizeof kinds[0] && !is_type(node, kinds[i].name))
                i++;
        if (i == sizeof kinds / sizeof kinds[0])
                taker_refuse(t, "a condition's type is ok, error, not, and, or, or is_autocommit");
        if (!taker_is_good(t))
                return NULL;
        c->kind = kinds[i].kind;
        if (c->kind == HRANA_OK || c->kind == HRANA_ERROR)
                c->step = (uint32_t) take_int32(t, node, "step");
        else if (c->kind == HRANA_NOT)
                c->first = take_condition(t, json_tree_member(node, "cond"), depth + 1);
        else if (c->kind != HRANA_IS_AUTOCOMMIT)
                c->first = take_conditions(t, json_tree_member(node, "conds"), depth + 1);
        return c;
}

static void take_batch(taker *t, const json_node *node, hrana_request *request) {
        const json_node *list = json_tree_member(node, "steps");
        if (list == NULL || list->type != JSON_IS_ARRAY) {
                taker_refuse(t, "a batch needs its \"steps\"");
                return;
        }
        hrana_step *steps = taker_room(t, list->count, sizeof *steps);
        request->steps = steps;
        for (const json_node *item = list->first; item != NULL && taker_is_good(t); item = item->next) {
                hrana_step *s = &steps[request->step_count++];
                const json_node *step = unfold(t, item), *condition = json_tree_member(step, "condition");
                if (condition != NULL)
                        s->condition = take_condition(t, condition, 0);
                take_statement(t, json_tree_member(step, "stmt"), &s->statement);
                end_unfolded(t, item);
        }
}

static void take_content(taker *t, const json_node *node, hrana_request *request) {
        switch (request->kind) {
        case HRANA_EXECUTE:
                take_statement(t, json_tree_member(node, "stmt"), &request->statement);
                return;
        case HRANA_BATCH:
        case HRANA_OPEN_CURSOR:
                take_batch(t, json_tree_member(node, "batch"), request);
                return;
        case HRANA_SEQUENCE:
        case HRANA_DESCRIBE:
        case HRANA_STORE_SQL:
                take_sql(t, node, &request->statement.sql);
                return;
        case HRANA_CLOSE_SQL:
                request->statement.sql.id = take_int32(t, node, "sql_id");
                return;
        case HRANA_FETCH_CURSOR:
                request->entries_max = (uint32_t) take_int32(t, node, "max_count");
                return;
        case HRANA_CLOSE:
        case HRANA_GET_AUTOCOMMIT:
        case HRANA_OPEN_STREAM:
        case HRANA_CLOSE_STREAM:
        case HRANA_CLOSE_CURSOR:
        case HRANA_KINDS:
                return;
        }
}

rq_err hrana_json_request(rq_arena *arena, const json_node *node, hrana_request *ret_request,
                          char problem[static HRANA_PROBLEM_BYTES]) {
        taker t = { .arena = arena, .problem = problem };
        const json_node *tree = unfold(&t, node);
        size_t kind = 0;
        problem[0] = '\0';
        *ret_request = (hrana_request) {0};
        while (kind < HRANA_KINDS && !is_type(tree, hrana_kind_name((hrana_kind) kind)))
                kind++;
        if (kind == HRANA_KINDS)
                taker_refuse(&t, "a request's \"type\" isn't known here");
        else
                ret_request->kind = (hrana_kind) kind;
        if (taker_is_good(&t))
                take_content(&t, tree, ret_request);
        end_unfolded(&t, node);
        return t.err;
}

rq_err hrana_json_batch(rq_arena *arena, const json_node *node, hrana_request *ret_request,
                        char problem[static HRANA_PROBLEM_BYTES]) {
        taker t = { .arena = arena, .problem = problem };
        problem[0] = '\0';
        *ret_request = (hrana_request) { .kind = HRANA_BATCH };
        take_batch(&t, node, ret_request);
        return t.err;
}

rq_err hrana_json_of_kind(rq_arena *arena, const json_node *node, hrana_kind kind, hrana_request *ret_request,
                          char problem[static HRANA_PROBLEM_BYTES]) {
        taker t = { .arena = arena, .problem = problem };
        problem[0] = '\0';
        *ret_request = (hrana_request) { .kind = kind };
        take_content(&t, node, ret_request);
        return t.err;
}

const char *hrana_json_key(hrana_kind kind) {
        return kind == HRANA_GET_AUTOCOMMIT ? ",\"is_autocommit\":" : ",\"result\":";
}
