#include "core/answer_tree.h"

#include <ctype.h>
#include <stdlib.h>

#include "base/base64.h"

typedef struct reader { answer_tree *tree; uint8_t *at, *end; unsigned value_depth; } reader;

static json_value *add_value(answer_tree *tree) {
        if (tree->last == NULL || tree->last->used == JSON_BLOCK_VALUES) {
                json_block *block = malloc(sizeof *block);
                if (block == NULL)
                        return NULL;
                block->before = tree->last;
                block->used = 0;
                tree->last = block;
        }
        json_value *value = &tree->last->values[tree->last->used++];
        *value = (json_value) {0};
        return value;
}

static void skip_blanks(reader *r) {
        while (r->at < r->end && (*r->at == ' ' || *r->at == '\n' || *r->at == '\t' || *r->at == '\r'))
                r->at++;
}

static bool take(reader *r, char c) {
        skip_blanks(r);
        if (r->at == r->end || *r->at != c)
                return false;
        r->at++;
        return true;
}

static bool read_hex(reader *r, uint32_t *ret) {
        uint32_t value = 0;
        if (r->end - r->at < 4)
                return false;
        for (int i = 0; i < 4; i++, r->at++) {
                if (!isxdigit(*r->at))
                        return false;
                value = value << 4 | (uint32_t) (isdigit(*r->at) ? *r->at - '0' : tolower(*r->at) - 'a' + 10);
        }
        *ret = value;
        return true;
}

static uint8_t *put_character(uint8_t *to, uint32_t c) {
        if (c < 0x80) {
                *to++ = (uint8_t) c;
                return to;
        }
        const int more = c < 0x800 ? 1 : c < 0x10000 ? 2 : 3;
        static const uint8_t heads[] = { 0, 0xC0, 0xE0, 0xF0 };
        *to++ = (uint8_t) (heads[more] | c >> (6 * more));
        for (int i = more - 1; i >= 0; i--)
                *to++ = (uint8_t) (0x80 | (c >> (6 * i) & 0x3F));
        return to;
}

/* Behind "\u": a pair of surrogates is one character, half a pair U+FFFD. */
static bool read_escaped(reader *r, uint32_t *ret) {
        uint32_t c, low;
        if (!read_hex(r, &c))
                return false;
        if (c >= 0xD800 && c < 0xDC00 && r->end - r->at >= 6 && r->at[0] == '\\' && r->at[1] == 'u') {
                reader ahead = *r;
                ahead.at += 2;
                if (!read_hex(&ahead, &low))
                        return false;
                if (low >= 0xDC00 && low < 0xE000) {
                        r->at = ahead.at;
                        c = 0x10000 + ((c - 0xD800) << 10) + (low - 0xDC00);
                }
        }
        *ret = c >= 0xD800 && c < 0xE000 ? 0xFFFD : c;
        return true;
}

/* The text takes less room than its JSON: it is written over that. */
static rq_err read_string(reader *r, rq_bytes *ret) {
        static const char names[] = "\"\\/bfnrt", meant[] = "\"\\/\b\f\n\r\t";
        uint8_t *const start = r->at, *to = r->at;
        while (r->at < r->end && *r->at != '"') {
                if (*r->at != '\\') {
                        *to++ = *r->at++;
                        continue;
                }
                uint32_t c;
                if (++r->at == r->end)
                        return RQ_EPROTO;
                const char *found = *r->at != '\0' ? strchr(names, *r->at) : NULL;
                const bool by_number = *r->at++ == 'u';
                if (by_number ? !read_escaped(r, &c) : found == NULL)
                        return RQ_EPROTO;
                if (by_number)
                        to = put_character(to, c);
                else
                        *to++ = (uint8_t) meant[found - names];
        }
        if (r->at == r->end)
                return RQ_EPROTO;
        r->at++;
        *ret = rq_bytes_of(start, (size_t) (to - start));
        return RQ_OK;
}

/* [1,255] as the bytes themselves. */
static rq_err read_bytes(reader *r, json_value *value) {
        uint8_t *const start = r->at, *to = r->at;
        value->kind = JSON_BYTES;
        if (!take(r, ']')) {
                do {
                        unsigned number = 0;
                        skip_blanks(r);
                        if (r->at == r->end || !isdigit(*r->at))
                                return RQ_EPROTO;
                        while (r->at < r->end && isdigit(*r->at) && number <= 255)
                                number = number * 10 + (unsigned) (*r->at++ - '0');
                        if (number > 255)
                                return RQ_EPROTO;
                        *to++ = (uint8_t) number;
                } while (take(r, ','));
                if (!take(r, ']'))
                        return RQ_EPROTO;
        }
        value->text = rq_bytes_of(start, (size_t) (to - start));
        return RQ_OK;
}

static rq_err read_value(reader *r, json_value *value, unsigned depth);

static rq_err read_members(reader *r, json_value *value, unsigned depth) {
        const char end = value->kind == JSON_OBJECT ? '}' : ']';
        json_value **place = &value->first;
        if (take(r, end))
                return RQ_OK;
        do {
                json_value *member = add_value(r->tree);
                if (member == NULL)
                        return RQ_ENOMEM;
                if (value->kind == JSON_OBJECT && (!take(r, '"') || read_string(r, &member->name) < 0 || !take(r, ':')))
                        return RQ_EPROTO;
                rq_err e = read_value(r, member, depth + 1);
                if (e < 0)
                        return e;
                *place = member;
                place = &member->next;
                value->count++;
        } while (take(r, ','));
        return take(r, end) ? RQ_OK : RQ_EPROTO;
}

static bool is_integer(rq_bytes text) {
        const size_t sign = text.size > 0 && text.data[0] == '-';
        for (size_t i = sign; i < text.size; i++)
                if (!isdigit(text.data[i]))
                        return false;
        return text.size > sign;
}

/* {"type":"integer","value":"1"} as the value that it is. */
static rq_err read_typed(reader *r, json_value *value, unsigned depth) {
        json_value type = {0}, content = {0};
        bool is_text_as_bytes = false; /* because it isn't UTF-8 */
        do {
                rq_bytes name;
                if (!take(r, '"') || read_string(r, &name) < 0 || !take(r, ':'))
                        return RQ_EPROTO;
                is_text_as_bytes |= rq_bytes_equal(name, rq_bytes_text("is_text"));
                rq_err e = read_value(r, rq_bytes_equal(name, rq_bytes_text("type")) ? &type : &content, depth + 1);
                if (e < 0)
                        return e;
        } while (take(r, ','));
        if (!take(r, '}'))
                return RQ_EPROTO;
        value->text = content.text;
        if (rq_bytes_equal(type.text, rq_bytes_text("null"))) {
                *value = (json_value) { .kind = JSON_NULL, .text = type.text };
                return RQ_OK;
        }
        if (rq_bytes_equal(type.text, rq_bytes_text("blob"))) {
                uint8_t *const at = (uint8_t *) (uintptr_t) content.text.data; /* it takes less room than its base64 */
                value->kind = is_text_as_bytes ? JSON_STRING : JSON_BYTES;
                return content.kind == JSON_STRING &&
                                       (content.text.size == 0 ||
                                        base64_decode(content.text, at, content.text.size, &value->text.size))
                               ? RQ_OK
                               : RQ_EPROTO;
        }
        const bool is_text = rq_bytes_equal(type.text, rq_bytes_text("text"));
        value->kind = is_text ? JSON_STRING : JSON_NUMBER;
        return (is_text && content.kind == JSON_STRING) || content.kind == JSON_NUMBER ||
                               (rq_bytes_equal(type.text, rq_bytes_text("integer")) && is_integer(content.text))
                       ? RQ_OK
                       : RQ_EPROTO;
}

static rq_err read_word(reader *r, json_value *value) {
        static const struct {
                const char *word;
                json_kind kind;
        } words[] = { { "null", JSON_NULL }, { "true", JSON_TRUE }, { "false", JSON_FALSE } };
        uint8_t *const start = r->at;
        while (r->at < r->end && (isalnum(*r->at) || *r->at == '-' || *r->at == '+' || *r->at == '.'))
                r->at++;
        value->text = rq_bytes_of(start, (size_t) (r->at - start));
        for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
                if (rq_bytes_equal(value->text, rq_bytes_text(words[i].word))) {
                        value->kind = words[i].kind;
                        return RQ_OK;
                }
        value->kind = JSON_NUMBER;
        return value->text.size > 0 && (isdigit(*start) || *start == '-') ? RQ_OK : RQ_EPROTO;
}

static rq_err read_value(reader *r, json_value *value, unsigned depth) {
        if (depth >= JSON_DEPTH_MAX)
                return RQ_EPROTO;
        if (take(r, '"')) {
                value->kind = JSON_STRING;
                return read_string(r, &value->text);
        }
        if (take(r, '{')) {
                value->kind = JSON_OBJECT;
                return depth >= r->value_depth ? read_typed(r, value, depth) : read_members(r, value, depth);
        }
        if (take(r, '[')) {
                value->kind = JSON_ARRAY;
                return depth >= r->value_depth ? read_bytes(r, value) : read_members(r, value, depth);
        }
        return read_word(r, value);
}

rq_err answer_tree_read(answer_tree *tree, rq_buf *text, unsigned value_depth, const json_value **ret_root) {
        reader r = { .tree = tree, .at = text->data, .end = text->data + text->size, .value_depth = value_depth };
        json_value *root = add_value(tree);
        if (root == NULL)
                return RQ_ENOMEM;
        rq_err e = read_value(&r, root, 0);
        if (e < 0)
                return e;
        skip_blanks(&r);
        if (r.at != r.end)
                return RQ_EPROTO;
        *ret_root = root;
        return RQ_OK;
}

void answer_tree_done(answer_tree *tree) {
        while (tree->last != NULL) {
                json_block *block = tree->last;
                tree->last = block->before;
                free(block);
        }
}

const json_value *json_member(const json_value *object, const char *name) {
        if (object == NULL || object->kind != JSON_OBJECT)
                return NULL;
        for (const json_value *member = object->first; member != NULL; member = member->next)
                if (rq_bytes_equal(member->name, rq_bytes_text(name)))
                        return member;
        return NULL;
}

rq_err answer_tree_columns(answer_tree *tree, const json_value *result, const json_value **ret_columns) {
        const json_value *typed = json_member(result, "cols"), *columns = json_member(result, "columns");
        *ret_columns = columns != NULL && columns->kind == JSON_ARRAY ? columns : NULL;
        if (typed == NULL || typed->kind != JSON_ARRAY || typed->first == NULL)
                return RQ_OK;
        json_value *names = add_value(tree), **place = names != NULL ? &names->first : NULL;
        if (names == NULL)
                return RQ_ENOMEM;
        names->kind = JSON_ARRAY;
        for (const json_value *column = typed->first; column != NULL; column = column->next, names->count++) {
                const json_value *name = json_member(column, "name"), *type = json_member(column, "decltype");
                json_value *own = add_value(tree);
                if (own == NULL)
                        return RQ_ENOMEM;
                own->kind = JSON_STRING;
                own->text = name != NULL ? name->text : (rq_bytes) {0};
                own->name = type != NULL && type->kind == JSON_STRING ? type->text : (rq_bytes) {0};
                *place = own;
                place = &own->next;
        }
        *ret_columns = names;
        return RQ_OK;
}
