#include "hrana/texts.h"

#include <stdlib.h>

struct hrana_text {
        struct hrana_text *next;
        int32_t id;
        size_t size;
        uint8_t data[];
};

void hrana_texts_done(hrana_texts *texts) {
        for (hrana_text *text = texts->first, *next; text != NULL; text = next) {
                next = text->next;
                free(text);
        }
        *texts = (hrana_texts) {0};
}

static hrana_text *find(const hrana_texts *texts, int32_t id) {
        hrana_text *text = texts->first;
        while (text != NULL && text->id != id)
                text = text->next;
        return text;
}

static rq_err add(hrana_texts *texts, int32_t id, rq_bytes text) {
        hrana_text *stored = malloc(sizeof *stored + text.size);
        if (stored == NULL)
                return RQ_ENOMEM;
        *stored = (hrana_text) { .next = texts->first, .id = id, .size = text.size };
        if (text.size > 0)
                memcpy(stored->data, text.data, text.size);
        texts->first = stored;
        texts->count++;
        texts->bytes += text.size;
        return RQ_OK;
}

rq_err hrana_texts_copy(const hrana_texts *texts, hrana_texts *ret_copy) {
        rq_err r = RQ_OK;
        *ret_copy = (hrana_texts) {0};
        for (const hrana_text *text = texts->first; text != NULL && r >= 0; text = text->next)
                r = add(ret_copy, text->id, rq_bytes_of(text->data, text->size));
        if (r < 0)
                hrana_texts_done(ret_copy);
        return r;
}

rq_err hrana_texts_store(hrana_texts *texts, int32_t id, rq_bytes text) {
        if (find(texts, id) != NULL)
                return RQ_EEXIST;
        if (texts->count == HRANA_TEXTS_MAX || text.size > HRANA_TEXT_BYTES_MAX - texts->bytes)
                return RQ_EFULL;
        return add(texts, id, text);
}

void hrana_texts_forget(hrana_texts *texts, int32_t id) {
        hrana_text *text = find(texts, id), **place = &texts->first;
        if (text == NULL)
                return;
        while (*place != text)
                place = &(*place)->next;
        *place = text->next;
        texts->count--;
        texts->bytes -= text->size;
        free(text);
}

bool hrana_texts_sql(const hrana_texts *texts, const hrana_sql *sql, rq_bytes *ret_text) {
        if (sql->has_text == sql->has_id)
                return false;
        *ret_text = sql->text;
        if (sql->has_text)
                return true;
        const hrana_text *text = find(texts, sql->id);
        if (text != NULL)
                *ret_text = rq_bytes_of(text->data, text->size);
        return text != NULL;
}

const hrana_texts_refusal *hrana_texts_store_request(hrana_texts *texts, const hrana_sql *sql) {
        static const hrana_texts_refusal
                exists = { "a text is stored under this \"sql_id\" already", "SQLITE_ERROR", ERROR_INVALID_REQUEST },
                full = { "too many texts are stored: close some of them", "SQLITE_TOOBIG", ERROR_REQUEST_TOO_LARGE },
                invalid = { "\"store_sql\" needs \"sql\" and \"sql_id\"", "SQLITE_ERROR", ERROR_INVALID_REQUEST },
                no_memory = { "out of memory", "SQLITE_NOMEM", ERROR_OVERLOADED };
        if (!sql->has_text || !sql->has_id)
                return &invalid;
        const rq_err r = hrana_texts_store(texts, sql->id, sql->text);
        if (r >= 0)
                return NULL;
        if (r == RQ_EEXIST)
                return &exists;
        return r == RQ_EFULL ? &full : &no_memory;
}
