/* The output of a reader thread (read_pool.h): events for the loop, within the job's credit. */
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "disk/damage.h"
#include "read/read_pool_state.h"

/* --- events ---------------------------------------------------------------------- */

read_event *read_event_new(read_job *job, read_event_kind kind, uint64_t index, rq_bytes bytes) {
        read_event *e = malloc(sizeof *e + bytes.size);
        if (e == NULL)
                return NULL;
        *e = (read_event) { .job = job, .kind = kind, .index = index, .window_fd = -1, .size = bytes.size };
        if (bytes.size > 0)
                memcpy(e->bytes, bytes.data, bytes.size);
        return e;
}

void read_event_free(read_event *e) {
        rq_closep(&e->window_fd);
        free(e);
}

/* If a signal is on its way already, it covers this event, too. */
void read_pool_push(read_pool *p, read_event *e) {
        bool first = p->event_first == NULL;
        if (first)
                p->event_first = e;
        else
                p->event_last->next = e;
        p->event_last = e;
        if (first) {
                rq_wake_signal(p->wake);
                (void) pthread_cond_signal(&p->settled);
        }
}

/* --- credit ---------------------------------------------------------------------- */

bool read_worker_wait(read_worker *w, uint64_t until_us) {
        const struct timespec until = rq_clock_wait_time(until_us);
        cpu_job_pause();
        const bool is_woken = pthread_cond_timedwait(&w->changed, &w->pool->mutex, &until) == 0;
        cpu_job_resume();
        return is_woken;
}

/* Waits until there is credit for so many bytes. False: there will be none. Under the mutex. */
static bool wait_for_credit(read_worker *w, size_t least) {
        read_job *job = w->job;
        uint64_t give_up_us = 0, seen = job->credited;
        while (job->credit < least && !atomic_load(&job->stop)) {
                const uint64_t now_us = rq_clock_mono_us();
                if (give_up_us == 0)
                        w->waits_since_us = now_us;
                if (give_up_us == 0 || job->credited != seen)
                        give_up_us = now_us + READ_STARVED_US;
                seen = job->credited;
                if (!read_worker_wait(w, give_up_us) && job->credited == seen && rq_clock_mono_us() >= give_up_us) {
                        job->starved = true;
                        atomic_store(&job->stop, true);
                }
        }
        if (give_up_us != 0) {
                w->waited_us += rq_clock_mono_us() - w->waits_since_us;
                w->waits_since_us = 0;
        }
        return !atomic_load(&job->stop);
}

/* How much of size may be sent now. Waits for credit. 0: none may, and there will be no credit.
 * Under the mutex. */
static size_t take_credit(read_worker *w, size_t size) {
        read_job *job = w->job;
        if (!wait_for_credit(w, 1))
                return 0;
        size_t n = size > READ_PIECE_BYTES_MAX ? READ_PIECE_BYTES_MAX : size;
        if (n > job->credit)
                n = (size_t) job->credit;
        job->credit -= n;
        return n;
}

/* Sends what exceeds the last piece. False: the job was stopped, or memory is out. */
static bool send_pieces(read_worker *w, uint64_t index, rq_bytes *json, bool all) {
        read_pool *p = w->pool;
        while (json->size > (all ? 0 : READ_PIECE_BYTES_MAX)) {
                (void) pthread_mutex_lock(&p->mutex);
                size_t n = take_credit(w, json->size);
                (void) pthread_mutex_unlock(&p->mutex);
                if (n == 0)
                        return false;
                read_event *e = read_event_new(w->job, READ_PIECE, index, rq_bytes_of(json->data, n));
                if (e == NULL)
                        return false;
                (void) pthread_mutex_lock(&p->mutex);
                read_pool_push(p, e);
                (void) pthread_mutex_unlock(&p->mutex);
                *json = rq_bytes_of(json->data + n, json->size - n);
        }
        return true;
}

/* --- pieces of files, written where they are sent from --- */

/* Makes a window as large as the credit. So a part of it that was written may be written again as soon as there is
 * credit for it: then the gateway has taken what was there. Without a window the pieces go through the socket. */
void read_worker_open_window(read_worker *w) {
        (void) pthread_mutex_lock(&w->pool->mutex);
        const uint64_t credit = w->job->credit;
        (void) pthread_mutex_unlock(&w->pool->mutex);
        if (credit < READ_WINDOW_PARTS * READ_PIECE_BYTES_MAX || credit > IPC_WINDOW_BYTES_MAX ||
            credit % (READ_WINDOW_PARTS * 4096) != 0)
                return;
        w->window_at = 0;
        (void) ipc_window_make((size_t) credit, &w->window, &w->window_fd);
}

static void *window_room(read_worker *w, size_t *ret_size) {
        const size_t size = w->window.size / READ_WINDOW_PARTS;
        (void) pthread_mutex_lock(&w->pool->mutex);
        const bool free = wait_for_credit(w, size);
        (void) pthread_mutex_unlock(&w->pool->mutex);
        *ret_size = size;
        return free ? w->window.data + w->window_at : NULL;
}

void *read_worker_room(void *worker, size_t *ret_size) {
        read_worker *w = worker;
        if (w->window.data != NULL)
                return window_room(w, ret_size);
        if (w->piece == NULL)
                w->piece = malloc(sizeof *w->piece + READ_PIECE_BYTES_MAX);
        *ret_size = READ_PIECE_BYTES_MAX;
        return w->piece != NULL ? w->piece->bytes : NULL;
}

void read_worker_free_room(read_worker *w) {
        free(RQ_TAKE(w->piece, NULL));
        ipc_window_done(&w->window);
        rq_closep(&w->window_fd);
}

/* Sends a piece that was written into the window. */
static bool send_in_window(read_worker *w, uint64_t index, rq_bytes piece) {
        read_event *e = read_event_new(w->job, READ_PIECE, index, (rq_bytes) {0});
        if (e == NULL)
                return false;
        e->in_window = true;
        e->window_at = w->window_at;
        e->window_fd = RQ_TAKE(w->window_fd, -1);
        e->size = piece.size;
        w->window_at = (uint32_t) ((w->window_at + w->window.size / READ_WINDOW_PARTS) % w->window.size);
        (void) pthread_mutex_lock(&w->pool->mutex);
        w->job->credit -= piece.size;
        read_pool_push(w->pool, e);
        (void) pthread_mutex_unlock(&w->pool->mutex);
        return true;
}

/* Sends a piece that was written into its event, if there is credit for all of it. */
static bool send_in_place(read_worker *w, uint64_t index, rq_bytes piece) {
        read_pool *p = w->pool;
        bool covered = false;
        if (w->piece == NULL || piece.data != w->piece->bytes)
                return false;
        (void) pthread_mutex_lock(&p->mutex);
        if (w->job->credit >= piece.size && !atomic_load(&w->job->stop)) {
                read_event *e = RQ_TAKE(w->piece, NULL);
                w->job->credit -= piece.size;
                *e = (read_event) { .job = w->job, .kind = READ_PIECE, .index = index, .window_fd = -1,
                                    .size = piece.size };
                read_pool_push(p, e);
                covered = true;
        }
        (void) pthread_mutex_unlock(&p->mutex);
        return covered;
}

bool read_worker_send(void *worker, uint64_t index, rq_bytes bytes) {
        read_worker *w = worker;
        if (damage_was_met(false))
                return false;
        cpu_job_yield(UINT64_MAX);
        if (w->window.data != NULL && bytes.data == w->window.data + w->window_at)
                return send_in_window(w, index, bytes);
        return send_in_place(w, index, bytes) || send_pieces(w, index, &bytes, true);
}

read_event *read_worker_finish(read_worker *w, uint64_t index, rq_bytes json, const result_status *status) {
        if (damage_was_met(false) || !send_pieces(w, index, &json, false))
                return NULL;
        (void) pthread_mutex_lock(&w->pool->mutex);
        bool covered = w->job->credit >= json.size;
        if (covered)
                w->job->credit -= json.size;
        (void) pthread_mutex_unlock(&w->pool->mutex);
        if (!covered && !send_pieces(w, index, &json, true))
                return NULL;
        read_event *e = read_event_new(w->job, READ_LAST, index, json);
        if (e != NULL)
                e->status = *status;
        return e;
}
