#include "registry/access_journal.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "log/log_offer.h"
#include "registry/access_text.h"

enum { SLICE_US = 20 * 1000, RETRY_US = 100 * 1000 };

struct access_journal {
        rq_timer timer;
        rq_buf waiting;   /* for each record: its u64 index, then its author and its message, each with a NUL */
        size_t written;   /* bytes of it */
        uint64_t missing; /* changes that were not queued in full */
};

static bool offer_next(access_journal *j) {
        const uint8_t *record = j->waiting.data + j->written;
        const char *author = (const char *) record + sizeof(uint64_t), *message = author + strlen(author) + 1;
        char index_field[48], user_field[ACCESS_TEXT_BYTES_MAX + 16];
        const char *fields[] = {
                RQ_MSG_ACCESS_CHANGED,
                rq_log_field_u64(index_field, sizeof index_field, RQ_FIELD_INDEX, rq_get_u64(record)),
                rq_log_field_text(user_field, sizeof user_field, RQ_FIELD_USER, author), NULL,
        };
        if (!rq_log_offer(LOG_NOTICE, fields, message))
                return false;
        j->written = (size_t) ((const uint8_t *) message + strlen(message) + 1 - j->waiting.data);
        return true;
}

/* Writes for one slice of time, because an import has up to 100,000 operations. */
static void write_waiting(void *arg) {
        access_journal *j = arg;
        const uint64_t until_us = rq_clock_mono_us() + SLICE_US;
        while (j->written < j->waiting.size) {
                const bool is_late = rq_clock_mono_us() >= until_us;
                if (is_late || !offer_next(j)) {
                        rq_timer_set(&j->timer, is_late ? 1 : RETRY_US);
                        return;
                }
        }
        rq_buf_done(&j->waiting);
        j->written = 0;
        if (j->missing > 0)
                rq_log_always(LOG_ERR, (const char *const[]) { RQ_MSG_ACCESS_CHANGED, NULL },
                              "The records of %" PRIu64 " access changes are incomplete, because there was no memory "
                              "to keep them: see the logs of the other nodes", RQ_TAKE(j->missing, 0));
}

/* op: NULL for a restore. */
static rq_err queue_record(access_journal *j, uint64_t index, const char *author, const Rq__AccessOperation *op) {
        RQ_CLEANUP(rq_buf_done) rq_buf quoted = {0}, what = {0}, record = {0};
        uint8_t head[sizeof index];
        rq_put_u64(head, index);
        rq_err r = j->waiting.size < ACCESS_JOURNAL_WAITING_BYTES_MAX ? access_quote(author, &quoted) : RQ_EFULL;
        if (r >= 0)
                r = op != NULL ? access_describe(op, &what)
                               : rq_buf_append_text(&what, "adopt the newest access catalog of the backup");
        if (r >= 0)
                r = rq_buf_append(&record, head, sizeof head);
        if (r >= 0)
                r = rq_buf_printf(&record, "%s%cAccess change at index %" PRIu64 " by %.*s: %.*s%c", author, '\0',
                                  index, (int) quoted.size, (const char *) quoted.data, (int) what.size,
                                  (const char *) what.data, '\0');
        return r < 0 ? r : rq_buf_append_bytes(&j->waiting, rq_buf_bytes(&record));
}

void access_journal_write(access_journal *j, uint64_t index, rq_bytes body, const catalog_outcome *outcome) {
        if (outcome->access_index != index)
                return;
        Rq__CatalogChange *change = rq__catalog_change__unpack(NULL, body.size, body.data);
        rq_err r = RQ_OK;
        if (change == NULL)
                r = RQ_ENOMEM;
        else if (change->operation == RQ__CATALOG_CHANGE__OPERATION__RESTORE_ACCESS)
                r = queue_record(j, index, "rqd restore", NULL);
        else
                for (size_t i = 0; r >= 0 && i < change->access->n_operations; i++)
                        r = queue_record(j, index, change->access->author, change->access->operations[i]);
        j->missing += r < 0;
        rq__catalog_change__free_unpacked(change, NULL);
        write_waiting(j);
}

access_journal *access_journal_new(rq_loop *loop) {
        access_journal *j = calloc(1, sizeof *j);
        if (j != NULL && rq_timer_init(&j->timer, loop, write_waiting, j) < 0)
                return access_journal_free(j);
        return j;
}

access_journal *access_journal_free(access_journal *j) {
        if (j == NULL)
                return NULL;
        while (j->written < j->waiting.size && offer_next(j))
                continue;
        rq_timer_done(&j->timer);
        rq_buf_done(&j->waiting);
        free(j);
        return NULL;
}
