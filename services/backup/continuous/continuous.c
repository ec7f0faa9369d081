#include "continuous/continuous.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/json_text.h"
#include "chain/chain_look.h"
#include "chain/extension_list.h"
#include "consensus.pb-c.h"
#include "continuous/base_audit.h"
#include "continuous/base_upload.h"
#include "continuous/retention.h"
#include "continuous/segment_upload.h"
#include "ipc/ipc_dealer.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "node/node_link.h"
#include "point_in_time/moment_proof.h"
#include "restore/proof.h"
#include "time/schedule.h"

enum {
        BODY_BYTES      = 512,
        RETRY_US        = 5 * 1000 * 1000,
        BASE_RETRY_US   = 300 * 1000 * 1000,
        FOLLOW_US       = 60 * 1000 * 1000,       /* between two looks of a node that doesn't lead */
        EXTENSIONS_ID   = 1,                      /* of the two requests for the store's status */
        SIZES_ID        = 2,
        REMOVED_AT_ONCE = 200,                    /* objects */
        BASE_LOG_BYTES  = 64 * 1024 * 1024,       /* of log behind a base copy, or twice its size: then another one */
};
#define BASE_AGE_US (24 * 3600 * (uint64_t) 1000000)

/* The present activity. Only one thing is under way at a time, but for a further base copy while segments are
 * stored. */
typedef enum phase {
        PHASE_AWAY,      /* rq-consensus isn't there, or this node is in no cluster */
        PHASE_LOOKING,   /* at what is stored */
        PHASE_FOLLOWING, /* another node leads: its rq-backup stores */
        PHASE_BASE,      /* there is no base copy that the log could go on behind */
        PHASE_SHIPPING,
        PHASE_WAITING,   /* something failed, and is tried again */
} phase;

struct continuous {
        continuous_options o;
        ipc_dealer *consensus, *store;
        worker *log_worker, *base_worker, *proof_worker;
        atomic_bool stopping;    /* ends a proof */
        segment_upload *segments;
        base_upload *base;
        base_audit *audit;       /* runs while the log is shipped */
        rq_timer timer;          /* of the phase */

        phase phase;
        bool leads;
        rq_uuid cluster_id;
        chain_id id;             /* since the latest look */
        uint64_t commit_index;
        steady_clock clock;
        bool searches_all;       /* a look lists all segments, until the next one is stored */
        uint64_t look;           /* number of the latest one */
        chain_end chain;
        uint64_t stored_index, stored_clock_us; /* all up to here is stored */
        uint64_t clock_index; /* the entry that stored_clock_us belongs to */
        uint64_t taken_bytes, behind_base_bytes;
        uint64_t base_ceiling;   /* the new base copy is usable once the log is stored up to here; 0: it is */
        schedule bases;          /* when the base copy is too old */
        uint64_t base_after_us;  /* a further base copy has failed: none before */
        uint64_t base_count, segment_count, gap_count, removed_count;
        rq_buf extensions;       /* that rq-store has loaded, one per line, */
        bool knows_extensions;   /* once it has said so */
        char problem[256];       /* the last one; "": none since */
        uint64_t proven_index;   /* the backup is proven up to here; 0: it isn't yet */
        char proof_problem[512]; /* why the last proof failed; "": it didn't */
        uint64_t proof_base;     /* the entry of the base copy that it began with */
        uint64_t failed_proof_count;
};

static const char *phase_text(phase p) {
        static const char *const texts[] = { "away", "looking", "following", "base copy", "shipping", "waiting" };
        return texts[p];
}

/* --- to rq-consensus ------------------------------------------------------------- */

static void say_shipped(continuous *c, uint64_t taken_bytes) {
        uint8_t packed[BODY_BYTES];
        Rq__LogShipped body = RQ__LOG_SHIPPED__INIT;
        /* The log below the first copy is of no use. */
        body.index = c->phase == PHASE_BASE ? base_upload_index(c->base) : c->stored_index;
        body.taken_bytes = taken_bytes;
        body.keep_bytes = c->o.log_limit;
        (void) ipc_dealer_send(c->consensus, IPC_LOG_SHIPPED, 0,
                               rq_bytes_of(packed, rq__log_shipped__pack(&body, packed)), (rq_bytes) {0});
}

/* Asks for the entries after this segment or base copy. NULL: for no more. clock_us: of its last entry; 0: unknown. */
static void ask_for_log(continuous *c, const chain_name *after, uint64_t clock_us) {
        uint8_t packed[BODY_BYTES];
        Rq__LogFetch body = RQ__LOG_FETCH__INIT;
        if (after != NULL) {
                body.from_index = after->last + 1;
                body.previous_term = after->term;
                body.previous_clock_us = clock_us;
        }
        (void) ipc_dealer_send(c->consensus, IPC_LOG_FETCH, 0,
                               rq_bytes_of(packed, rq__log_fetch__pack(&body, packed)), (rq_bytes) {0});
}

/* --- what comes next -------------------------------------------------------------- */

static void enter(continuous *c, phase next, uint64_t after_us) {
        c->phase = next;
        if (next == PHASE_SHIPPING)
                base_audit_watch(c->audit, &c->id, c->chain.base.last);
        else
                base_audit_stop(c->audit);
        if (after_us > 0)
                rq_timer_set(&c->timer, after_us);
        else
                rq_timer_cancel(&c->timer);
}

static void wait_after(continuous *c, const char *what, const char *why) {
        (void) snprintf(c->problem, sizeof c->problem, "%s: %s", what, why);
        rq_log_event(LOG_WARNING, RQ_MSG_BACKUP_FAILED, "Continuous backup: %s. Retrying in a few seconds",
                     c->problem);
        segment_upload_stop(c->segments);
        base_upload_cancel(c->base);
        ask_for_log(c, NULL, 0);
        enter(c, PHASE_WAITING, RETRY_US);
}

/* The log goes on behind the base copy that there is. */
static void base_failed(continuous *c, const char *why) {
        if (c->phase != PHASE_SHIPPING) {
                wait_after(c, "no base backup", why);
                return;
        }
        c->base_after_us = rq_clock_mono_us() + BASE_RETRY_US;
        (void) snprintf(c->problem, sizeof c->problem, "cannot create a new base backup: %s", why);
        rq_log_event(LOG_WARNING, RQ_MSG_BACKUP_FAILED, "Continuous backup: %s. Retrying in a few minutes",
                     c->problem);
}

static void begin_base(continuous *c) {
        if (!ipc_dealer_is_up(c->store) && c->phase == PHASE_BASE)
                return; /* on_up() begins it */
        if (!ipc_dealer_is_up(c->store))
                base_failed(c, "rq-store is unavailable, or runs an older version");
        else if (ipc_dealer_send(c->store, IPC_STATUS_GET, SIZES_ID, (rq_bytes) {0}, (rq_bytes) {0}) < 0 ||
                 base_upload_begin(c->base, c->store, &c->id, c->commit_index) < 0)
                base_failed(c, "rq-store is unavailable");
}

typedef struct listing {
        work work;
        continuous *c;
        chain_id id;
        uint64_t index;
        rq_buf names;
} listing;

static rq_err run_listing(work *w, object_store *store, rq_buf *problem) {
        listing *l = (listing *) w;
        return extension_list_store(store, l->c->o.key, l->c->o.key_file, &l->id, l->index, rq_buf_bytes(&l->names),
                                    problem);
}

static void on_listed(work *w) {
        listing *l = (listing *) w;
        if (w->err < 0 && l->c->phase == PHASE_SHIPPING)
                wait_after(l->c, "cannot upload the list of extensions",
                           w->problem.size > 0 ? (const char *) w->problem.data : rq_err_text(w->err));
        chain_id_wipe(&l->id);
        rq_buf_done(&l->names);
        free(l);
}

/* The worker of the segments does it, so the list is stored before any later segment. */
static void list_extensions(continuous *c) {
        if (c->phase != PHASE_SHIPPING || !c->knows_extensions)
                return;
        listing *l = calloc(1, sizeof *l);
        if (l == NULL || rq_buf_append_bytes(&l->names, rq_buf_bytes(&c->extensions)) < 0) {
                free(l);
                wait_after(c, "cannot upload the list of extensions", rq_err_text(RQ_ENOMEM));
                return;
        }
        *l = (listing) { .work = { .run = run_listing, .done = on_listed }, .c = c, .id = c->id,
                         .index = c->stored_index, .names = l->names };
        worker_add(c->log_worker, &l->work);
}

static void ship_after(continuous *c, const chain_name *last, uint64_t clock_us) {
        c->stored_index = last->last;
        c->taken_bytes = 0;
        enter(c, PHASE_SHIPPING, 0);
        segment_upload_begin(c->segments, &c->id, last->last, last->term);
        ask_for_log(c, last, clock_us);
        say_shipped(c, 0);
        list_extensions(c);
}

typedef struct looking {
        work work;
        continuous *c;
        uint64_t number, near_us;
        chain_id id;             /* the cluster of it is given */
        bool leads;
        chain_end end;
} looking;

static rq_err run_look(work *w, object_store *store, rq_buf *problem) {
        looking *l = (looking *) w;
        const rq_uuid cluster = l->id.cluster;
        const chain_source source = { store, l->c->o.key, l->c->o.key_file };
        rq_err r = chain_id_make(&cluster, source.key_file, &l->id, problem);
        if (r >= 0)
                r = chain_look(&source, l->id.text, l->near_us, &l->end, problem);
        return r < 0 || !l->leads ? r : chain_look_clock(&source, &l->end, problem);
}

static void go_on(continuous *c) {
        const chain_end *end = &c->chain;
        const chain_name *last = !end->has_base ? NULL : end->has_log ? &end->last : &end->base;
        c->stored_index = last != NULL ? last->last : 0;
        if (end->has_base && end->base.last > c->proof_base) /* another leader has replaced that copy */
                c->proof_problem[0] = '\0';
        if (end->has_base)
                schedule_last_was(&c->bases, chain_date_us(&end->base), rq_clock_wall_us(), rq_clock_mono_us());
        if (!c->leads) {
                say_shipped(c, 0);
                enter(c, PHASE_FOLLOWING, FOLLOW_US);
        } else if (last != NULL) {
                ship_after(c, last, end->last_clock_us);
        } else {
                enter(c, PHASE_BASE, 0);
                begin_base(c);
        }
}

static void on_looked(work *w) {
        looking *l = (looking *) w;
        continuous *c = l->c;
        if (l->number == c->look && c->phase == PHASE_LOOKING) {
                if (l->end.base.last != c->chain.base.last)
                        c->base_ceiling = 0;
                c->chain = l->end;
                c->id = l->id;
                if (w->err < 0)
                        wait_after(c, "cannot list the stored objects",
                                   w->problem.size > 0 ? (const char *) w->problem.data : rq_err_text(w->err));
                else
                        go_on(c);
        }
        chain_id_wipe(&l->id);
        free(l);
}

/* Segments are named by the entry clock, which differs from this machine's after a jump. */
static uint64_t entry_clock_us(const continuous *c) {
        return c->clock.start_us != 0 ? (uint64_t) c->clock.start_us + rq_clock_mono_us() : rq_clock_wall_us();
}

/* Nothing is remembered of before: what is stored says where to go on. */
static void look_anew(continuous *c) {
        segment_upload_stop(c->segments);
        base_upload_cancel(c->base);
        enter(c, PHASE_AWAY, 0);
        if (!ipc_dealer_is_up(c->consensus) || rq_uuid_is_zero(&c->cluster_id))
                return;
        ask_for_log(c, NULL, 0);
        say_shipped(c, 0); /* the log is kept from now on, however long the look takes */
        looking *l = calloc(1, sizeof *l);
        if (l == NULL) {
                enter(c, PHASE_WAITING, RETRY_US);
                return;
        }
        *l = (looking) { .work = { .run = run_look, .done = on_looked }, .c = c, .number = ++c->look,
                         .id = { .cluster = c->cluster_id }, .leads = c->leads,
                         .near_us = c->searches_all ? 0 : entry_clock_us(c) };
        enter(c, PHASE_LOOKING, 0);
        worker_add(c->log_worker, &l->work);
}

static void on_timer(void *arg) { look_anew(arg); }

static void on_base_missing(void *arg, uint64_t index) {
        continuous *c = arg;
        c->gap_count++;
        (void) snprintf(c->problem, sizeof c->problem, "the base backup of entry %" PRIu64 " has disappeared from the "
                        "destination", index);
        rq_log_event(LOG_ERR, RQ_MSG_BACKUP_FAILED, "Continuous backup: %s. Earlier points in time may be lost. "
                     "Continuing with what is stored, or with a new base backup", c->problem);
        look_anew(c);
}

/* --- what isn't kept any longer ------------------------------------------------------ */

typedef struct removal {
        work work;
        continuous *c;
        chain_name good;
        retention_time time;
        size_t deleted;
} removal;

static rq_err run_removal(work *w, object_store *store, rq_buf *problem) {
        removal *r = (removal *) w;
        const continuous_options *o = &r->c->o;
        return retention_run(store, o->key, &r->good, &o->keep, r->time, REMOVED_AT_ONCE, &r->deleted, problem);
}

static void remove_old(continuous *c, const chain_name *good);

static void on_removed(work *w) {
        removal *r = (removal *) w;
        continuous *c = r->c;
        const bool more = w->err >= 0 && r->deleted == REMOVED_AT_ONCE;
        c->removed_count += r->deleted;
        if (w->err < 0 && w->err != RQ_ECANCELED)
                rq_log_warning("Continuous backup: cannot delete expired objects: %s",
                               w->problem.size > 0 ? (const char *) w->problem.data : rq_err_text(w->err));
        if (more && c->phase != PHASE_AWAY)
                remove_old(c, &r->good);
        free(r);
}

/* A little at a time: a base copy may have to come between. */
static void remove_old(continuous *c, const chain_name *good) {
        /* A copy beyond the one just made may be from before a rollback of the data directory. */
        const bool wanted = (c->o.keep.keep_count > 0 || c->o.keep.keep_age_us > 0) &&
                            good->last <= c->chain.base.last;
        removal *r = wanted && !atomic_load(&c->stopping) ? calloc(1, sizeof *r) : NULL;
        if (r == NULL) /* without memory, after the next copy */
                return;
        *r = (removal) { .work = { .run = run_removal, .done = on_removed }, .c = c, .good = *good,
                         .time = retention_time_now(&c->o.keep, &c->clock) };
        worker_add(c->base_worker, &r->work);
}

/* --- is it good? ----------------------------------------------------------------------- */

typedef struct proving {
        work work;
        continuous *c;
        chain_name base;
        moment_found found;
} proving;

static rq_err run_proof(work *w, object_store *store, rq_buf *problem) {
        proving *p = (proving *) w;
        const continuous_options *o = &p->c->o;
        const chain_source source = { store, o->key, o->key_file };
        return moment_prove(&source, p->base.chain, o->scratch, &p->c->stopping, &p->found, problem);
}

static void on_proven(work *w) {
        proving *p = (proving *) w;
        continuous *c = p->c;
        char own[RQ_UUID_TEXT_BYTES];
        const char *why = w->err >= 0 ? "" : w->problem.size > 0 ? (const char *) w->problem.data : rq_err_text(w->err);
        if (w->err != RQ_ECANCELED) {
                (void) snprintf(c->proof_problem, sizeof c->proof_problem, "%s", why);
                c->proof_base = p->base.last;
        }
        if (w->err >= 0) {
                c->proven_index = p->found.index;
                c->o.on_times(c->o.arg, (last_backups) { .verified_us = rq_clock_wall_us() });
                rq_log_info("Verified the continuous backup up to entry %" PRIu64 " by restoring it",
                            p->found.index);
                if (strncmp(p->found.base.chain, rq_uuid_text(&c->cluster_id, own), sizeof own - 1) == 0)
                        remove_old(c, &p->found.base);
        } else if (w->err == RQ_ENOSPC) {
                if (proof_lacks_space(c->o.place, c->o.scratch, why))
                        remove_old(c, &c->chain.base);
        } else if (w->err != RQ_ECANCELED) {
                c->failed_proof_count++;
                rq_log_event(LOG_ERR, RQ_MSG_BACKUP_UNPROVEN, "The continuous backup failed verification: %s", why);
        }
        free(p);
}

static void prove(continuous *c) {
        proving *p = calloc(1, sizeof *p);
        if (p == NULL) /* without memory, after the next copy */
                return;
        *p = (proving) { .work = { .run = run_proof, .done = on_proven }, .c = c, .base = c->chain.base };
        worker_add(c->proof_worker, &p->work);
}

/* --- what has happened -------------------------------------------------------------- */

/* As time goes by, and the log behind it grows, a restore from the last base copy takes longer. */
static bool wants_base(const continuous *c) {
        const uint64_t bytes = 2 * c->chain.base.bytes > BASE_LOG_BYTES ? 2 * c->chain.base.bytes : BASE_LOG_BYTES;
        return !base_upload_is_active(c->base) && rq_clock_mono_us() >= c->base_after_us &&
               (c->behind_base_bytes > bytes || rq_clock_mono_us() >= c->bases.due_us);
}

/* Older copies are deleted only when the new one can be restored, and has been verified if that is configured. */
static void adopt_base(continuous *c) {
        c->base_ceiling = 0;
        c->o.on_times(c->o.arg, (last_backups) { .made_us = rq_clock_wall_us() });
        if (c->proof_worker != NULL)
                prove(c);
        else
                remove_old(c, &c->chain.base);
}

static void on_stored(void *arg, uint64_t index, uint64_t clock_us, uint64_t taken_bytes) {
        continuous *c = arg;
        c->behind_base_bytes += taken_bytes - c->taken_bytes;
        c->taken_bytes = taken_bytes;
        c->stored_index = index;
        c->searches_all = false;
        /* After a reset of the clock, a restore by time needs a base copy that is dated before its target. */
        if (index > c->clock_index && steady_clock_is_jump(clock_us, c->stored_clock_us))
                c->bases.due_us = 0;
        c->stored_clock_us = clock_us;
        c->clock_index = index;
        base_audit_note_segment(c->audit);
        c->segment_count++;
        c->problem[0] = '\0';
        say_shipped(c, taken_bytes);
        if (c->base_ceiling != 0 && index >= c->base_ceiling)
                adopt_base(c);
        if (wants_base(c))
                begin_base(c);
}

static void on_segment_failed(void *arg, const char *why) { wait_after(arg, "cannot upload the log", why); }

static void on_base_end(void *arg, const chain_name *copy, uint64_t bytes, const char *why) {
        continuous *c = arg;
        if (copy == NULL) {
                base_failed(c, why);
                return;
        }
        char index[64];
        const char *fields[] = { rq_log_field_u64(index, sizeof index, RQ_FIELD_INDEX, copy->last), NULL };
        rq_log_write(LOG_NOTICE, fields,
                     "Continuous backup: stored a base backup at entry %" PRIu64 ", %" PRIu64 " bytes", copy->last,
                     bytes);
        c->chain.has_base = true;
        c->chain.base = *copy;
        c->chain.base.bytes = bytes;
        c->bases = schedule_begin(BASE_AGE_US, rq_clock_mono_us());
        c->behind_base_bytes = 0;
        c->base_count++;
        c->problem[0] = '\0';
        if (c->phase == PHASE_BASE)
                ship_after(c, copy, 0);
        else
                base_audit_watch(c->audit, &c->id, copy->last);
        c->base_ceiling = base_upload_ceiling(c->base) > copy->last ? base_upload_ceiling(c->base) : 0;
        if (c->base_ceiling <= c->stored_index)
                adopt_base(c);
}

/* --- frames ------------------------------------------------------------------------- */

static rq_err on_node_state(void *arg, const ipc_frame *frame) {
        continuous *c = arg;
        Rq__NodeState *m = rq__node_state__unpack(NULL, frame->body.size, frame->body.data);
        if (m == NULL || m->cluster_id.len != RQ_UUID_BYTES) {
                rq__node_state__free_unpacked(m, NULL);
                return RQ_EPROTO;
        }
        const bool leads = (m->role == RQ__NODE_STATE__ROLE__LEADER || m->makes_backups) && m->ready;
        rq_uuid cluster_id;
        memcpy(cluster_id.bytes, m->cluster_id.data, RQ_UUID_BYTES);
        if (m->commit_index > c->commit_index || !rq_uuid_equal(&cluster_id, &c->cluster_id))
                c->commit_index = m->commit_index;
        if (!steady_clock_decode(rq_bytes_of(m->clock.data, m->clock.len), &c->clock))
                c->clock = (steady_clock) {0};
        rq__node_state__free_unpacked(m, NULL);
        if (leads == c->leads && rq_uuid_equal(&cluster_id, &c->cluster_id) && c->phase != PHASE_AWAY)
                return RQ_OK;
        if (!rq_uuid_equal(&cluster_id, &c->cluster_id))
                c->stored_index = 0;
        c->leads = leads;
        c->cluster_id = cluster_id;
        look_anew(c);
        return RQ_OK;
}

static rq_err on_records(void *arg, const ipc_frame *frame) {
        continuous *c = arg;
        Rq__LogRecords *m = rq__log_records__unpack(NULL, frame->body.size, frame->body.data);
        if (m == NULL)
                return RQ_EPROTO;
        const uint64_t first = m->first_index;
        const bool wants_report = m->wants_report;
        c->commit_index = m->commit_index;
        rq__log_records__free_unpacked(m, NULL);
        if (wants_report && c->phase == PHASE_FOLLOWING)
                look_anew(c);
        if (wants_report || c->phase != PHASE_SHIPPING)
                return RQ_OK; /* from before */
        const rq_err r = segment_upload_add(c->segments, first, frame->payload);
        if (r < 0)
                wait_after(c, "cannot read the log", rq_err_text(r));
        return RQ_OK;
}

/* New entries would repeat the indexes of stored ones, and a restore could not tell the two histories apart. The
 * stored one may also be the only copy of its writes. It is retried, because a node that has only lagged catches up. */
static void refuse_other_history(continuous *c) {
        char why[sizeof c->problem - 32];
        (void) snprintf(why, sizeof why, "the destination ends with an entry (%" PRIu64 ") that this node never had, "
                        "as after a rollback of its data directory. Restore that backup, or configure a new name or "
                        "path for this one", c->stored_index);
        wait_after(c, "no writes are archived", why);
}

/* Never papered over: what was stored ends there, and a new base copy begins behind the gap. */
static rq_err on_lost(void *arg, const ipc_frame *frame) {
        continuous *c = arg;
        Rq__LogLost *m = rq__log_lost__unpack(NULL, frame->body.size, frame->body.data);
        if (m == NULL)
                return RQ_EPROTO;
        if (c->phase == PHASE_SHIPPING && m->diverged) {
                refuse_other_history(c);
        } else if (c->phase == PHASE_SHIPPING && !c->searches_all) { /* they may be stored under another date */
                c->searches_all = true;
                look_anew(c);
        } else if (c->phase == PHASE_SHIPPING) {
                char index[64];
                const char *fields[] = { RQ_MSG_BACKUP_FAILED,
                                         rq_log_field_u64(index, sizeof index, RQ_FIELD_INDEX, c->stored_index + 1),
                                         NULL };
                c->gap_count++;
                (void) snprintf(c->problem, sizeof c->problem, "entries since %" PRIu64 " were not archived: %s",
                                c->stored_index + 1, m->reason);
                rq_log_write(LOG_ERR, fields,
                             "The continuous backup has a gap: entries since %" PRIu64 " were not archived (%s). No "
                             "point in time between that entry and the next base backup can be restored",
                             c->stored_index + 1, m->reason);
                segment_upload_stop(c->segments);
                base_upload_cancel(c->base);
                if (c->chain.has_base && c->chain.base.last > c->stored_index) { /* it is beyond the gap */
                        ship_after(c, &c->chain.base, 0);
                } else {
                        enter(c, PHASE_BASE, 0);
                        begin_base(c);
                }
        }
        rq__log_lost__free_unpacked(m, NULL);
        return RQ_OK;
}

static rq_err on_head(void *arg, const ipc_frame *frame) {
        continuous *c = arg;
        const rq_err r = base_upload_on_head(c->base, frame);
        if (r >= 0 && c->phase == PHASE_BASE)
                say_shipped(c, 0);
        return r;
}

static rq_err on_chunk(void *arg, const ipc_frame *frame) {
        return base_upload_on_chunk(((continuous *) arg)->base, frame);
}

static rq_err on_failed(void *arg, const ipc_frame *frame) {
        return base_upload_on_failed(((continuous *) arg)->base, frame);
}

static void take_sizes(continuous *c, rq_bytes document) {
        json_auto_t *status = json_loadb((const char *) document.data, document.size, JSON_ALLOW_NUL, NULL);
        base_upload_expect(c->base, node_link_named_bytes(status));
}

static rq_err on_status(void *arg, const ipc_frame *frame) {
        continuous *c = arg;
        if (frame->request_id == SIZES_ID) {
                take_sizes(c, frame->payload);
                return RQ_OK;
        }
        c->extensions.size = 0;
        const rq_err r = extension_list_of_status(frame->payload, &c->extensions);
        c->knows_extensions = r >= 0;
        list_extensions(c);
        return r == RQ_ENOMEM ? r : RQ_OK;
}

/* The last word of a service that stops: nothing was asked for. */
static rq_err on_request_failed(void *arg, const ipc_frame *frame) {
        (void) arg;
        (void) frame;
        return RQ_OK;
}

static const ipc_dealer_rule rules[] = {
        { IPC_NODE_STATE, IPC_CONSENSUS, 4096, 0, on_node_state },
        { IPC_LOG_RECORDS, IPC_CONSENSUS, BODY_BYTES, IPC_PAYLOAD_BYTES_MAX, on_records },
        { IPC_LOG_LOST, IPC_CONSENSUS, BODY_BYTES, 0, on_lost },
        { IPC_SNAPSHOT_HEAD, IPC_STORE, BODY_BYTES, 1024 * 1024, on_head },
        { IPC_SNAPSHOT_CHUNK, IPC_STORE, BODY_BYTES, 256 * 1024, on_chunk },
        { IPC_SNAPSHOT_FAILED, IPC_STORE, BODY_BYTES, 0, on_failed },
        { IPC_STATUS, IPC_STORE, 0, IPC_PAYLOAD_BYTES_MAX, on_status },
        { IPC_REQUEST_FAILED, IPC_CONSENSUS | IPC_STORE, 4096, 0, on_request_failed },
};

/* From rq-consensus NODE_STATE comes. */
static void on_up(void *arg, ipc_role peer) {
        continuous *c = arg;
        if (peer == IPC_STORE) /* its extensions change only when it restarts */
                (void) ipc_dealer_send(c->store, IPC_STATUS_GET, EXTENSIONS_ID, (rq_bytes) {0}, (rq_bytes) {0});
        if (peer == IPC_STORE && c->phase == PHASE_BASE && !base_upload_is_active(c->base))
                begin_base(c);
}

static void on_down(void *arg, ipc_role peer) {
        continuous *c = arg;
        if (peer == IPC_STORE) {
                base_upload_store_down(c->base);
                return;
        }
        c->leads = false;
        segment_upload_stop(c->segments);
        base_upload_cancel(c->base);
        enter(c, PHASE_AWAY, 0);
}

/* --- life ---------------------------------------------------------------------------- */

static rq_err connect_all(continuous *c) {
        /* Of its own: answers to what other parts of this service ask must not come here. */
        const ipc_identity self = { .role = IPC_BACKUP, .incarnation = rq_uuid_random() };
        const ipc_dealer_handlers handlers = {
                .rules = rules, .rule_count = sizeof rules / sizeof rules[0], .on_up = on_up, .on_down = on_down,
                .arg = c,
        };
        rq_err r = ipc_dealer_new(c->o.loop, c->o.run_dir_fd, IPC_STORE, &self, &handlers, &c->store);
        if (r >= 0)
                r = ipc_dealer_new(c->o.loop, c->o.run_dir_fd, IPC_CONSENSUS, &self, &handlers, &c->consensus);
        return r;
}

rq_err continuous_new(const continuous_options *options, continuous **ret_continuous) {
        continuous *c = calloc(1, sizeof *c);
        if (c == NULL)
                return RQ_ENOMEM;
        c->o = *options;
        c->bases = schedule_begin(BASE_AGE_US, rq_clock_mono_us());
        rq_err r = rq_timer_init(&c->timer, options->loop, on_timer, c);
        if (r >= 0)
                r = worker_new(options->loop, options->place, "rq-ship-log", &c->log_worker);
        if (r >= 0)
                r = worker_new(options->loop, options->place, "rq-ship-base", &c->base_worker);
        if (r >= 0 && options->scratch != NULL)
                r = worker_new(options->loop, options->place, "rq-prove-log", &c->proof_worker);
        if (r >= 0)
                r = segment_upload_new(&(segment_upload_options) { .loop = options->loop, .worker = c->log_worker,
                                                                   .key = options->key, .on_stored = on_stored,
                                                                   .on_failed = on_segment_failed, .arg = c },
                                       &c->segments);
        if (r >= 0)
                r = base_upload_new(&(base_upload_options) { .worker = c->base_worker, .key = options->key,
                                                             .on_end = on_base_end, .arg = c },
                                    &c->base);
        if (r >= 0)
                r = base_audit_new(&(base_audit_options) { .loop = options->loop, .worker = c->log_worker,
                                                           .key = options->key, .on_missing = on_base_missing,
                                                           .arg = c },
                                   &c->audit);
        if (r >= 0)
                r = connect_all(c);
        if (r < 0) {
                (void) continuous_free(c);
                return r;
        }
        *ret_continuous = c;
        return RQ_OK;
}

void continuous_stop(continuous *c) {
        if (c == NULL)
                return;
        if (c->segments != NULL)
                segment_upload_stop(c->segments);
        if (c->base != NULL)
                base_upload_cancel(c->base);
        if (c->audit != NULL)
                base_audit_stop(c->audit);
        c->phase = PHASE_AWAY;
        atomic_store(&c->stopping, true);
        worker_stop(c->proof_worker);
        worker_stop(c->log_worker);
        worker_stop(c->base_worker);
}

continuous *continuous_free(continuous *c) {
        if (c == NULL)
                return NULL;
        continuous_stop(c);
        c->proof_worker = worker_free(c->proof_worker);
        c->log_worker = worker_free(c->log_worker);
        c->base_worker = worker_free(c->base_worker);
        c->consensus = ipc_dealer_free(c->consensus);
        c->store = ipc_dealer_free(c->store);
        c->segments = segment_upload_free(c->segments);
        c->base = base_upload_free(c->base);
        c->audit = base_audit_free(c->audit);
        if (c->timer.event != NULL)
                rq_timer_done(&c->timer);
        chain_id_wipe(&c->id);
        rq_buf_done(&c->extensions);
        free(c);
        return NULL;
}

void continuous_replace_unproven(continuous *c) {
        if (c->proof_problem[0] != '\0' && c->phase == PHASE_SHIPPING && !base_upload_is_active(c->base))
                begin_base(c);
}

uint64_t continuous_failed_proofs(const continuous *c) { return c->failed_proof_count; }

rq_err continuous_status(const continuous *c, rq_buf *json) {
        const uint64_t behind = c->commit_index > c->stored_index ? c->commit_index - c->stored_index : 0;
        uint64_t bytes, stored; /* of the copy under way */
        base_upload_progress(c->base, &bytes, &stored);
        rq_err r = rq_buf_printf(json,
                                 "{\"state\":\"%s\",\"stored_index\":%" PRIu64 ",\"behind_entries\":%" PRIu64
                                 ",\"segments\":%" PRIu64 ",\"base_copies\":%" PRIu64 ",\"base_index\":%" PRIu64
                                 ",\"gaps\":%" PRIu64 ",\"removed\":%" PRIu64
                                 ",\"proven_index\":%" PRIu64 ",\"base_copy_bytes\":%" PRIu64
                                 ",\"base_copy_stored_bytes\":%" PRIu64 ",\"stored_timestamp\":%" PRIu64
                                 ",\"error\":",
                                 phase_text(c->phase), c->stored_index, c->phase == PHASE_SHIPPING ? behind : 0,
                                 c->segment_count, c->base_count, c->chain.has_base ? c->chain.base.last : 0,
                                 c->gap_count, c->removed_count, c->proven_index, bytes, stored,
                                 c->clock_index == c->stored_index ? c->stored_clock_us / 1000 : 0);
        if (r >= 0)
                r = json_text_append(json, rq_bytes_text(c->problem));
        if (r >= 0)
                r = rq_buf_append_text(json, ",\"proof_error\":");
        if (r >= 0)
                r = json_text_append(json, rq_bytes_text(c->proof_problem));
        return r < 0 ? r : rq_buf_append_text(json, "}");
}
