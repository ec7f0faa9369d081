#include "registry/access_journal.h"

#include <inttypes.h>
#include <stdlib.h>

#include "arena.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "log/log_offer.h"
#include "registry/access_text.h"

enum { SLICE_US = 20 * 1000, RETRY_US = 100 * 1000 };
enum { HEAD_BYTES = 2 * sizeof(uint64_t) };
enum { PROMPT_BYTES_MAX = 256 * 1024 }; /* a larger change has taken enough of its loop iteration */

struct access_journal {
        rq_timer timer;
        rq_buf waiting;   /* for each change: its u64 index, the u64 size of its body, and that */
        size_t taken;     /* bytes of it */
        uint64_t missing; /* changes that were not logged in full */

        rq_arena *arena;  /* of the change that is being logged; NULL: there is none */
        const Rq__CatalogChange *change;
        uint64_t index;
        size_t logged, count; /* of its records */
};

static bool is_restore(const Rq__CatalogChange *change) {
        return change->operation == RQ__CATALOG_CHANGE__OPERATION__RESTORE_ACCESS;
}

static void take_change(access_journal *j) {
        const uint8_t *head = j->waiting.data + j->taken;
        const size_t size = (size_t) rq_get_u64(head + sizeof(uint64_t));
        j->taken += HEAD_BYTES + size;
        j->index = rq_get_u64(head);
        j->arena = rq_arena_new();
        j->change = j->arena != NULL ? rq__catalog_change__unpack(rq_arena_allocator(j->arena), size, head + HEAD_BYTES)
                                     : NULL;
        j->missing += j->change == NULL;
        j->logged = 0;
        j->count = j->change == NULL ? 0 : is_restore(j->change) ? 1 : j->change->access->n_operations;
}

static rq_err describe_next(const access_journal *j, const char *author, rq_buf *message) {
        rq_err r = rq_buf_printf(message, "Access change at index %" PRIu64 " by ", j->index);
        if (r >= 0)
                r = access_quote(author, message);
        if (r >= 0)
                r = rq_buf_append_text(message, ": ");
        if (r >= 0)
                r = is_restore(j->change) ? rq_buf_append_text(message, "adopt the newest access catalog of the backup")
                                          : access_describe(j->change->access->operations[j->logged], message);
        return r < 0 ? r : rq_buf_append(message, "", 1);
}

/* False: the log does not take it now. */
static bool offer_next(access_journal *j) {
        RQ_CLEANUP(rq_buf_done) rq_buf message = {0};
        const char *author = is_restore(j->change) ? "rqd restore" : j->change->access->author;
        char index_field[48], user_field[ACCESS_TEXT_BYTES_MAX + 16];
        const char *fields[] = {
                RQ_MSG_ACCESS_CHANGED, rq_log_field_u64(index_field, sizeof index_field, RQ_FIELD_INDEX, j->index),
                rq_log_field_text(user_field, sizeof user_field, RQ_FIELD_USER, author), NULL,
        };
        if (describe_next(j, author, &message) < 0) {
                j->missing++;
                j->count = j->logged;
                return true;
        }
        const bool is_taken = rq_log_offer(LOG_NOTICE, fields, (const char *) message.data);
        j->logged += is_taken;
        return is_taken;
}

static bool has_waiting(const access_journal *j) { return j->arena != NULL || j->taken < j->waiting.size; }

/* False: as offer_next(). */
static bool advance(access_journal *j) {
        if (j->arena == NULL)
                take_change(j);
        else if (j->logged < j->count)
                return offer_next(j);
        else
                j->arena = rq_arena_free(j->arena);
        return true;
}

/* Writes for one slice of time, because an import has up to 100,000 operations. */
static void write_waiting(void *arg) {
        access_journal *j = arg;
        const uint64_t until_us = rq_clock_mono_us() + SLICE_US;
        while (has_waiting(j)) {
                const bool is_late = rq_clock_mono_us() >= until_us;
                if (is_late || !advance(j)) {
                        rq_timer_set(&j->timer, is_late ? 1 : RETRY_US);
                        return;
                }
        }
        rq_buf_done(&j->waiting);
        j->taken = 0;
        if (j->missing > 0)
                rq_log_always(LOG_ERR, (const char *const[]) { RQ_MSG_ACCESS_CHANGED, NULL },
                              "The records of %" PRIu64 " access changes are incomplete, because there was no memory "
                              "to keep them: see the logs of the other nodes", RQ_TAKE(j->missing, 0));
}

void access_journal_write(access_journal *j, uint64_t index, rq_bytes body, const catalog_outcome *outcome) {
        uint8_t head[HEAD_BYTES];
        if (outcome->access_index != index)
                return;
        rq_put_u64(head, index);
        rq_put_u64(head + sizeof index, body.size);
        if (j->waiting.size >= ACCESS_JOURNAL_WAITING_BYTES_MAX ||
            rq_buf_reserve(&j->waiting, sizeof head + body.size) < 0 ||
            rq_buf_append(&j->waiting, head, sizeof head) < 0 || rq_buf_append_bytes(&j->waiting, body) < 0)
                j->missing++;
        if (body.size > PROMPT_BYTES_MAX)
                rq_timer_set(&j->timer, 1);
        else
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
        while (has_waiting(j) && advance(j))
                continue;
        (void) rq_arena_free(j->arena);
        rq_timer_done(&j->timer);
        rq_buf_done(&j->waiting);
        free(j);
        return NULL;
}
