#include "replication/repair.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/cleanup.h"
#include "disk/aside.h"
#include "disk/wanted.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "replication/outcomes.h"
#include "replication/relay.h"
#include "replication/stream.h"
#include "state/access_state.h"

void store_misfit(store *s, rq_bytes reason) {
        if (s->stopping || s->replacing || s->out) /* another FETCH will follow; or nothing is served already */
                return;
        if (s->wanted_index > 0)
                (void) snprintf(s->misfit, sizeof s->misfit,
                                "this node waits for the database of another node, in the place of its own");
        else
                (void) snprintf(s->misfit, sizeof s->misfit, "this node's database does not belong to its log: %.*s",
                                reason.size > 100 ? 100 : (int) reason.size, (const char *) reason.data);
        reads_refuse(s->reads, s->misfit);
        store_tell_access(s, NULL);
}

/* Another node's database didn't help, so the cause is on this machine. The database isn't thrown
 * away once more. */
static void stay_out(store *s, uint64_t index, const rq_buf *why) {
        char field[48];
        const char *fields[] = { RQ_MSG_DIVERGED, rq_log_field_u64(field, sizeof field, RQ_FIELD_INDEX, index), NULL };
        rq_err r = out_write(rq_service_folder_fd(s->service), rq_buf_bytes(why));
        if (r < 0)
                (void) rq_log_error(r, "Cannot write %s/" OUT_FILE_NAME, rq_service_folder_path(s->service));
        rq_log_write(LOG_ERR, fields,
                     "The database has diverged again, after it was that of another node: %.*s. This node serves "
                     "nothing any more. Look for "
                     "the cause (disk, memory, another build), then stop it, delete %s/" RQ_ASIDE_NAME ", and start it",
                     (int) why->size, (const char *) why->data, rq_service_folder_path(s->service));
        store_serve_nothing(s);
        store_fetch(s); /* so that consensus knows */
}

void store_serve_nothing(store *s) {
        s->out = true;
        (void) snprintf(s->misfit, sizeof s->misfit,
                        "this node's database differs from that of a majority of the nodes again: see its journal");
        reads_refuse(s->reads, s->misfit);
}

/* If the database cannot be repaired by itself, the next start quarantines all of them. */
void store_set_aside(store *s, uint64_t index, uint64_t own_hash, uint64_t majority_hash) {
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        uint64_t number;
        bool content;
        if (s->out) /* that is known, and the database stays as it is */
                return;
        const bool own = outcomes_lookup(s, (outcome_mark) { index, own_hash }, &number, &content);
        if (s->stopping || s->replacing || !own || own_hash == majority_hash) {
                rq_log_warning("The outcome at index %llu that a majority is said to differ from isn't this "
                               "database's: it stays",
                               (unsigned long long) index);
                return;
        }
        rq_err r = rq_buf_printf(
                &text, "%s index %llu (%016llx) differ from those of a majority of the nodes (%016llx)",
                content ? "the rows as of" : "the outcomes of the log's entries up to", (unsigned long long) index,
                (unsigned long long) own_hash, (unsigned long long) majority_hash);
        if (r >= 0 && relay_replaces_one(s) && rq_buf_append(&text, "", 1) >= 0) {
                repairs_note_damage(s->repairs, number, DAMAGE_DIVERGED, (const char *) text.data);
                outcomes_withdraw(s, number);
                stream_report_soon(s, true);
                return;
        }
        if (r >= 0 && aside_has_marked(rq_service_folder_fd(s->service))) {
                stay_out(s, index, &text);
                return;
        }
        if (r >= 0) /* the log would lead to the same result again */
                r = wanted_write(rq_service_folder_fd(s->service), index, rq_buf_bytes(&text));
        if (r >= 0)
                r = aside_mark(rq_service_folder_fd(s->service), rq_buf_bytes(&text));
        if (r < 0) {
                (void) rq_log_error_event(r, RQ_MSG_DIVERGED, "The database has diverged, and that can't be noted in "
                                                              "%s: it stays until it can",
                                          rq_service_folder_path(s->service));
                return;
        }
        char field[48];
        const char *fields[] = { RQ_MSG_DIVERGED, rq_log_field_u64(field, sizeof field, RQ_FIELD_INDEX, index), NULL };
        rq_log_write(LOG_ERR, fields,
                     "The database has diverged: %.*s. Starting anew with an empty one, which another node fills; this "
                     "one is "
                     "kept in %s/" RQ_ASIDE_NAME,
                     (int) text.size, (const char *) text.data, rq_service_folder_path(s->service));
        rq_service_fail(s->service, RQ_EXIT_FAILURE);
}

void store_reseed(store *s, uint64_t index, rq_bytes reason) {
        if (s->stopping || s->replacing || router_applied_index(s->router) >= index) /* they came meanwhile */
                return;
        rq_err r = wanted_write(rq_service_folder_fd(s->service), index, reason);
        if (r < 0)
                (void) rq_log_error(r, "Cannot write %s/" WANTED_FILE_NAME, rq_service_folder_path(s->service));
        char field[48];
        const char *fields[] = { RQ_MSG_DIVERGED, rq_log_field_u64(field, sizeof field, RQ_FIELD_INDEX, index), NULL };
        rq_log_write(LOG_ERR, fields,
                     "The database of another node is to take the place of this one, as of index %" PRIu64
                     " or later: %.*s",
                     index, (int) reason.size, (const char *) reason.data);
        s->wanted_index = index;
        store_fetch(s);
}

void store_read_wanted(store *s) {
        const int folder_fd = rq_service_folder_fd(s->service);
        s->wanted_index = wanted_read(folder_fd, NULL);
        if (s->wanted_index == 0 || router_applied_index(s->router) < s->wanted_index)
                return;
        wanted_remove(folder_fd);
        s->wanted_index = 0;
}

/* A log that has the furthest entry has all earlier ones of the databases, too. Terms never fall, so a higher one
 * shows the difference before the log gets that far. An outdated copy of a log may reuse a term, which the entry
 * clock shows. Clocks are compared only within a term, because a forced recovery may lower them, and only if that term
 * has no reset of the clock. */
static bool contradicts(const store_state *furthest, const uint8_t *record) {
        const uint64_t index = record_peek_index(record), term = record_peek_term(record),
                       clock_us = record_peek_clock_us(record);
        if (index < furthest->index)
                return term > furthest->term ||
                       (term == furthest->term && !furthest->follows_reset && clock_us > furthest->clock_us);
        return index == furthest->index && (term != furthest->term || clock_us != furthest->clock_us);
}

bool store_rejects_records(store *s, rq_bytes records) {
        char reason[192];
        size_t at = 0;
        if (router_catalog(s->router)->index >= s->furthest.index)
                return false;
        while (at < records.size && !contradicts(&s->furthest, records.data + at))
                at += record_peek_bytes(records.data + at);
        if (at == records.size)
                return false;
        (void) snprintf(reason, sizeof reason,
                        "a database has applied entries up to index %" PRIu64 ", which the log has lost. If no "
                        "other node has them, stop this one and run rqd recover", s->furthest.index);
        store_reseed(s, record_peek_index(records.data + at), rq_bytes_text(reason));
        return true;
}

/* A database that was set aside may be the only copy, until this one has all that its cluster has committed. */
void store_tend_repairs(const store *s) {
        const uint64_t cutoff_us = s->db->state.history ? s->named_history.cutoff_us : 0;
        repairs_tick(s->repairs, store_forgotten_us(s), cutoff_us);
        if (s->consensus != NULL && s->commit_index > 0 && router_applied_index(s->router) >= s->commit_index &&
            s->wanted_index == 0 && s->misfit[0] == '\0' && repairs_damage_of(s->repairs, DEFAULT_DATABASE) == NULL)
                aside_forget(rq_service_folder_fd(s->service), rq_service_folder_path(s->service),
                             store_forgotten_us(s), cutoff_us);
}
