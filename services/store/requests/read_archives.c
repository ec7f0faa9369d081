/* A read that exports an archive runs once for each database. */
#include "requests/read_request.h"

#include "base/cleanup.h"
#include "base/clock.h"

static bool is_automatic_backup(const read_request *q) {
        return q->base.gateway != NULL && ipc_link_role(q->base.gateway->link) == IPC_BACKUP;
}

/* Slow downloads must not stop automatic backups, so one cut is for those. */
static bool may_take_cut(const reads *r, const read_request *q) {
        size_t downloads = 0;
        for (rq_list *node = r->archives.next; node != &r->archives; node = node->next)
                downloads += !is_automatic_backup(RQ_LIST_ENTRY(node, read_request, archive_node));
        return downloads + 1 < CUTS_MAX || is_automatic_backup(q);
}

/* True: it waits. */
bool read_begin_archive(reads *r, read_request *q, uint64_t deadline_us) {
        /* A failure during the download could not say why. */
        if (r->main->state.index > router_catalog(r->router)->index && !q->job.query->exported->archive->skips_failed) {
                read_refuse(r, q, RQ__REQUEST_FAILED__REASON__STORE_FAILED, CUT_IS_BEHIND);
                return false;
        }
        const rq_err e = may_take_cut(r, q) ? archive_source_new(r->router, r->main->options.applier.cuts,
                                                                 q->job.query->exported->archive, &q->archive)
                                            : RQ_EFULL;
        if (e == RQ_ENOENT) {
                read_refuse(r, q, RQ__REQUEST_FAILED__REASON__NO_DATABASE, "no such database");
                return false;
        }
        if (e < 0) {
                read_refuse(r, q, RQ__REQUEST_FAILED__REASON__OVERLOADED,
                            e == RQ_EFULL ? "too many backups of all databases are under way" : "out of memory");
                return false;
        }
        rq_list_append(&r->archives, &q->archive_node);
        q->index = archive_source_index(q->archive);
        q->database = archive_source_entry(q->archive)->number;
        q->waits_for = RQ__REQUEST__WAIT__COMMITTED;
        return read_advance(r, q, deadline_us);
}

/* Continues with the next database. */
void read_continue_archive(reads *r, read_request *q, const char *unusable, bool is_damaged) {
        RQ_CLEANUP(rq_buf_done) rq_buf out = {0};
        registry_release(&q->use);
        const rq_err e = archive_source_next(q->archive, unusable, &out);
        if (e < 0) {
                read_refuse(r, q, is_damaged ? RQ__REQUEST_FAILED__REASON__DATABASE_DAMAGED
                                             : RQ__REQUEST_FAILED__REASON__STORE_FAILED,
                            e == RQ_ECORRUPT ? (const char *) out.data : "out of memory");
                return;
        }
        result_header end = { .index = q->index, .last = archive_source_entry(q->archive) == NULL };
        if (!end.last)
                q->database = archive_source_entry(q->archive)->number;
        else if (archive_source_is_partial(q->archive))
                end.status.error = ERROR_SQLITE_CORRUPT;
        read_send_whole(r, q, &end, rq_buf_bytes(&out));
        if (end.last)
                read_free(r, q);
        else if (r->stopping)
                read_refuse(r, q, RQ__REQUEST_FAILED__REASON__STOPPING, READ_STOPPING_TEXT);
        else if (r->refusal != NULL)
                read_refuse(r, q, RQ__REQUEST_FAILED__REASON__STORE_FAILED, r->refusal);
        else if (read_advance(r, q, rq_clock_mono_us() + q->timeout_us))
                reads_set_deadlines(r);
}

void reads_cancel_archives(reads *r) {
        for (rq_list *node = r->archives.next, *next = NULL; node != &r->archives; node = next) {
                read_request *q = RQ_LIST_ENTRY(node, read_request, archive_node);
                next = node->next;
                if (q->base.gateway == NULL)
                        continue;
                reads_send_refusal(r, q->base.gateway, q->base.id, RQ__REQUEST_FAILED__REASON__STOPPING,
                                   READ_REPLACED_TEXT);
                reads_cancel(r, &q->base);
        }
}
