#include "cluster/idempotency.h"

#include "auth/access.h"
#include "base/checksum.h"
#include "base/clock.h"
#include "kept_answer.h"
#include "record.h"
#include "request/answers.h"

enum { CLOCK_SKEW_US = 60 * 1000 * 1000 }; /* allowed between the node that told the time and this one */

/* An estimate of the clock that the next log entry gets. */
static uint64_t entry_clock_us(const gateway *gw) {
        const uint64_t log_us = gateway_log_clock_us(gw), own_us = gateway_date_us(gw);
        return log_us > own_us ? log_us : own_us;
}

uint64_t idempotency_clock_us(const gateway *gw) { return entry_clock_us(gw) - (uint64_t) gw->node.clock.lag_us; }

uint64_t idempotency_published_clock_us(const gateway *gw) {
        const uint64_t log_us = gateway_log_clock_us(gw);
        const bool has_log = gw->node.log_clock_start_us != 0; /* a node that joins has none at first */
        return has_log && gw->node.feature_level >= CLOCK_LEVEL && steady_clock_is_jump(log_us, entry_clock_us(gw))
                       ? log_us - (uint64_t) gw->node.clock.lag_us
                       : idempotency_clock_us(gw);
}

/* A deadline that is too late only keeps its record longer. So one that was taken from a date is accepted too, although
 * cluster time lags behind the date by all jumps. */
static uint64_t latest_deadline_us(const gateway *gw) {
        return (gw->node.clock.lag_us > 0 ? entry_clock_us(gw) : idempotency_clock_us(gw)) + KEPT_ANSWER_US +
               CLOCK_SKEW_US;
}

bool idempotency_has_deadlines(const gateway *gw) { return gw->node.feature_level >= SQL_RULES_0_4; }

/* 0 unless the text is a decimal number of at most 18 digits, which trailing blanks may follow. */
static uint64_t number_of(rq_bytes text) {
        uint64_t number = 0;
        while (text.size > 0 && (text.data[text.size - 1] == ' ' || text.data[text.size - 1] == '\t'))
                text.size--;
        for (size_t i = 0; i < text.size; i++) {
                if (i == 18 || text.data[i] < '0' || text.data[i] > '9')
                        return 0;
                number = number * 10 + (text.data[i] - '0');
        }
        return number;
}

/* Half the key's lifetime after the request arrived. An attempt that arrives in the first half of a record's life then
 * runs before the record expires, or never. The kernel knows how long the request has waited for a paused gateway. */
static uint64_t derive_deadline_us(const exchange *ex) {
        const uint32_t keep_s = params_key_seconds(&ex->params);
        const uint64_t lifetime_us = keep_s != 0 ? keep_s * UINT64_C(1000000) : KEPT_ANSWER_US,
                       clock_us = idempotency_clock_us(ex->gw), /* first: a pause after it only shortens the time */
                       silence_us = http_conn_silence_us(ex->conn),
                       known_us = rq_clock_mono_us() - ex->started_ns / 1000;
        return clock_us - (silence_us > known_us ? silence_us : known_us) + lifetime_us / 2;
}

const char *idempotency_begin(exchange *ex) {
        const http_request *request = http_conn_request(ex->conn);
        const uint64_t attempt = number_of(request->attempt), deadline_us = number_of(request->deadline);
        request_key *key = &ex->key;
        if (request->attempt.size > 0 && (attempt == 0 || attempt > UINT16_MAX))
                return "X-Rq-Attempt must be a number from 1 to 65535";
        key->attempt = (uint16_t) attempt;
        if (request->idempotency_key.size == 0)
                return NULL;
        key->has_deadline = request->deadline.size > 0;
        if (key->has_deadline && (deadline_us == 0 || deadline_us > latest_deadline_us(ex->gw)))
                return "X-Rq-Deadline must be a time in microseconds, at most 24 hours after X-Rq-Clock of /readyz";
        key->deadline_us = key->has_deadline ? deadline_us : derive_deadline_us(ex);
        key->use.user = ex->identity != NULL ? ex->identity->owner : access_key_user(ex->gw->access, ex->conn);
        return NULL;
}

message_key idempotency_key_fields(const exchange *client, rq_bytes key) {
        const request_key *given = &client->key;
        const uint32_t keep_s = params_key_seconds(&client->params);
        return (message_key) { .key = key, .keep_s = keep_s, .use = given->use, .deadline_us = given->deadline_us,
                               .ends_at_deadline = given->has_deadline && keep_s == 0 };
}

const failure_answer *idempotency_refusal(error_code code) {
        static const failure_answer late = { .status = 504, .error = ERROR_DEADLINE_PASSED, .text = KEPT_LATE_TEXT },
                                    fenced = { .status = 409, .error = ERROR_SUPERSEDED, .text = KEPT_SUPERSEDED_TEXT };
        return code == ERROR_DEADLINE_PASSED ? &late : &fenced;
}

bool idempotency_refuse_late(exchange *ex) {
        if (ex->key.deadline_us == 0 || idempotency_clock_us(ex->gw) <= ex->key.deadline_us)
                return false;
        api_refuse_failed(ex, idempotency_refusal(ERROR_DEADLINE_PASSED));
        return true;
}

void fingerprint_add(fingerprint *f, rq_bytes bytes) {
        if (bytes.size > 0)
                f->crc = rq_crc32c(f->crc, bytes.data, bytes.size);
        f->size += bytes.size;
}

void fingerprint_add_field(fingerprint *f, rq_bytes bytes) {
        uint8_t size[8];
        rq_put_u64(size, bytes.size);
        fingerprint_add(f, rq_bytes_of(size, sizeof size));
        fingerprint_add(f, bytes);
}

uint64_t fingerprint_value(const fingerprint *f) { return f->size == 0 ? 0 : (f->size << 1 | 1) << 32 | f->crc; }

void idempotency_note_statements(exchange *ex) {
        fingerprint f = {0};
        if (http_conn_request(ex->conn)->idempotency_key.size == 0)
                return;
        fingerprint_add(&f, rq_buf_bytes(&ex->op->request.statements));
        ex->key.use.request = fingerprint_value(&f);
}

const failure_answer *idempotency_refusal_of_reuse(uint64_t first_request, uint64_t request) {
        static const failure_answer refusal = { .status = 422, .error = ERROR_INVALID_REQUEST,
                                                .text = IDEMPOTENCY_REUSED_TEXT };
        return key_use_requests_differ(first_request, request) ? &refusal : NULL;
}
