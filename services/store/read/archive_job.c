#include "read/archive_job.h"

#include "base/checksum.h"
#include "base/cleanup.h"
#include "disk/damage.h"

typedef struct sending {
        read_worker *worker;
        const archive_job *job;
        uint64_t sent; /* bytes of the file */
        bool gave_up;
} sending;

static bool send_bytes(sending *s, rq_bytes bytes) {
        s->gave_up = s->gave_up || !read_worker_send(s->worker, s->job->index, bytes);
        return !s->gave_up;
}

static bool send_content(void *arg, rq_bytes chunk) {
        sending *s = arg;
        s->job->member->checksum = rq_crc32c(s->job->member->checksum, chunk.data, chunk.size);
        s->sent += chunk.size;
        return send_bytes(s, chunk);
}

static void *room_for_content(void *arg, size_t *ret_size) {
        return read_worker_room(((sending *) arg)->worker, ret_size);
}

static void send_frame(sending *s, rq_err (*write)(const archive_database *d, rq_buf *out)) {
        RQ_CLEANUP(rq_buf_done) rq_buf frame = {0};
        s->gave_up |= write(s->job->member, &frame) < 0;
        (void) send_bytes(s, rq_buf_bytes(&frame));
}

static void end_member(sending *s) {
        static const uint8_t zeros[4096];
        while (!s->gave_up && s->sent < s->job->member->bytes) {
                const uint64_t left = s->job->member->bytes - s->sent;
                (void) send_content(s, rq_bytes_of(zeros, left < sizeof zeros ? (size_t) left : sizeof zeros));
        }
        send_frame(s, archive_end_member);
}

/* A vacuumed copy needs no check: making it has read every row. */
read_event *archive_job_run(read_worker *w, read_job *job) {
        RQ_CLEANUP(held_state_done) held_state held = {0};
        const archive_job *a = job->archive;
        archive_database *member = a->member;
        files *f = job->database->files;
        sending s = { .worker = w, .job = a };
        cut_take(a->cut, job->database->options.number, f, &a->state, &held);
        if (a->vacuumed)
                held_state_copy(&held, f, true, &job->stop);
        member->bytes = held.bytes;
        if (a->is_plain) /* first, so that a slow upload holds no read transaction */
                held_state_check(&held, &job->stop);
        else
                send_frame(&s, archive_begin_member);
        if (!a->is_plain || held.error[0] == '\0')
                held_state_send(&held, f, a->is_plain, &(db_copy_taker) { room_for_content, send_content, &s });
        read_worker_free_room(w);
        if (!a->is_plain) {
                end_member(&s);
                held_state_check(&held, &job->stop);
        }
        settings_merge(&member->settings, &held.settings);
        memcpy(member->error, held.error, sizeof member->error);
        job->archive->is_damaged = held.is_damaged;
        if (held.is_damaged)
                damage_report(files_damage(f), DAMAGE_SUSPECTED, "the check of a backup has failed");
        return s.gave_up || atomic_load(&job->stop) ? NULL : read_event_new(job, READ_LAST, a->index, (rq_bytes) {0});
}
