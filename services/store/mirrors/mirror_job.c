#include "mirrors/mirror_job.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "database/page_hash.h"
#include "disk/vfs.h"
#include "sqlite/cpu_slots.h"

enum {
        STEP_BYTES   = 32 * 1024 * 1024, /* hashed under the table's lock */
        PIN_US       = 5 * 1000 * 1000,
        PIN_PAUSE_US = 50,
};

void mirror_job_done(mirror_job *j) {
        pin_release(&j->pin);
        rq_buf_done(&j->out);
}

rq_uuid mirror_identity(const database *d) {
        rq_uuid id = applier_database_id(d->applier);
        rq_put_u64(id.bytes + 8, rq_get_u64(id.bytes + 8) ^ d->options.number);
        return id;
}

/* Tries until no commit was under way meanwhile. The pin then has exactly one index (hazard 21). */
static rq_err pin_exactly(mirror_job *j) {
        const database *d = j->database;
        for (const uint64_t until_us = rq_clock_mono_us() + PIN_US; rq_clock_mono_us() < until_us;) {
                pin_release(&j->pin);
                if (atomic_load(j->stop))
                        return RQ_ECANCELED;
                j->head.index = applier_lo(d->applier);
                if (pin_take(vfs_pins(files_vfs(d->files)), &j->pin) >= 0 && applier_hi(d->applier) == j->head.index)
                        return RQ_OK;
                (void) usleep(PIN_PAUSE_US);
        }
        return RQ_EAGAIN;
}

/* Leaves head.pages 0 if the table needs another step. */
static rq_err step(mirror_job *j, page_table *table, mirror_job_look *look, void *arg) {
        rq_err r = pin_exactly(j);
        if (r < 0)
                return r;
        j->head.page_size = j->pin.state.page_size;
        j->head.database_id = mirror_identity(j->database);
        r = page_table_advance(table, &j->pin, j->head.index, STEP_BYTES / j->head.page_size);
        if (r < 0)
                return r == RQ_EAGAIN ? RQ_OK : r;
        j->head.pages = j->pin.state.pages;
        j->head.digest = page_table_digest(table);
        return look(j, table, arg);
}

rq_err mirror_job_begin(mirror_job *j, bool may_give_up, mirror_job_look *look, void *arg) {
        page_table *table = files_page_table(j->database->files);
        rq_err r;
        page_table_want(table);
        j->head = (mirror_head) { .source = page_table_source(table).id };
        do {
                cpu_job_yield(UINT64_MAX);
                page_table_lock(table);
                r = step(j, table, look, arg);
                page_table_unlock(table);
        } while (r >= 0 && j->head.pages == 0 && !may_give_up);
        if (r < 0)
                return r;
        RQ_CLEANUP(rq_freep) uint8_t *first = malloc(j->head.page_size);
        r = first == NULL ? RQ_ENOMEM : mirror_job_read(j, 1, first);
        if (r >= 0)
                j->head.cookie = page_cookie(first);
        return r;
}

rq_err mirror_job_read(mirror_job *j, uint32_t number, uint8_t *ret_page) {
        const uint32_t size = j->head.page_size;
        if (cpu_job_must_stop(j->stop, UINT64_MAX))
                return RQ_ECANCELED;
        return pin_read(&j->pin, (uint64_t) (number - 1) * size, ret_page, size);
}

rq_err mirror_job_send(mirror_job *j, size_t least) {
        if (j->out.size < least)
                return RQ_OK;
        const bool continues = j->send(j->arg, j->head.index, rq_buf_bytes(&j->out));
        j->out.size = 0;
        return continues ? RQ_OK : RQ_ECANCELED;
}
