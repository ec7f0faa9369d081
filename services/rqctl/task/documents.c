#include "task/documents.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "base/json_text.h"
#include "client/show/text.h"

void document_refused(control *c, const http_answer *answer) {
        if (answer->status == 200)
                session_error(&c->s, "the server is not an rq node: its response is not the expected JSON");
        else
                session_refused(&c->s, answer, false);
}

const json_value *document_find(const json_value *value, const char *path) {
        char name[64];
        while (value != NULL && *path != '\0') {
                const size_t size = strcspn(path, ".");
                (void) snprintf(name, sizeof name, "%.*s", (int) size, path);
                value = json_member(value, name);
                path += size + (path[size] == '.');
        }
        return value;
}

uint64_t document_number(const json_value *value) {
        char text[24] = "";
        if (value != NULL && value->kind == JSON_NUMBER)
                (void) snprintf(text, sizeof text, "%.*s", (int) value->text.size, (const char *) value->text.data);
        return strtoull(text, NULL, 10);
}

const json_value *document_first(const json_value *object, const char *member) {
        const json_value *array = json_member(object, member);
        return array != NULL ? array->first : NULL;
}

bool document_is(const json_value *value, const char *text) {
        return value != NULL && rq_bytes_equal(value->text, rq_bytes_text(text));
}

void cell_put(rq_buf *row, const json_value *value) {
        (void) rq_buf_append_text(row, row->size > 1 ? "," : "");
        if (value == NULL || value->kind == JSON_NULL)
                (void) rq_buf_append_text(row, "null");
        else if (value->kind == JSON_NUMBER || value->kind == JSON_TRUE || value->kind == JSON_FALSE)
                (void) rq_buf_append_bytes(row, value->text);
        else
                (void) json_text_append(row, value->text);
}

void cell_put_text(rq_buf *row, const char *text) {
        cell_put(row, &(json_value) { .kind = JSON_STRING, .text = rq_bytes_text(text) });
}

void cell_put_list(rq_buf *row, const json_value *array) {
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        for (const json_value *item = array != NULL ? array->first : NULL; item != NULL; item = item->next)
                (void) rq_buf_printf(&text, "%s%.*s", text.size > 0 ? "," : "", TEXT_OF(item->text));
        cell_put_text(row, text.size > 0 ? (const char *) text.data : "");
}

void row_end(rq_buf *rows, rq_buf *row) {
        if (row->size > 0)
                (void) rq_buf_printf(rows, "%s%.*s]", rows->size > 0 ? "," : "", TEXT_OF(*row));
        row->size = 0;
        (void) rq_buf_append_text(row, "[");
}

void cell_put_address(rq_buf *row, const json_value *url, bool whole) {
        json_value address = url != NULL ? *url : (json_value) {0};
        const uint8_t *slashes = address.text.size > 0 ? memmem(address.text.data, address.text.size, "//", 2) : NULL;
        if (!whole && slashes != NULL)
                address.text = rq_bytes_of(slashes + 2, address.text.size - (size_t) (slashes + 2 - address.text.data));
        cell_put(row, &address);
}

void table_show(control *c, const char *columns, rq_bytes rows) {
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        const json_value *table = NULL;
        if (rq_buf_printf(&text, "{\"columns\":%s,\"values\":[", columns) < 0 || rq_buf_append_bytes(&text, rows) < 0 ||
            rq_buf_append_text(&text, "]}") < 0 || answer_tree_read(&tree, &text, JSON_NO_BLOBS, &table) < 0 ||
            rows_put(c->s.out, &c->s.style, table) < 0)
                session_error(&c->s, "out of memory");
}
