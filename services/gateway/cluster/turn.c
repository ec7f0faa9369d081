#include "cluster/turn.h"

#include <stdlib.h>

#include "base/clock.h"
#include "consensus.pb-c.h"
#include "record.h"

enum {
        ANSWER_MS = 1000,         /* so long the desk has for a word, while no turn is on */
        ALONE_MS  = 5000,         /* where it hasn't answered, or can't help, it isn't asked again sooner */
        SHARED_PART = 50,         /* of a turn's longest time: so long further transactions begin in it */
        BRIEF_PART = 5,           /* likewise: the longest time of a brief lock */
        BRIEF_PAUSE_FACTOR = 10,
        SILENT_TICKS_MIN = 5,
        IDLE_S = 60,              /* then a named database's lock is freed, and its desk forgets who is silent */
};
static const rq_uuid nobody;

/* When the time of an exchange is over, it goes on, and looks at the clock itself. */
static const exchange_wait for_turn = { .on_deadline = exchange_go_on };

static bool is_taken(const write_turn *t) { return !rq_uuid_is_zero(&t->holder); }
static bool is_asking(const write_turn *t) { return !rq_uuid_is_zero(&t->asked); }

static ipc_link *link_of(const gateway *gw) { return ipc_connector_link(gw->consensus); }

static bool tell_leader(const write_turn *t, turn_word word, const rq_uuid *transaction) {
        return turn_tell_leader(link_of(t->gw), (turn_message) { word, *transaction, t->database });
}

/* NULL: nobody has used this database's lock lately. */
static write_turn *find(const gateway *gw, uint64_t database) {
        return database == DEFAULT_DATABASE ? &gw->turns->of_default : rq_table_get(&gw->turns->named, database);
}

/* The lock after t, or the first one after NULL. NULL at the end. */
static write_turn *next_lock(const gateway *gw, const write_turn *t) {
        rq_list *node = t != NULL ? t->node.next : gw->turns->all.next;
        return node != &gw->turns->all ? RQ_LIST_ENTRY(node, write_turn, node) : NULL;
}

/* The ticks after which a process counts as silent: twice -raft-heartbeat-timeout, and at least a second. */
static uint32_t silent_ticks(const gateway *gw) {
        const uint64_t ticks = 2 * gw->config->heartbeat_timeout_us / (TURN_TICK_MS * 1000);
        return ticks < SILENT_TICKS_MIN ? SILENT_TICKS_MIN : ticks < INT32_MAX ? (uint32_t) ticks : INT32_MAX;
}

static bool store_is_silent(const gateway *gw) {
        return ipc_connector_link(gw->store) == NULL || gw->turns->store_ticks > silent_ticks(gw);
}

static void start_ticking(gateway *gw) {
        if (!gw->turns->ticking)
                rq_timer_set(&gw->turns->tick, TURN_TICK_MS * 1000);
        gw->turns->ticking = true;
}

bool turn_writes_are_under_way(const gateway *gw, uint64_t database) {
        const exchange *ex;
        for (uint32_t cursor = 0; (ex = exchange_next(&gw->exchanges, &cursor)) != NULL;)
                if (ex->state == EX_SENT && ex->op->way == WAY_PROPOSE && !ex->op->has_ended &&
                    ex->params.database == database)
                        return true;
        return false;
}

/* --- who waits ----------------------------------------------------------------------- */

static void hold(write_turn *t, exchange *ex, void (*again)(exchange *ex)) {
        ex->go_on = again;
        exchange_hold(ex, &for_turn, exchange_time_left_us(ex));
        rq_list_append(&t->waiting, &ex->waiting);
}

/* Lets waiting exchanges go on, until the turn is taken again. Those that go on waiting keep their order. */
static void go_on(write_turn *t) {
        rq_list waited;
        rq_list_init(&waited);
        exchange_move_all(&t->waiting, &waited);
        while (!is_taken(t) && !rq_list_empty(&waited))
                exchange_go_on(RQ_LIST_ENTRY(waited.next, exchange, waiting));
        exchange_move_all(&t->waiting, &waited);
        exchange_move_all(&waited, &t->waiting);
}

static void end(write_turn *t) {
        t->holder = t->first = nobody;
        t->granted = t->owes_ready = false;
        rq_timer_cancel(&t->timer);
        go_on(t);
}

static void stop_asking(write_turn *t) {
        t->asked = nobody;
        rq_timer_cancel(&t->patience);
}

static void on_late(void *arg) {
        write_turn *t = arg;
        t->gw->metrics.gateway.turns_timed_out += t->granted;
        end(t);
}

static void go_alone(write_turn *t, uint64_t ms) {
        t->alone_until_us = rq_clock_mono_us() + ms * 1000;
        stop_asking(t);
        go_on(t);
}

/* While others have their turns, the desk has nothing to say. It is asked again, since its gateway may have been
 * started anew. */
static void on_no_answer(void *arg) {
        write_turn *t = arg;
        if (is_taken(t) && tell_leader(t, TURN_ASKED, &t->asked))
                rq_timer_set(&t->patience, ANSWER_MS * 1000);
        else
                go_alone(t, ALONE_MS);
}

static void look(void *arg);
static void on_tick(void *arg);
static void on_brief_late(void *arg);

/* --- the locks ------------------------------------------------------------------------- */

static rq_err lock_init(write_turn *t, gateway *gw, uint64_t database) {
        t->gw = gw;
        t->database = database;
        rq_list_init(&t->waiting);
        rq_list_init(&t->node);
        rq_list_append(&gw->turns->all, &t->node);
        rq_err r = rq_timer_init(&t->timer, gw->loop, on_late, t);
        if (r >= 0)
                r = rq_timer_init(&t->patience, gw->loop, on_no_answer, t);
        if (r >= 0)
                r = rq_timer_init(&t->brief_timer, gw->loop, on_brief_late, t);
        return r < 0 ? r : turn_desk_init(&t->desk, gw, database, &gw->turns->last_number);
}

static void lock_done(write_turn *t) {
        t->holder = t->asked = nobody;
        t->granted = t->owes_ready = false;
        while (!rq_list_empty(&t->waiting)) /* only when the gateway ends */
                rq_list_remove(t->waiting.next);
        rq_list_remove(&t->node);
        rq_timer_done(&t->timer);
        rq_timer_done(&t->patience);
        rq_timer_done(&t->brief_timer);
        turn_desk_done(&t->desk);
        if (t->database == DEFAULT_DATABASE)
                return;
        (void) rq_table_remove(&t->gw->turns->named, t->database);
        free(t);
}

/* NULL: out of memory. */
static write_turn *find_or_add(gateway *gw, uint64_t database) {
        write_turn *t = find(gw, database);
        if (t == NULL && (t = calloc(1, sizeof *t)) != NULL &&
            (lock_init(t, gw, database) < 0 || rq_table_put(&gw->turns->named, database, t) < 0)) {
                lock_done(t);
                return NULL;
        }
        if (t != NULL && database != DEFAULT_DATABASE) {
                t->used_us = rq_clock_mono_us();
                start_ticking(gw);
        }
        return t;
}

rq_err turn_init(gateway *gw) {
        write_turns *all = gw->turns;
        rq_err r = lock_init(&all->of_default, gw, DEFAULT_DATABASE);
        if (r >= 0)
                r = rq_timer_init(&all->tick, gw->loop, on_tick, gw);
        return r < 0 ? r : rq_task_init(&all->look, gw->loop, look, gw);
}

void turn_done(gateway *gw) {
        write_turns *all = gw->turns;
        for (write_turn *t; (t = next_lock(gw, NULL)) != NULL;)
                lock_done(t);
        all->owes_ready = false;
        rq_table_done(&all->named);
        all->named = (rq_table) {0};
        rq_task_done(&all->look);
        rq_timer_done(&all->tick);
}

/* --- transactions of this node --------------------------------------------------------- */

/* Other writes may wait for it already: its time goes on. */
static void take(write_turn *t, const rq_uuid *transaction) {
        gateway *gw = t->gw;
        if (!rq_uuid_equal(&t->holder, transaction))
                rq_timer_set(&t->timer, gw->config->turn_us);
        t->holder = t->first = *transaction;
        t->granted = true;
        t->shared_until_us = rq_clock_mono_us() + gw->config->turn_us / SHARED_PART;
}

static exchange *next_transaction(const write_turn *t) {
        for (rq_list *node = t->waiting.next; node != &t->waiting; node = node->next) {
                exchange *ex = RQ_LIST_ENTRY(node, exchange, waiting);
                if (ex->op->interactive.step == STEP_BEGIN || ex->op->interactive.step == STEP_RUN)
                        return ex;
        }
        return NULL;
}

/* Lets the next transaction of this node go on in the same turn, behind the writes that came before it. False: there is
 * none, or others have waited long enough. */
static bool pass_on(write_turn *t) {
        gateway *gw = t->gw;
        exchange *next = next_transaction(t);
        if (next == NULL || gw->stopping || rq_clock_mono_us() >= t->shared_until_us)
                return false;
        t->holder = next->op->interactive.id;
        t->lets_go = true;
        while (t->waiting.next != &next->waiting)
                exchange_go_on(RQ_LIST_ENTRY(t->waiting.next, exchange, waiting));
        t->lets_go = false;
        exchange_go_on(next);
        return true;
}

static bool ask(write_turn *t, const rq_uuid *transaction) {
        gateway *gw = t->gw;
        if (gw->turns->term == 0 || gw->node.members < 2 || rq_clock_mono_us() < t->alone_until_us ||
            store_is_silent(gw) || !tell_leader(t, TURN_ASKED, transaction))
                return false;
        t->asked = *transaction;
        t->desk_ticks = is_taken(t) ? t->desk_ticks : 0;
        start_ticking(gw);
        rq_timer_set(&t->patience, ANSWER_MS * 1000);
        return true;
}

bool turn_take(exchange *ex, void (*again)(exchange *ex)) {
        gateway *gw = ex->gw;
        const rq_uuid *transaction = &ex->op->interactive.id;
        if (rq_clock_mono_us() >= ex->deadline_us || gw->stopping)
                return true; /* whatever sends the exchange will see that it is too late */
        write_turn *t = find_or_add(gw, ex->params.database);
        if (t == NULL || (t->granted && rq_uuid_equal(&t->holder, transaction)))
                return true;
        if (is_asking(t) || t->granted || ask(t, transaction) || is_taken(t)) {
                hold(t, ex, again);
                return false;
        }
        take(t, transaction);
        return true;
}

bool turn_is_taken(const gateway *gw, uint64_t database) {
        const write_turn *t = find(gw, database);
        return t != NULL && is_taken(t);
}

bool turn_wait(exchange *ex, void (*again)(exchange *ex)) {
        write_turn *t = ex->op->of_catalog ? NULL : find(ex->gw, ex->params.database);
        if (t == NULL || !is_taken(t) || t->lets_go || rq_uuid_equal(&t->holder, &ex->op->interactive.id) ||
            rq_clock_mono_us() >= ex->deadline_us || ex->gw->stopping || ex->op->changes_no_rows)
                return false;
        hold(t, ex, again);
        return true;
}

static void give_back(write_turn *t, const rq_uuid *transaction) {
        gateway *gw = t->gw;
        const bool asked = is_asking(t) && rq_uuid_equal(&t->asked, transaction),
                   has_it = is_taken(t) && rq_uuid_equal(&t->holder, transaction);
        if ((!asked && !has_it) || (has_it && t->granted && pass_on(t)))
                return;
        if (gw->node.members > 1)
                (void) tell_leader(t, TURN_BACK, has_it ? &t->first : transaction);
        if (asked)
                stop_asking(t);
        if (has_it)
                end(t);
        else
                go_on(t);
}

void turn_give_back(gateway *gw, uint64_t database, const rq_uuid *transaction) {
        write_turn *t = find(gw, database);
        if (t != NULL)
                give_back(t, transaction);
}

static bool holds(const write_turn *t, const rq_uuid *transaction) {
        return t != NULL && t->granted && rq_uuid_equal(&t->holder, transaction);
}

bool turn_is_held_by(const exchange *ex) { return holds(find(ex->gw, ex->params.database), &ex->op->interactive.id); }

void turn_give_back_committed(gateway *gw, uint64_t database, const rq_uuid *transaction) {
        write_turn *t = find(gw, database);
        if (t == NULL)
                return;
        t->follows_commit = holds(t, transaction);
        give_back(t, transaction);
        t->follows_commit = false;
}

bool turn_is_caught_up(const exchange *ex) {
        const write_turn *t = find(ex->gw, ex->params.database);
        return holds(t, &ex->op->interactive.id) && t->follows_commit &&
               !turn_writes_are_under_way(ex->gw, t->database);
}

static uint64_t brief_us(const gateway *gw) { return gw->config->turn_us / BRIEF_PART; }

static void on_brief_late(void *arg) {
        write_turn *t = arg;
        const rq_uuid holder = t->brief_holder;
        if (!holds(t, &holder))
                return;
        t->gw->metrics.gateway.turns_timed_out++;
        t->brief_after_us = rq_clock_mono_us() + BRIEF_PAUSE_FACTOR * brief_us(t->gw);
        give_back(t, &holder);
}

uint64_t turn_make_brief(const exchange *ex) {
        write_turn *t = find(ex->gw, ex->params.database);
        if (holds(t, &ex->op->interactive.id)) {
                t->brief_holder = t->holder;
                rq_timer_set(&t->brief_timer, brief_us(ex->gw));
        }
        return brief_us(ex->gw);
}

bool turn_allows_brief(const exchange *ex) {
        const write_turn *t = find(ex->gw, ex->params.database);
        return t == NULL || rq_clock_mono_us() >= t->brief_after_us;
}

/* Without its store this node can finish neither a transaction nor a write, so the others must not wait for it. */
static void withdraw(gateway *gw) {
        for (write_turn *t = NULL; (t = next_lock(gw, t)) != NULL;) {
                const rq_uuid holder = t->holder, asked = t->asked;
                t->shared_until_us = 0;
                if (t->granted)
                        give_back(t, &holder);
                if (is_asking(t))
                        give_back(t, &asked);
        }
        turn_look_soon(gw);
}

void turn_store_gone(gateway *gw) {
        gw->turns->store_ticks = 0;
        withdraw(gw);
}

void turn_store_replied(gateway *gw) { gw->turns->store_ticks = 0; }

void turn_stop(gateway *gw) {
        for (write_turn *t = NULL; (t = next_lock(gw, t)) != NULL;) {
                stop_asking(t);
                turn_desk_clear(&t->desk);
                end(t);
        }
}

/* --- the desk's words ---------------------------------------------------------------------- */

static void report_ready(write_turn *t) {
        if (t->owes_ready && (!turn_writes_are_under_way(t->gw, t->database) || store_is_silent(t->gw))) {
                t->owes_ready = false;
                (void) tell_leader(t, TURN_READY, &t->first);
        }
        t->gw->turns->owes_ready |= t->owes_ready;
}

static void look(void *arg) {
        gateway *gw = arg;
        gw->turns->owes_ready = false;
        for (write_turn *t = NULL; (t = next_lock(gw, t)) != NULL;)
                report_ready(t);
}

void turn_look_soon(gateway *gw) {
        if (gw->turns->owes_ready)
                rq_task_post(&gw->turns->look);
}

static void begins(write_turn *t, const rq_uuid *transaction) {
        gateway *gw = t->gw;
        if (is_taken(t) && !t->granted) /* the word that it has ended was lost: nobody waits for two turns */
                end(t);
        if (t->granted || gw->stopping) { /* one of ours has its turn without the desk, and may clash */
                (void) tell_leader(t, TURN_READY, transaction);
                return;
        }
        t->holder = t->first = *transaction;
        t->owes_ready = true;
        rq_timer_set(&t->timer, gw->config->turn_us);
        report_ready(t);
}

static void granted(write_turn *t, const rq_uuid *transaction) {
        if (!is_asking(t) || !rq_uuid_equal(&t->asked, transaction)) { /* it was given up, and that was said */
                (void) tell_leader(t, TURN_BACK, transaction);
                return;
        }
        stop_asking(t);
        take(t, transaction);
        t->owes_ready = false;
        for (rq_list *node = t->waiting.next; node != &t->waiting; node = node->next) {
                exchange *ex = RQ_LIST_ENTRY(node, exchange, waiting);
                if (!rq_uuid_equal(&ex->op->interactive.id, transaction))
                        continue;
                exchange_go_on(ex);
                return;
        }
        give_back(t, transaction);
}

static void take_word(write_turn *t, uint64_t member, const turn_message *message) {
        gateway *gw = t->gw;
        start_ticking(gw);
        if (message->word >= TURN_BEGINS && message->word <= TURN_PROBE) {
                t->desk_member = member;
                t->desk_ticks = 0;
        }
        switch (message->word) {
        case TURN_PROBE:
                t->alone_until_us = 0;
                (void) turn_tell_member(link_of(gw), member,
                                        (turn_message) { TURN_ALIVE, message->transaction, t->database });
                return;
        case TURN_BEGINS:
                begins(t, &message->transaction);
                return;
        case TURN_ENDS:
                if (is_taken(t) && rq_uuid_equal(&t->first, &message->transaction))
                        end(t);
                return;
        case TURN_GRANTED:
                granted(t, &message->transaction);
                return;
        case TURN_ALONE:
                if (is_asking(t) && rq_uuid_equal(&t->asked, &message->transaction))
                        go_alone(t, ALONE_MS);
                return;
        case TURN_ALIVE:
        case TURN_ASKED:
        case TURN_READY:
        case TURN_BACK:
                if (gw->node.role == ROLE_LEADER && !gw->stopping)
                        turn_desk_take(&t->desk, member, message);
                return;
        }
}

static bool waits_for_desk(const write_turn *t) { return is_asking(t) || (is_taken(t) && !t->granted); }

/* The desk will neither grant the lock nor release it. It is not asked again for ms. */
static void stop_waiting_for_desk(write_turn *t, uint64_t ms) {
        if (is_asking(t))
                (void) tell_leader(t, TURN_BACK, &t->asked);
        go_alone(t, ms);
        if (is_taken(t) && !t->granted)
                end(t);
}

/* A gateway is gone. It may have had the desk. */
static void gone(write_turn *t, uint64_t member) {
        gateway *gw = t->gw;
        turn_desk_gone(&t->desk, member);
        if (waits_for_desk(t) && (t->desk_member == member || (t->desk_member == 0 && gw->node.role != ROLE_LEADER)))
                stop_waiting_for_desk(t, is_asking(t) ? TURN_TICK_MS : 0);
}

static void probe_store(gateway *gw, bool is_needed) {
        write_turns *all = gw->turns;
        ipc_link *store = ipc_connector_link(gw->store);
        if (gw->node.members < 2 || store_is_silent(gw))
                return;
        if (all->store_ticks > 0)
                all->store_ticks++;
        else if (is_needed)
                all->store_ticks = ipc_link_send(store, IPC_STATUS_GET, TURN_STORE_PROBE_ID, (rq_bytes) {0},
                                                 (rq_bytes) {0}) >= 0;
        if (store_is_silent(gw))
                withdraw(gw);
}

static bool is_busy(const write_turn *t) {
        return is_taken(t) || is_asking(t) || t->desk.count > 0 || !rq_list_empty(&t->waiting);
}

/* Frees the idle locks of named databases. True: a lock is left that needs ticks. */
static bool sweep(gateway *gw) {
        const uint64_t now_us = rq_clock_mono_us();
        bool needs_ticks = false;
        for (write_turn *t = next_lock(gw, NULL), *next; t != NULL; t = next) {
                next = next_lock(gw, t);
                if (is_busy(t))
                        t->used_us = now_us;
                if (t->database == DEFAULT_DATABASE)
                        needs_ticks |= is_busy(t);
                else if (now_us - t->used_us < IDLE_S * UINT64_C(1000000))
                        needs_ticks = true;
                else
                        lock_done(t);
        }
        return needs_ticks;
}

static void on_tick(void *arg) {
        gateway *gw = arg;
        bool needs_store = false;
        gw->turns->ticking = false;
        if (gw->stopping)
                return;
        for (write_turn *t = NULL; (t = next_lock(gw, t)) != NULL;) {
                if (gw->node.feature_level >= SQL_RULES_0_4) { /* older gateways neither send probes nor reply */
                        turn_desk_tick(&t->desk, silent_ticks(gw));
                        if (waits_for_desk(t) && ++t->desk_ticks > silent_ticks(gw))
                                stop_waiting_for_desk(t, ALONE_MS);
                }
                needs_store |= t->granted || t->owes_ready || is_asking(t);
        }
        probe_store(gw, needs_store);
        if (sweep(gw))
                start_ticking(gw);
}

/* A notice from consensus names no database, so every lock gets it. */
static void take_notice(write_turn *t, const Rq__Turn *said, uint64_t request_id) {
        if (said->member != 0)
                gone(t, said->member);
        else if (request_id != 0)
                turn_desk_told(&t->desk, request_id, said->told, said->older);
        else if (is_asking(t) && !is_taken(t))
                go_alone(t, ALONE_MS); /* the leader can't be told */
}

rq_err turn_on_word(void *arg, ipc_link *link, const ipc_frame *frame) {
        gateway *gw = arg;
        write_turn *t = NULL;
        turn_message message;
        (void) link;
        Rq__Turn *body = rq__turn__unpack(NULL, frame->body.size, frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        const Rq__Turn said = *body; /* it has numbers only */
        rq__turn__free_unpacked(body, NULL);
        if (said.member == 0 || frame->payload.size == 0) {
                while ((t = next_lock(gw, t)) != NULL)
                        take_notice(t, &said, frame->request_id);
        } else if (turn_message_read(frame->payload, &message) >= 0 &&
                   (t = find_or_add(gw, message.database)) != NULL) {
                take_word(t, said.member, &message);
        }
        return RQ_OK;
}

void turn_node_changed(gateway *gw) {
        const uint64_t term = gw->node.known && gw->node.leader_id[0] != '\0' ? gw->node.term : 0;
        if (term == gw->turns->term || gw->stopping)
                return;
        gw->turns->term = term;
        for (write_turn *t = NULL; (t = next_lock(gw, t)) != NULL;) {
                t->desk_member = t->alone_until_us = 0;
                turn_desk_clear(&t->desk);
                stop_asking(t);
                if (is_taken(t) && !t->granted)
                        end(t); /* whoever has it goes on, and may clash */
                else
                        go_on(t);
        }
}
