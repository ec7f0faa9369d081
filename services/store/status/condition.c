#include "status/condition.h"

#include <stdio.h>

static bool has_failed(const apply_status *status) {
        return status->condition == APPLY_RETRYING || status->condition == APPLY_STUCK ||
               status->condition == APPLY_STOPPED;
}

/* Finds the writer that has failed at the earliest entry. */
static void note_failure(void *arg, database *d) {
        apply_status *earliest = arg, status;
        apply_thread_status(d->writer, &status);
        if (has_failed(&status) && (!has_failed(earliest) || status.failed_index < earliest->failed_index))
                *earliest = status;
}

char *store_condition(store *s, char *text, size_t size) {
        apply_status status = { .condition = APPLY_WORKING };
        registry_visit(s->registry, note_failure, &status);
        unsigned long long index = s->db->state.index, next = status.failed_index, commit = s->commit_index;
        const unsigned long long applied = router_applied_index(s->router);
        if (registry_default_is_reopening(s->registry))
                (void) snprintf(text, size, "replacing the database, at entry %llu", index);
        else if (s->stopping)
                (void) snprintf(text, size, "stopping, at entry %llu", index);
        else if (status.condition == APPLY_STOPPED)
                (void) snprintf(text, size, "stopped: cannot apply entry %llu: %s; reads go on", next,
                                rq_err_text(status.error));
        else if (status.condition == APPLY_STUCK && status.held)
                (void) snprintf(text, size, "stopped before entry %llu, for which no node has room: all leave it out; "
                                            "reads go on", next);
        else if (status.condition == APPLY_STUCK)
                (void) snprintf(text, size, "stopped before entry %llu, which ends this service: asking the other "
                                            "nodes; reads go on", next);
        else if (status.condition == APPLY_RETRYING && status.large_index != 0)
                (void) snprintf(text, size, "stopped: entry %llu needs more disk than is free; goes on when there is "
                                            "space, or when no node has it", next);
        else if (status.condition == APPLY_RETRYING && status.error == RQ_ENOSPC)
                (void) snprintf(text, size, "stopped: disk full, at entry %llu; goes on when there is space", next);
        else if (status.condition == APPLY_RETRYING)
                (void) snprintf(text, size, "stopped: %s, at entry %llu; trying again",
                                rq_err_text(status.error), next);
        else if (repairs_damaged_count(s->repairs) > 0)
                (void) snprintf(text, size, "a database is damaged, see the log; the others are at entry %llu",
                                (unsigned long long) router_catalog(s->router)->index);
        else if (s->misfit[0] != '\0')
                (void) snprintf(text, size, "serving nothing, at entry %llu: %.140s", index, s->misfit);
        else if (s->consensus == NULL)
                (void) snprintf(text, size, "waiting for rq-consensus, at entry %llu", index);
        else if (s->commit_index == 0)
                (void) snprintf(text, size, "waiting to learn what is committed, at entry %llu", index);
        else if (applied + 1000 < commit)
                (void) snprintf(text, size, "catching up, at entry %llu of %llu", applied, commit);
        else
                (void) snprintf(text, size, "applying, at entry %llu", index);
        return text;
}

void store_tell_condition(store *s) {
        char text[sizeof s->status];
        (void) store_condition(s, text, sizeof text);
        if (strcmp(text, s->status) == 0)
                return;
        memcpy(s->status, text, sizeof text);
        rq_service_ready(s->service, "%s", text);
}
