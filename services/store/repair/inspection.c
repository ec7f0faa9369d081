#include "repair/inspection.h"

#include "compare/soundness.h"

enum { THREADS = 2, PAGES_PER_STEP = 256 };

static uint32_t run(void *arg) {
        inspection *i = arg;
        rq_err r = RQ_OK;
        for (uint32_t page = 1; page != 0 && r >= 0;)
                r = atomic_load(&i->stop) ? RQ_ECANCELED
                                          : files_verify_pages(i->db->files, page, PAGES_PER_STEP, &page);
        r = r < 0 ? r : soundness_check(i->db->files, &i->stop);
        i->result = r == RQ_EAGAIN ? RQ_EBUSY : r;
        atomic_store(&i->is_done, true);
        rq_wake_signal(i->shared->wake);
        return POOL_TASK_SLEEP;
}

static void on_use(database_use *use, use_event event) {
        inspection *i = RQ_LIST_ENTRY(use, inspection, use);
        if (event == USE_FAILED || registry_must_leave(use))
                i->on_lost(i);
        else if (i->db == NULL)
                rq_wake_signal(i->shared->wake);
}

rq_err inspection_begin(inspection *i, inspectors *shared, uint64_t number, uint64_t index,
                        void (*on_lost)(inspection *i)) {
        const thread_pool_options options = { "rq-inspect", THREADS, SOUNDNESS_STACK_BYTES, NULL };
        *i = (inspection) { .shared = shared, .index = index, .use.on_event = on_use, .on_lost = on_lost };
        const rq_err r = shared->pool != NULL ? RQ_OK : thread_pool_new(&options, &shared->pool);
        return r < 0 ? r : registry_use(router_registry(shared->router), number, &i->use);
}

rq_err inspection_poll(inspection *i) {
        if (i->db != NULL)
                return atomic_load(&i->is_done) ? i->result : RQ_EAGAIN;
        if (router_catalog(i->shared->router)->index < i->index || !registry_is_applied(&i->use, i->index) ||
            (i->db = registry_enter(&i->use)) == NULL)
                return RQ_EAGAIN;
        i->task = (pool_task) { .pool = i->shared->pool, .run = run, .arg = i };
        pool_task_wake(&i->task);
        return RQ_EAGAIN;
}

void inspection_end(inspection *i) {
        atomic_store(&i->stop, true);
        pool_task_stop(&i->task);
        registry_release(&i->use);
        *i = (inspection) {0};
}
