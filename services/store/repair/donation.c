/* Serves another member's repair: checks this store's copy of the database, and sends its image.
 *
 *   CHECKING -> READY -> OPENING -> SENDING */
#include "repair/repair_parts.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "history/forgotten.h"
#include "log/log.h"

enum { WAIT_US = 60 * 1000 * 1000 }; /* for entries, and for a checkpoint */

#define IS_DAMAGED_TOO "its copy is damaged too"

static void respond(const donation *d, Rq__RepairMessage *m, Rq__RepairMessage__Kind kind) {
        m->kind = kind;
        m->session = d->session;
        repairs_send(d->owner, d->peer, m);
}

static void end(donation *d) {
        (void) image_pump_free(d->pump);
        inspection_end(&d->check);
        *d = (donation) {0};
}

static void refuse(donation *d, const char *why) {
        Rq__RepairMessage m = RQ__REPAIR_MESSAGE__INIT;
        m.text = (char *) (uintptr_t) why;
        respond(d, &m, RQ__REPAIR_MESSAGE__KIND__REFUSED);
        end(d);
}

static void on_lost(inspection *i) { refuse(RQ_LIST_ENTRY(i, donation, check), "its copy was replaced or stopped"); }

/* Without memory there is no response, and the receiver asks again. */
static void send_head(const donation *d) {
        RQ_CLEANUP(rq_buf_done) rq_buf state = {0};
        Rq__RepairMessage m = RQ__REPAIR_MESSAGE__INIT;
        const repair_note *note = note_of(d->owner, d->database);
        if (image_encode_state(image_pump_facts(d->pump), &state) < 0)
                return;
        m.data = (ProtobufCBinaryData) { .data = state.data, .len = state.size };
        m.copy_source = note != NULL ? note->copy_source : 0;
        m.forgotten_index = forgotten_read(&files_io_kernel, files_folder_fd(d->check.db->files)).index;
        respond(d, &m, RQ__REPAIR_MESSAGE__KIND__HEAD);
}

static void send_stage(const donation *d) {
        Rq__RepairMessage m = RQ__REPAIR_MESSAGE__INIT;
        files_stats stats;
        if (d->stage == DONATION_SENDING) {
                send_head(d);
        } else if (d->stage == DONATION_READY) {
                files_stats_get(d->check.db->files, &stats);
                m.bytes = stats.database_bytes + stats.wal_bytes;
                respond(d, &m, RQ__REPAIR_MESSAGE__KIND__READY);
        } else {
                respond(d, &m, RQ__REPAIR_MESSAGE__KIND__WORKING);
        }
}

/* --- progress --------------------------------------------------------------------------------- */

/* Nodes differ in their markers, so the receiver may have got further with the same entries.
 * Errors: RQ_EAGAIN, and those of image_open(). */
static rq_err open_image(donation *d) {
        const router *r = d->owner->options.router;
        const database *db = d->check.db;
        const uint64_t index = d->routed_index > d->needed_index ? d->routed_index : d->needed_index;
        image *opened;
        if (router_catalog(r)->index < index || !registry_is_applied(&d->check.use, index))
                return RQ_EAGAIN;
        if (db->state.index < d->needed_index) {
                registry_move_to_last(&d->check.use, router_last_record(r));
                return RQ_EAGAIN;
        }
        if (d->image_index == 0)
                d->image_index = db->state.index;
        if (files_checkpoint_index(db->files) < d->image_index) {
                apply_thread_checkpoint(db->writer);
                return RQ_EAGAIN;
        }
        const rq_err e = image_open(files_images(db->files), UINT64_MAX, &opened);
        if (e < 0)
                return e;
        if (image_facts_of(opened)->id.index >= d->image_index)
                return image_pump_new(opened, &d->owner->wake, &d->pump);
        (void) image_close(opened);
        return RQ_EAGAIN;
}

static void send_chunks(donation *d) {
        for (snapshot_chunk *c; (c = image_pump_take(d->pump)) != NULL; free(c)) {
                Rq__RepairMessage m = RQ__REPAIR_MESSAGE__INIT;
                m.offset = c->offset;
                m.raw_bytes = c->raw_bytes;
                m.crc = c->crc;
                m.packed = c->packed;
                m.data = (ProtobufCBinaryData) { .data = c->data, .len = c->size };
                respond(d, &m, RQ__REPAIR_MESSAGE__KIND__CHUNK);
                d->sent_bytes = c->offset + c->raw_bytes;
        }
        if (image_pump_problem(d->pump) != NULL)
                refuse(d, image_pump_problem(d->pump));
}

/* An open load holds back the checkpoint for the image. The receiver would halt too early, and serve nothing until the
 * load ends. A load through the receiver would even wait for the repair. */
static void advance_stage(donation *d) {
        const bool is_checking = d->stage == DONATION_CHECKING;
        const rq_err polled = is_checking ? inspection_poll(&d->check) : open_image(d);
        const bool awaits_load = is_checking && polled >= 0 && applier_is_loading(d->check.db->applier);
        const rq_err e = awaits_load ? RQ_EAGAIN : polled;
        const bool waits = e == RQ_EAGAIN && (!is_checking || d->check.db == NULL || awaits_load);
        if (e >= 0) {
                d->stage = is_checking ? DONATION_READY : DONATION_SENDING;
                send_stage(d);
        } else if (e != RQ_EAGAIN) {
                refuse(d, e == RQ_ECORRUPT ? IS_DAMAGED_TOO : rq_err_text(e));
        } else if (waits && rq_clock_mono_us() >= d->give_up_us) {
                refuse(d, "it is behind, or a load is under way");
        } else if (waits) {
                rq_timer_set(&d->owner->poll, REPAIR_POLL_US);
        }
}

/* NULL: this store may send the database. */
static const char *objection(const repairs *r, uint64_t number) {
        return repairs_damage_of(r, number) != NULL ? IS_DAMAGED_TOO : r->options.objection(r->options.arg);
}

void donations_advance(repairs *r) {
        for (donation *d = r->donations; d < r->donations + DONATIONS_MAX; d++) {
                if (d->stage == DONATION_NONE)
                        continue;
                if (rq_clock_mono_us() - d->heard_us > REPAIR_SILENCE_US)
                        end(d);
                else if (objection(r, d->database) != NULL)
                        refuse(d, objection(r, d->database));
                else if (d->stage == DONATION_SENDING)
                        send_chunks(d);
                else if (d->stage != DONATION_READY)
                        advance_stage(d);
        }
}

void donations_cancel(repairs *r) {
        for (donation *d = r->donations; d < r->donations + DONATIONS_MAX; d++)
                if (d->stage != DONATION_NONE)
                        refuse(d, "it is stopping, or replacing its databases");
}

/* --- requests --------------------------------------------------------------------------------- */

static donation *donation_of(repairs *r, uint64_t peer) {
        for (donation *d = r->donations; d < r->donations + DONATIONS_MAX; d++)
                if (d->peer == peer)
                        return d;
        return NULL;
}

static void begin(repairs *r, uint64_t peer, const Rq__RepairMessage *m) {
        donation refused = { .owner = r, .peer = peer, .session = m->session }, *d = donation_of(r, 0);
        const char *why = m->kind != RQ__REPAIR_MESSAGE__KIND__CHECK ? "it has restarted, or has given the transfer up"
                          : d == NULL                                ? "it is busy with other repairs"
                                                                     : objection(r, m->database);
        if (why != NULL) {
                refuse(&refused, why);
                return;
        }
        const uint64_t now_us = rq_clock_mono_us();
        *d = (donation) { .owner = r, .stage = DONATION_CHECKING, .peer = peer, .session = m->session,
                          .database = m->database, .heard_us = now_us, .give_up_us = now_us + WAIT_US };
        const rq_err e = inspection_begin(&d->check, &r->inspectors, m->database, m->routed_index, on_lost);
        if (e < 0) {
                refuse(d, e == RQ_ENOENT ? "it doesn't have the database" : e == RQ_EIO ? IS_DAMAGED_TOO
                                                                                        : rq_err_text(e));
                return;
        }
        rq_log_info("Checking the database \"%s\" for the repair of another node", note_name(r, m->database));
        send_stage(d);
}

/* A new round goes back to the chunk that was lost. */
static void on_read(donation *d, const Rq__RepairMessage *m) {
        Rq__RepairMessage sent = RQ__REPAIR_MESSAGE__INIT;
        const bool goes_back = m->round != d->round;
        if (goes_back)
                d->sent_bytes = m->offset;
        d->round = sent.round = m->round;
        sent.offset = d->sent_bytes;
        image_pump_read(d->pump, goes_back ? m->offset : UINT64_MAX, m->until, m->released);
        respond(d, &sent, RQ__REPAIR_MESSAGE__KIND__SENT);
}

/* A member repairs one database at a time, so its new session ends the old one. */
void donations_on_message(repairs *r, uint64_t peer, const Rq__RepairMessage *m) {
        donation *d = donation_of(r, peer);
        if (d != NULL && (d->session != m->session || m->kind == RQ__REPAIR_MESSAGE__KIND__CLOSE))
                end(RQ_TAKE(d, NULL));
        if (m->kind == RQ__REPAIR_MESSAGE__KIND__CLOSE)
                return;
        rq_wake_signal(&r->wake);
        if (d == NULL) {
                begin(r, peer, m);
                return;
        }
        d->heard_us = rq_clock_mono_us();
        if (m->kind == RQ__REPAIR_MESSAGE__KIND__OPEN && d->stage == DONATION_READY) {
                d->stage = DONATION_OPENING;
                d->routed_index = m->routed_index;
                d->needed_index = m->needed_index;
                d->give_up_us = d->heard_us + WAIT_US;
        }
        if (m->kind == RQ__REPAIR_MESSAGE__KIND__READ && d->stage == DONATION_SENDING)
                on_read(d, m);
        else
                send_stage(d);
}
