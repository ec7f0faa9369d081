#include "sender.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "catalog.h"
#include "feed/change_feed.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "asking/node_requests.h"
#include "core/noted_place.h"
#include "feed/next_leader.h"
#include "sink/delivery.h"

enum {
        QUEUE_BYTES_MIN = 2 * 1024 * 1024, /* with the next bodies in it, this is enough: the store keeps the rest */
        QUEUE_BYTES_MAX = 4 * 1024 * 1024, /* enough in any case, and for a body */
        AHEAD_BYTES_MAX = 2 * QUEUE_BYTES_MAX, /* in the queue: a larger row waits for the delivery before it */
        AGAIN_US        = 1000 * 1000,
        TELL_US         = 1000 * 1000, /* the view is told so often */
        LOOK_INTERVALS  = 10, /* of the mark; then it is looked at */
        MARK_ENTRIES    = 10000, /* the mark follows also where no change is for us */
        HANDOVER_US     = 5 * 1000 * 1000, /* another node leads by then, or it doesn't want to */
        HANDOVERS_MAX   = 3, /* tries, while this node leads */
};

#define PLACE_KEY "x'00636463'" /* execute/kept_answers.h has the other end */

/* A body that was handed to the delivery. */
typedef struct sent_body {
        change_place end;   /* what follows it */
        uint64_t count, ms; /* lines, and when the oldest was committed */
} sent_body;

typedef enum request {
        ASKS_NOTHING, ASKS_DATABASE, ASKS_PLACE, ASKS_SWITCH, ASKS_MARK, ASKS_MEMBERS, ASKS_HANDOVER,
} request;

struct sender {
        sender_options o;
        node_requests *node;
        change_feed *feed;
        delivery *delivery;
        rq_wake wake;
        rq_timer again;       /* for what failed, and for a body that may still grow */
        rq_timer tick;        /* tells the view, and marks the place when that is due */
        uint64_t mark_due_us;
        uint64_t database;    /* its number */
        uint64_t took_name_index; /* as in CatalogEntry: the receiver may have earlier changes of another database */
        bool knows_database;  /* that number is current */
        bool missed_database; /* the name had no database for a while, or another one */
        request asked;        /* of the node; one at a time */
        change_place from;    /* what the store is asked for next */
        change_place marked, asked_mark;
        rq_uuid cluster;      /* whose places these are */
        change_queue queue;
        uint64_t sent_us;     /* when the last body was sent */
        uint64_t batch_size;  /* less than configured if the receiver has found a body too large */
        sent_body sent[DELIVERY_BODIES]; /* on their way, in their order */
        size_t sent_count;
        bool is_stale;        /* what becomes of them is of a time before */
        bool is_unmarked;
        bool has_taken;       /* a response, since this node leads. A later gap of one database moves no leader */
        noted_place noted;    /* as it was read when this node came to lead; which nodes lack changes counts */
        uint64_t handover_until_us; /* another node may be about to lead; 0: none is */
        char *heir;           /* that one */
        unsigned handovers;   /* tries so far */
        uint64_t looked_us;   /* for the mark */
        sender_view view;
};

static void step(sender *s);
static void stop_sending(sender *s);

static bool has_body(const sender *s) {
        const size_t count = change_queue_count(&s->queue);
        return count >= s->batch_size || (count > 0 && change_queue_bytes(&s->queue) >= QUEUE_BYTES_MAX);
}

static bool has_enough(const sender *s) {
        const size_t count = change_queue_count(&s->queue), bytes = change_queue_bytes(&s->queue);
        return count > 0 && bytes >= (count >= DELIVERY_BODIES * s->batch_size ? QUEUE_BYTES_MIN : QUEUE_BYTES_MAX);
}

/* Behind all that is delivered or on its way. */
static change_place *sent_end(sender *s) {
        return s->sent_count > 0 && !s->is_stale ? &s->sent[s->sent_count - 1].end : &s->view.delivered;
}

/* --- the place ------------------------------------------------------------------------------ */

static void ask_place(sender *s) {
        static const char sql[] = "SELECT CAST(answer AS TEXT) FROM sqlite_rq_answers WHERE key = " PLACE_KEY;
        if (s->asked != ASKS_NOTHING)
                return;
        if (node_requests_read(s->node, sql) >= 0)
                s->asked = ASKS_PLACE;
        else
                rq_timer_set(&s->again, AGAIN_US);
}

static void propose(sender *s, request what, const char *place) {
        Rq__SqlEntry entry = RQ__SQL_ENTRY__INIT;
        Rq__ChangesSwitch changes = RQ__CHANGES_SWITCH__INIT;
        changes.on = true;
        changes.delivered = (ProtobufCBinaryData) { .data = (uint8_t *) (uintptr_t) place, .len = strlen(place) };
        entry.changes = &changes;
        if (s->asked == ASKS_NOTHING && node_requests_entry(s->node, &entry) >= 0)
                s->asked = what;
}

static bool is_same(change_place a, change_place b) { return a.index == b.index && a.sequence == b.sequence; }

static void note_place(sender *s, request what, const noted_place *noted) {
        char text[NOTED_PLACE_BYTES];
        noted_place_write(noted, node_requests_cluster(s->node), text);
        propose(s, what, text);
}

static void begin_tick(sender *s) {
        rq_timer_set(&s->tick, s->o.config->watermark_us < TELL_US ? s->o.config->watermark_us : TELL_US);
}

static void on_tick(void *arg) {
        sender *s = arg;
        const uint64_t now_us = rq_clock_mono_us();
        if (!s->view.sends)
                return;
        begin_tick(s);
        if (s->asked == ASKS_NOTHING && now_us >= s->mark_due_us &&
            (s->is_unmarked || s->view.delivered.index > s->marked.index + MARK_ENTRIES)) {
                s->mark_due_us = now_us + s->o.config->watermark_us;
                s->asked_mark = s->view.delivered;
                if (!is_same(s->noted.place, s->view.delivered))
                        s->noted = (noted_place) { .place = s->view.delivered };
                note_place(s, ASKS_MARK, &s->noted);
                s->is_unmarked = s->asked != ASKS_MARK;
        } else if (now_us > s->looked_us + LOOK_INTERVALS * s->o.config->watermark_us) {
                s->looked_us = now_us;
                ask_place(s); /* whether it still stands there */
        }
        if (has_enough(s))
                change_feed_ask(s->feed, s->database, s->from, FEED_LOOK); /* to know how far behind it is */
        s->o.on_change(s->o.arg);
}

static bool is_before(change_place a, change_place b) {
        return a.index < b.index || (a.index == b.index && a.sequence < b.sequence);
}

/* After a restart of another service this one may know better than what it has noted last. Not if another node has
 * noted a place since: this one's may have been its oldest changes, and not what was delivered. */
static void begin(sender *s, const noted_place *noted) {
        const rq_uuid *cluster = node_requests_cluster(s->node);
        const bool knows = memcmp(&s->cluster, cluster, sizeof *cluster) == 0 && noted->place.index > 0 &&
                           is_same(noted->place, s->marked) && is_before(noted->place, s->view.delivered);
        const change_place place = knows ? s->view.delivered : noted->place;
        s->cluster = *cluster;
        s->noted = *noted;
        s->noted.place = place;
        if ((RQ_TAKE(s->missed_database, false) || s->took_name_index != 0) && place.index == 0)
                s->noted.is_others = true; /* it may have had writes before its changes were switched on */
        s->handover_until_us = s->handovers = 0;
        s->from = s->view.delivered = place;
        s->marked = noted->place;
        s->is_unmarked = knows;
        s->has_taken = false;
        s->looked_us = rq_clock_mono_us();
        s->mark_due_us = s->looked_us + s->o.config->watermark_us;
        s->view.sends = true;
        begin_tick(s);
        if (place.index > 0)
                rq_log_notice("This node leads, and sends changes from index %" PRIu64 " on to %s", place.index,
                              s->o.config->shown);
        else
                rq_log_notice("This node leads, and sends all changes that are kept to %s", s->o.config->shown);
}

static void settle(sender *s) {
        if (s->view.settled)
                return;
        s->view.settled = true;
        s->o.on_change(s->o.arg);
}

static void ask_database(sender *s) {
        if (s->asked != ASKS_NOTHING)
                return;
        if (node_requests_catalog(s->node, s->o.config->database) >= 0)
                s->asked = ASKS_DATABASE;
        else
                rq_timer_set(&s->again, AGAIN_US);
}

/* The node doesn't wait for a database that is missing: it must be ready before that can be created. */
static bool use_database(sender *s, const node_answer *answer) {
        RQ_CLEANUP(catalog_done) database_catalog found = {0};
        const bool is_read = answer->outcome == NODE_ANSWERED && catalog_unpack(answer->data, &found) >= 0;
        if (is_read && found.count > 0) {
                s->missed_database |= s->database != 0 && s->database != found.entries[0].number;
                s->database = found.entries[0].number;
                s->took_name_index = found.entries[0].took_name_index;
                s->knows_database = true;
                s->view.problem[0] = '\0';
                node_requests_use(s->node, s->database);
                return true;
        }
        if (is_read && s->view.problem[0] == '\0') {
                (void) snprintf(s->view.problem, sizeof s->view.problem, "there is no database \"%s\"",
                                s->o.config->database);
                rq_log_event(LOG_WARNING, RQ_MSG_CDC_FAILED, "No changes are sent: %s. Create it, or correct "
                                                             "-cdc-config", s->view.problem);
                s->missed_database = s->view.settled = true;
                s->o.on_change(s->o.arg);
        }
        rq_timer_set(&s->again, AGAIN_US);
        return false;
}

/* True: it is time for the next step; else the timer is set. */
static bool use_place(sender *s, const node_answer *answer) {
        noted_place noted;
        if (answer->outcome != NODE_ANSWERED ||
            !noted_place_read(answer->data, answer->error, node_requests_cluster(s->node), &noted)) {
                s->knows_database = s->knows_database && s->view.sends;
                rq_timer_set(&s->again, AGAIN_US);
                return s->view.sends;
        }
        if (!s->view.sends && node_requests_leads(s->node))
                begin(s, &noted);
        else if (s->view.sends && s->view.delivered.index > 0 && !is_same(noted.place, s->marked))
                s->is_unmarked = true; /* another database was loaded, with the place of its own time or none */
        return true;
}

/* Members of an older version don't know the switch, for example. */
static bool use_switch(sender *s, const node_answer *answer) {
        settle(s);
        if (answer->outcome == NODE_ANSWERED)
                return true;
        (void) snprintf(s->view.problem, sizeof s->view.problem, "changes can't be switched on: %s", answer->text);
        rq_timer_set(&s->again, AGAIN_US);
        return false;
}

/* True: all lack the changes, and they are told as missing. */
static bool use_members(sender *s, const node_answer *answer) {
        noted_place noted = s->noted;
        rq_timer_set(&s->again, AGAIN_US);
        if (answer->outcome != NODE_ANSWERED || !s->view.sends)
                return false;
        free(s->heir);
        next_leader_find(answer->data, s->o.node_id, &noted, s->handovers, &s->heir);
        if (s->heir == NULL ||
            (!noted_place_is_without(&noted, s->o.node_id) && !noted_place_add_without(&noted, s->o.node_id))) {
                s->handovers = HANDOVERS_MAX;
                return true;
        }
        rq_log_notice("This node has no changes from index %" PRIu64 " on, others may have them: handing leadership "
                      "over to node \"%s\"", s->from.index, s->heir);
        note_place(s, ASKS_HANDOVER, &noted);
        return false;
}

/* It stands in the database now that this node lacks them. */
static bool use_handover(sender *s, const node_answer *answer) {
        rq_timer_set(&s->again, AGAIN_US);
        if (answer->outcome != NODE_ANSWERED)
                return false;
        if (!noted_place_is_without(&s->noted, s->o.node_id))
                (void) noted_place_add_without(&s->noted, s->o.node_id);
        s->handover_until_us = rq_clock_mono_us() + HANDOVER_US;
        s->handovers++;
        if (node_requests_leads(s->node)) /* else another one would step down */
                node_requests_step_down(s->node, s->heir);
        return false;
}

static void on_node_answer(void *arg, const node_answer *answer) {
        sender *s = arg;
        const request was = s->asked;
        bool goes_on = true;
        s->asked = ASKS_NOTHING;
        if (was == ASKS_DATABASE)
                goes_on = use_database(s, answer);
        else if (was == ASKS_PLACE)
                goes_on = use_place(s, answer);
        else if (was == ASKS_SWITCH)
                goes_on = use_switch(s, answer);
        else if (was == ASKS_MEMBERS)
                goes_on = use_members(s, answer);
        else if (was == ASKS_HANDOVER)
                goes_on = use_handover(s, answer);
        else if (answer->outcome == NODE_ANSWERED)
                s->marked = s->asked_mark;
        else
                s->is_unmarked = true;
        if (goes_on)
                step(s);
}

/* --- from the store ---------------------------------------------------------------------------- */

/* A node that got its database from another one has no changes from before that. Others may have them, and get to lead:
 * each that lacks them notes so, and hands on to one that hasn't. False: there is none. */
static bool hand_over(sender *s) {
        if (rq_clock_mono_us() >= s->handover_until_us) {
                if (s->handovers >= HANDOVERS_MAX)
                        return false;
                if (s->asked == ASKS_NOTHING && node_requests_status(s->node) >= 0)
                        s->asked = ASKS_MEMBERS;
        }
        rq_timer_set(&s->again, AGAIN_US);
        return true;
}

/* The place that is noted was that of the cluster from whose backup this one was made. This node doesn't know which
 * changes that one had delivered. */
static bool begins_anew(const sender *s) { return s->noted.is_others && s->from.index == 0; }

static bool follows_other_database(const sender *s) { return s->from.index > 0 && s->from.index <= s->took_name_index; }

/* Tells the receiver which changes are gone, in their place. The notice has at least the index `least`. */
static rq_err tell_gap(sender *s, uint64_t oldest, uint64_t least) {
        RQ_CLEANUP(rq_buf_done) rq_buf line = {0};
        const uint64_t first = s->from.index, last = oldest > first ? oldest - 1 : first;
        if ((begins_anew(s) && s->database != 0) || follows_other_database(s))
                rq_log_event(LOG_ERR, RQ_MSG_CDC_GAP, "The database \"%s\" was created or restored, and its earlier "
                                                      "changes cannot be sent: read the tables anew",
                             s->o.config->database);
        else if (begins_anew(s))
                rq_log_event(LOG_ERR, RQ_MSG_CDC_GAP,
                             "This cluster was made from the database of another one, whose last changes may never "
                             "have been sent: read the tables anew");
        else
                rq_log_event(LOG_ERR, RQ_MSG_CDC_GAP,
                             "Changes from index %" PRIu64 " to %" PRIu64 " are gone, and can't be sent any more: read "
                             "the tables anew. -changes-limit says how much is kept", first, last);
        s->view.missing += last - first + 1;
        const rq_err r = rq_buf_printf(&line, "{\"index\":%" PRIu64 ",\"commit_timestamp\":%" PRIu64 ",\"events\":["
                                              "{\"error\":\"changes from index %" PRIu64 " to %" PRIu64
                                              " are missing: read the tables anew\"}]}\n",
                                       last > least ? last : least, rq_clock_wall_us() / 1000, first, last);
        s->from = (change_place) { .index = oldest };
        return r < 0 ? r : change_queue_add(&s->queue, rq_buf_bytes(&line), s->from);
}

static rq_err take(sender *s, const change_feed_answer *answer) {
        if (answer->lacks_changes)
                rq_log_event(LOG_ERR, RQ_MSG_CDC_GAP, "Changes from index %" PRIu64 " on are missing in some databases."
                                                      " The receiver gets a GAP event for each", s->from.index);
        /* The receiver may have seen lost writes, and would discard a notice below their indexes as a duplicate. */
        const uint64_t least = begins_anew(s) ? answer->jump : 0;
        rq_err r = answer->outcome == FEED_GONE || begins_anew(s) ? tell_gap(s, answer->oldest, least) : RQ_OK;
        const bool is_empty = change_queue_bytes(&s->queue) == 0;
        if (r < 0 || answer->outcome == FEED_GONE)
                return r;
        if (answer->lines.size > 0 || !is_empty)
                r = change_queue_add(&s->queue, answer->lines, answer->next);
        else
                *sent_end(s) = answer->next; /* nothing behind it was for us */
        s->from = answer->next;
        return r;
}

static void on_changes(void *arg, const change_feed_answer *answer) {
        sender *s = arg;
        if (answer->outcome == FEED_NO_DATABASE || answer->outcome == FEED_RETRY) {
                if (answer->outcome == FEED_NO_DATABASE)
                        stop_sending(s);
                if (answer->lines.size > 0) {
                        (void) snprintf(s->view.problem, sizeof s->view.problem, "%.*s", (int) answer->lines.size,
                                        (const char *) answer->lines.data);
                        settle(s);
                }
                rq_timer_set(&s->again, AGAIN_US);
                return;
        }
        s->view.applied = answer->applied;
        if (answer->outcome == FEED_LOOKED) {
                step(s);
                return;
        }
        if (!s->view.sends)
                return;
        if (answer->outcome == FEED_OFF) {
                propose(s, ASKS_SWITCH, "");
                rq_timer_set(&s->again, AGAIN_US);
                return;
        }
        settle(s);
        if (answer->outcome == FEED_GONE && answer->oldest <= s->from.index) { /* they are there, but can't be read */
                (void) snprintf(s->view.problem, sizeof s->view.problem,
                                "rq-store can't read the changes of index %" PRIu64 ": its journal says why. Let "
                                "another node lead", s->from.index);
                rq_timer_set(&s->again, AGAIN_US);
                return;
        }
        if ((answer->outcome == FEED_GONE || (answer->lacks_changes && !s->has_taken)) &&
            is_same(s->from, s->noted.place) && hand_over(s)) {
                change_feed_forget(s->feed);
                return;
        }
        s->has_taken = true;
        /* Noted at once: another node may have begun to keep changes later. But not before the receiver knows that it
         * has to read the tables anew: the place of the other cluster says so to the next leader, too. */
        if (s->view.delivered.index == 0 && !s->noted.is_others) {
                s->view.delivered.index = answer->oldest;
                s->is_unmarked = true;
                s->mark_due_us = 0;
                rq_timer_set(&s->tick, 0);
        }
        const rq_err r = take(s, answer);
        if (r < 0) { /* it is asked again from the last place that is known */
                (void) rq_log_error(r, "Cannot take changes from the store");
                change_queue_done(&s->queue);
                change_feed_forget(s->feed);
                s->from = *sent_end(s);
                rq_timer_set(&s->again, AGAIN_US);
                return;
        }
        step(s);
}

/* --- outwards ------------------------------------------------------------------------------------ */

/* The first change after a pause goes at once. After that the next body waits until it is full, or max_batch_delay has
 * passed: so a receiver gets no more requests than its configuration says. */
static void send_next(sender *s) {
        const cdc_config *c = s->o.config;
        const size_t count = change_queue_count(&s->queue);
        const uint64_t now_us = rq_clock_mono_us(), due_us = s->sent_us + c->batch_delay_us;
        sent_body next = { .ms = change_queue_oldest_ms(&s->queue) };
        rq_buf body = {0};
        if (count == 0 || s->sent_count == DELIVERY_BODIES ||
            (s->sent_count > 0 && (s->is_stale || !has_body(s) || change_queue_bytes(&s->queue) > AHEAD_BYTES_MAX)))
                return;
        if (!has_body(s) && now_us < due_us) {
                rq_timer_set(&s->again, due_us - now_us);
                return;
        }
        if (change_queue_take(&s->queue, s->batch_size, c->service_id, s->o.node_id, &body, &next.end) < 0) {
                rq_buf_done(&body);
                change_queue_done(&s->queue); /* the store has them */
                change_feed_forget(s->feed);  /* the answer on its way begins behind them */
                s->from = *sent_end(s);
                rq_timer_set(&s->again, AGAIN_US);
                return;
        }
        next.count = count - change_queue_count(&s->queue);
        s->sent_us = now_us;
        s->is_stale = false;
        s->sent[s->sent_count++] = next;
        delivery_add(s->delivery, body, next.count > 1);
}

/* The store still has what was in it. */
static void send_less(sender *s, const sent_body *body) {
        if (s->batch_size == s->o.config->batch_size)
                rq_log_info("The receiver takes no body with %" PRIu64 " writes (413): sending fewer at once",
                            body->count);
        s->batch_size = body->count / 2;
        s->is_stale = true; /* what was to follow it */
        change_queue_done(&s->queue);
        change_feed_forget(s->feed);
        s->from = s->view.delivered;
}

static void log_delivery(sender *s, const sent_body *body, const delivery_view *now) {
        if (now->problem[0] != '\0' && s->view.problem[0] == '\0')
                rq_log_event(LOG_WARNING, RQ_MSG_CDC_FAILED, "Changes can't be delivered, trying on: %s", now->problem);
        else if (now->problem[0] == '\0' && s->view.problem[0] != '\0')
                rq_log_notice("Changes are delivered again");
        if (now->state == DELIVERY_GIVEN_UP)
                rq_log_event(LOG_ERR, RQ_MSG_CDC_FAILED,
                             "Changes up to index %" PRIu64 " were given up after %" PRIu64 " attempts "
                             "(transmit_max_retries): %s", body->end.index, now->failures, now->problem);
        memcpy(s->view.problem, now->problem, sizeof s->view.problem);
}

/* The end of the first body. */
static void end_body(sender *s, const sent_body *body, delivery_state state) {
        s->sent_count--;
        memmove(s->sent, s->sent + 1, s->sent_count * sizeof *s->sent);
        if (s->sent_count > 0)
                s->sent_us = rq_clock_mono_us(); /* the next one begins */
        s->view.given_up += state == DELIVERY_GIVEN_UP;
        if (s->is_stale || state == DELIVERY_CANCELLED)
                return;
        if (state == DELIVERY_TOO_LARGE) {
                send_less(s, body);
                return;
        }
        s->view.delivered = body->end;
        s->is_unmarked = true;
        s->batch_size += s->batch_size < s->o.config->batch_size;
}

static void on_delivery(void *arg) {
        sender *s = arg;
        while (s->sent_count > 0) {
                const sent_body body = s->sent[0];
                delivery_view now;
                delivery_look(s->delivery, &now);
                if (!s->is_stale && (now.state == DELIVERY_DONE || now.failures > 0))
                        log_delivery(s, &body, &now);
                if (now.state == DELIVERY_BUSY)
                        break;
                end_body(s, &body, now.state);
        }
        step(s);
}

/* --- what to do now --------------------------------------------------------------------------------- */

static void stop_sending(sender *s) {
        s->view.sends = s->knows_database = false;
        rq_timer_cancel(&s->tick);
        change_feed_forget(s->feed);
        change_queue_done(&s->queue);
        if (s->sent_count > 0)
                delivery_cancel(s->delivery);
        s->is_stale = true;
        s->view.problem[0] = '\0';
}

static void pause_sending(sender *s) {
        if (!s->view.sends)
                return;
        stop_sending(s);
        rq_log_notice(node_requests_leads(s->node) ? "No changes are sent while a service of this node restarts"
                                                   : "This node leads no more: another one sends the changes");
        s->o.on_change(s->o.arg);
}

static void step(sender *s) {
        s->view.leads = node_requests_is_ready(s->node) && node_requests_leads(s->node);
        if (!s->view.leads) {
                pause_sending(s);
                return;
        }
        if (s->o.config->database != NULL && !s->knows_database) {
                ask_database(s);
                return;
        }
        if (!s->view.sends) {
                ask_place(s);
                return;
        }
        if (follows_other_database(s) && tell_gap(s, s->took_name_index + 1, 0) < 0) {
                stop_sending(s);
                rq_timer_set(&s->again, AGAIN_US);
                return;
        }
        if (!has_enough(s))
                change_feed_ask(s->feed, s->database, s->from,
                                s->view.settled && !begins_anew(s) ? FEED_WAIT : FEED_NOW);
        send_next(s);
}

static void on_event(void *arg) {
        sender *s = arg;
        if (s->node != NULL && s->feed != NULL)
                step(s);
}

void sender_look(const sender *s, sender_view *ret_view) {
        *ret_view = s->view;
        ret_view->waiting = change_queue_count(&s->queue);
        for (size_t i = 0; i < s->sent_count && !s->is_stale; i++)
                ret_view->waiting += s->sent[i].count;
        ret_view->oldest_ms = s->sent_count > 0 && !s->is_stale ? s->sent[0].ms : change_queue_oldest_ms(&s->queue);
}

/* --- life ----------------------------------------------------------------------------------------------- */

static rq_err open_parts(sender *s) {
        const node_requests_options node = { .loop = s->o.loop, .run_dir_fd = s->o.run_dir_fd, .role = IPC_CDC,
                                             .on_state = on_event, .on_answer = on_node_answer, .arg = s };
        const change_feed_options feed = { .loop = s->o.loop, .run_dir_fd = s->o.run_dir_fd, .config = s->o.config,
                                           .on_answer = on_changes, .on_link = on_event, .arg = s };
        rq_err r = rq_wake_init(&s->wake, s->o.loop, on_delivery, s);
        if (r >= 0)
                r = rq_timer_init(&s->again, s->o.loop, on_event, s);
        if (r >= 0)
                r = rq_timer_init(&s->tick, s->o.loop, on_tick, s);
        if (r >= 0)
                r = delivery_new(s->o.config, &s->wake, &s->delivery);
        if (r >= 0)
                r = change_feed_new(&feed, &s->feed);
        return r < 0 ? r : node_requests_new(&node, &s->node);
}

rq_err sender_new(const sender_options *options, sender **ret_sender) {
        sender *s = calloc(1, sizeof *s);
        if (s == NULL)
                return RQ_ENOMEM;
        s->o = *options;
        s->batch_size = options->config->batch_size;
        const rq_err r = open_parts(s);
        if (r < 0) {
                (void) sender_free(s);
                return r;
        }
        *ret_sender = s;
        return RQ_OK;
}

bool sender_free(sender *s) {
        if (s == NULL)
                return true;
        s->node = node_requests_free(s->node);
        s->feed = change_feed_free(s->feed);
        change_queue_done(&s->queue);
        free(s->heir);
        s->heir = NULL;
        if (s->again.event != NULL)
                rq_timer_done(&s->again);
        if (s->tick.event != NULL)
                rq_timer_done(&s->tick);
        if (!delivery_free(s->delivery))
                return false; /* its thread signals the wake no more, but still has it */
        if (s->wake.event != NULL)
                rq_wake_done(&s->wake);
        free(s);
        return true;
}
