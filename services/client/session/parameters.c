#include "session/parameters.h"

#include <stdlib.h>
#include <strings.h>

#include "base/cleanup.h"
#include "base/json_number.h"
#include "base/json_text.h"

/* A text in quotes has each quote within it twice. */
static rq_err put_quoted(rq_buf *json, const char *text, size_t size) {
        RQ_CLEANUP(rq_buf_done) rq_buf plain = {0};
        rq_err r = rq_buf_reserve(&plain, size);
        for (size_t i = 1; r == RQ_OK && i + 1 < size; i++) {
                r = rq_buf_append(&plain, text + i, 1);
                i += text[i] == '\'' && text[i + 1] == '\'';
        }
        return r < 0 ? r : json_text_append(json, rq_buf_bytes(&plain));
}

static rq_err put_value(rq_buf *json, const char *value) {
        const size_t size = strlen(value);
        if (strcasecmp(value, "NULL") == 0)
                return rq_buf_append_text(json, "null");
        if (json_number_is(value, value + size))
                return rq_buf_append_text(json, value);
        if (size >= 2 && value[0] == '\'' && value[size - 1] == '\'')
                return put_quoted(json, value, size);
        return json_text_append(json, rq_bytes_text(value)); /* the node takes x'00ff' for bytes */
}

static const char *bare(const char *name) { return name + (strchr(":@$", name[0]) != NULL && name[0] != '\0'); }

rq_err parameters_set(parameter **list, const char *name, const char *value) {
        RQ_CLEANUP(rq_buf_done) rq_buf json = {0};
        name = bare(name);
        rq_err r = put_value(&json, value);
        parameter *p = r == RQ_OK ? malloc(sizeof *p + strlen(name) + 1) : NULL;
        char *text = p != NULL ? strndup((const char *) json.data, json.size) : NULL;
        if (text == NULL) {
                free(p);
                return RQ_ENOMEM;
        }
        (void) parameters_unset(list, name);
        while (*list != NULL)
                list = &(*list)->next;
        *p = (parameter) { .value = text };
        memcpy(p->name, name, strlen(name) + 1);
        *list = p;
        return RQ_OK;
}

bool parameters_unset(parameter **list, const char *name) {
        bool found = false;
        while (*list != NULL) {
                parameter *p = *list;
                if (name != NULL && strcmp(p->name, bare(name)) != 0) {
                        list = &p->next;
                        continue;
                }
                *list = p->next;
                free(p->value);
                free(p);
                found = true;
        }
        return found;
}

rq_err parameters_put(const parameter *list, rq_buf *json) {
        rq_err r = rq_buf_append_text(json, "{");
        for (const parameter *p = list; p != NULL && r == RQ_OK; p = p->next) {
                r = p != list ? rq_buf_append_text(json, ",") : RQ_OK;
                if (r == RQ_OK)
                        r = json_text_append(json, rq_bytes_text(p->name));
                if (r == RQ_OK)
                        r = rq_buf_printf(json, ":%s", p->value);
        }
        return r < 0 ? r : rq_buf_append_text(json, "}");
}
