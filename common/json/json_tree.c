#include "json/json_tree.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/utf8.h"
#include "json/json_reader.h"

enum { FOLDED_BYTES_MAX = 64 * 1024, FOLDED_DEPTH_MAX = 8 };

typedef struct builder {
        rq_arena *arena;
        json_reader reader;
        json_node *open[JSON_TREE_DEPTH_MAX];  /* around what is being read */
        json_node *last[JSON_TREE_DEPTH_MAX];  /* its last child */
        json_node *root;
        rq_bytes name;
        uint32_t depth, count;
        bool no_memory;
        char *problem;
        const uint8_t *source;
        const char *const *folded_lists;       /* NULL: nothing is folded */
        struct { rq_arena_mark mark; size_t at; } starts[FOLDED_DEPTH_MAX]; /* of the open nodes */
} builder;

static bool keep(builder *b, const void *data, size_t size, rq_bytes *ret_kept) {
        uint8_t *copy = rq_arena_alloc(b->arena, size + 1);
        b->no_memory |= copy == NULL;
        if (copy == NULL)
                return false;
        if (size > 0)
                memcpy(copy, data, size);
        copy[size] = '\0';
        *ret_kept = rq_bytes_of(copy, size);
        return true;
}

static json_node *add(builder *b, json_type type) {
        json_node *node = b->count++ < JSON_TREE_NODES_MAX ? rq_arena_alloc(b->arena, sizeof *node) : NULL;
        b->no_memory |= node == NULL;
        if (node == NULL)
                return NULL;
        *node = (json_node) { .type = type, .name = b->name };
        b->name = (rq_bytes) {0};
        if (b->depth == 0) {
                b->root = node;
                return node;
        }
        json_node *parent = b->open[b->depth - 1], *before = b->last[b->depth - 1];
        *(before != NULL ? &before->next : &parent->first) = node;
        b->last[b->depth - 1] = node;
        parent->count++;
        return node;
}

/* Whether to read on: the text ends with its first value, whatever follows. */
static int go_on(const builder *b) { return b->depth > 0 && b->problem[0] == '\0'; }

static int on_null(void *arg) { return add(arg, JSON_IS_NULL) != NULL && go_on(arg); }
static int on_boolean(void *arg, bool value) {
        return add(arg, value ? JSON_IS_TRUE : JSON_IS_FALSE) != NULL && go_on(arg);
}

static int on_number(void *arg, const char *text, size_t size) {
        json_node *node = add(arg, JSON_IS_NUMBER);
        return node != NULL && keep(arg, text, size, &node->text) && go_on(arg);
}

static int on_string(void *arg) {
        builder *b = arg;
        const rq_bytes text = json_quoted_value(&b->reader.string);
        json_node *node = add(b, JSON_IS_STRING);
        if (b->reader.string.is_broken)
                (void) snprintf(b->problem, JSON_TREE_PROBLEM_BYTES,
                                "a string has half a character: an escape \\ud800 to \\udfff without the other one of "
                                "its pair");
        else if (utf8_valid_prefix(text) != text.size)
                (void) snprintf(b->problem, JSON_TREE_PROBLEM_BYTES,
                                "a string isn't UTF-8; send other bytes as a blob");
        return node != NULL && keep(b, text.data, text.size, &node->text) && go_on(b);
}

static int on_key(void *arg) {
        builder *b = arg;
        const rq_bytes text = json_quoted_value(&b->reader.string);
        return keep(b, text.data, text.size, &b->name);
}

static int on_open(builder *b, json_type type) {
        json_node *node = add(b, type);
        if (b->depth == JSON_TREE_DEPTH_MAX)
                (void) snprintf(b->problem, JSON_TREE_PROBLEM_BYTES, "JSON nested deeper than %d levels",
                                JSON_TREE_DEPTH_MAX);
        if (node == NULL || b->depth == JSON_TREE_DEPTH_MAX)
                return 0;
        if (b->folded_lists != NULL && b->depth < FOLDED_DEPTH_MAX) {
                b->starts[b->depth].mark = rq_arena_position(b->arena);
                b->starts[b->depth].at = (size_t) b->reader.token_at;
        }
        b->open[b->depth] = node;
        b->last[b->depth++] = NULL;
        return 1;
}

static int on_open_object(void *arg) { return on_open(arg, JSON_IS_OBJECT); }
static int on_open_array(void *arg) { return on_open(arg, JSON_IS_ARRAY); }

/* For the node that has just been closed. */
static void fold(builder *b) {
        json_node *node = b->open[b->depth];
        const json_node *list = b->open[b->depth - 1];
        const size_t at = b->starts[b->depth].at, size = (size_t) b->reader.token_at + 1 - at;
        const char *const *name = b->folded_lists;
        if (node->type != JSON_IS_OBJECT || list->type != JSON_IS_ARRAY || size > FOLDED_BYTES_MAX)
                return;
        while (*name != NULL && !rq_bytes_equal(list->name, rq_bytes_text(*name)))
                name++;
        if (*name == NULL)
                return;
        rq_arena_rewind(b->arena, b->starts[b->depth].mark);
        *node = (json_node) { .type = JSON_IS_FOLDED, .text = rq_bytes_of(b->source + at, size) };
}

static int on_close(void *arg) {
        builder *b = arg;
        b->depth--;
        if (b->folded_lists != NULL && b->depth > 0 && b->depth < FOLDED_DEPTH_MAX)
                fold(b);
        return go_on(b);
}

static const json_events events = {
        .null = on_null, .boolean = on_boolean, .number = on_number, .string = on_string, .key = on_key,
        .open_object = on_open_object, .close_object = on_close, .open_array = on_open_array, .close_array = on_close,
};

rq_err json_tree_read(rq_arena *arena, rq_bytes text, const json_node **ret_root,
                      char problem[static JSON_TREE_PROBLEM_BYTES]) {
        return json_tree_read_folded(arena, text, NULL, ret_root, problem);
}

rq_err json_tree_read_folded(rq_arena *arena, rq_bytes text, const char *const *lists, const json_node **ret_root,
                             char problem[static JSON_TREE_PROBLEM_BYTES]) {
        builder own, *b = &own; /* not zeroed: for a small text, that would take longer than parsing */
        json_reader_state state = JSON_READER_MORE;
        problem[0] = '\0';
        b->reader.string = (json_quoted) {0};
        b->root = NULL;
        b->name = (rq_bytes) {0};
        b->depth = b->count = 0;
        b->no_memory = false;
        b->arena = arena;
        b->problem = problem;
        b->source = text.data;
        b->folded_lists = lists;
        json_reader_begin(&b->reader, &events, b);
        rq_err r = json_reader_feed(&b->reader, text, &state);
        const bool complete = state == JSON_READER_STOPPED && b->root != NULL && b->depth == 0;
        if (!complete && problem[0] == '\0' && r >= 0 && !b->no_memory)
                json_reader_explain(&b->reader, problem, JSON_TREE_PROBLEM_BYTES);
        json_reader_done(&b->reader);
        *ret_root = b->root;
        if (b->count > JSON_TREE_NODES_MAX)
                return RQ_ETOOBIG;
        return b->no_memory ? RQ_ENOMEM : r;
}

const json_node *json_tree_member(const json_node *node, const char *name) {
        if (node == NULL || node->type != JSON_IS_OBJECT)
                return NULL;
        for (const json_node *member = node->first; member != NULL; member = member->next)
                if (rq_bytes_equal(member->name, rq_bytes_text(name)))
                        return member->type == JSON_IS_NULL ? NULL : member;
        return NULL;
}

bool json_tree_integer(const json_node *node, int64_t *ret_value) {
        if (node == NULL || (node->type != JSON_IS_NUMBER && node->type != JSON_IS_STRING) || node->text.size == 0)
                return false;
        const char *text = (const char *) node->text.data;
        char *end;
        if (text[0] != '-' && (text[0] < '0' || text[0] > '9'))
                return false;
        errno = 0;
        const long long value = strtoll(text, &end, 10);
        if (errno != 0 || end != text + node->text.size)
                return false;
        *ret_value = value;
        return true;
}
