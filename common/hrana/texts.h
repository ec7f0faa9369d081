/* SQL texts that a client has stored with store_sql. */
#ifndef RQ_HRANA_TEXTS_H
#define RQ_HRANA_TEXTS_H

#include "error_code.h"
#include "hrana/request.h"

typedef struct hrana_text hrana_text;

/* {0}: none. */
typedef struct hrana_texts {
        hrana_text *first;
        uint32_t count;
        size_t bytes;
} hrana_texts;

enum {
        HRANA_TEXTS_MAX       = 1000,             /* stored at a time */
        HRANA_TEXT_BYTES_MAX  = 16 * 1024 * 1024, /* of all together */
};

/* Frees all texts. The set is empty and usable afterwards. */
void hrana_texts_done(hrana_texts *texts);

/* Errors: RQ_ENOMEM (*ret_copy is empty). */
rq_err hrana_texts_copy(const hrana_texts *texts, hrana_texts *ret_copy);

/* Copies the text. Errors: RQ_ENOMEM, RQ_EFULL, RQ_EEXIST. */
rq_err hrana_texts_store(hrana_texts *texts, int32_t id, rq_bytes text);
void hrana_texts_forget(hrana_texts *texts, int32_t id);

/* Finds the text of a statement, which is borrowed until it is forgotten. false: it is neither given nor stored. */
bool hrana_texts_sql(const hrana_texts *texts, const hrana_sql *sql, rq_bytes *ret_text);

typedef struct hrana_texts_refusal {
        const char *text, *code;
        error_code error;
} hrana_texts_refusal;

/* Performs the store_sql request of a pipeline. Returns NULL, or the error for the client. */
const hrana_texts_refusal *hrana_texts_store_request(hrana_texts *texts, const hrana_sql *sql);

#endif
