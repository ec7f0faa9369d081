#include "cluster/turn.h"

#include "base/clock.h"
#include "consensus.pb-c.h"
#include "record.h"

enum {
        ANSWER_MS = 1000,         /* so long the desk has for a word, while no turn is on */
        ALONE_MS  = 5000,         /* where it hasn't answered, or can't help, it isn't asked again sooner */
        SHARED_PART = 50,         /* of a turn's longest time: so long further transactions begin in it */
        SILENT_TICKS_MIN = 5,
};
static const rq_uuid nobody;

/* When the time of an exchange is over, it goes on, and looks at the clock itself. */
static const exchange_wait for_turn = { .on_deadline = exchange_go_on };

static bool is_taken(const write_turn *t) { return !rq_uuid_is_zero(&t->holder); }
static bool is_asking(const write_turn *t) { return !rq_uuid_is_zero(&t->asked); }

static ipc_link *link_of(const gateway *gw) { return ipc_connector_link(gw->consensus); }

/* The ticks after which a process counts as silent: twice -raft-heartbeat-timeout, and at least a second. */
static uint32_t silent_ticks(const gateway *gw) {
        const uint64_t ticks = 2 * gw->config->heartbeat_timeout_us / (TURN_TICK_MS * 1000);
        return ticks < SILENT_TICKS_MIN ? SILENT_TICKS_MIN : ticks < INT32_MAX ? (uint32_t) ticks : INT32_MAX;
}

static bool store_is_silent(const gateway *gw) {
        return ipc_connector_link(gw->store) == NULL || gw->turn->store_ticks > silent_ticks(gw);
}

static void start_ticking(write_turn *t) {
        if (!t->ticking)
                rq_timer_set(&t->tick, TURN_TICK_MS * 1000);
        t->ticking = true;
}

bool turn_writes_are_under_way(const gateway *gw) {
        const exchange *ex;
        for (uint32_t cursor = 0; (ex = exchange_next(&gw->exchanges, &cursor)) != NULL;)
                if (ex->state == EX_SENT && ex->op->way == WAY_PROPOSE)
                        return true;
        return false;
}

/* --- who waits ----------------------------------------------------------------------- */

static void hold(exchange *ex, void (*again)(exchange *ex)) {
        ex->go_on = again;
        exchange_hold(ex, &for_turn, exchange_time_left_us(ex));
        rq_list_append(&ex->gw->turn->waiting, &ex->waiting);
}

/* Lets waiting exchanges go on, until the turn is taken again. Those that go on waiting keep their order. */
static void go_on(gateway *gw) {
        write_turn *t = gw->turn;
        rq_list waited;
        rq_list_init(&waited);
        exchange_move_all(&t->waiting, &waited);
        while (!is_taken(t) && !rq_list_empty(&waited))
                exchange_go_on(RQ_LIST_ENTRY(waited.next, exchange, waiting));
        exchange_move_all(&t->waiting, &waited);
        exchange_move_all(&waited, &t->waiting);
}

static void end(gateway *gw) {
        write_turn *t = gw->turn;
        t->holder = t->first = nobody;
        t->granted = t->owes_ready = false;
        rq_timer_cancel(&t->timer);
        go_on(gw);
}

static void stop_asking(write_turn *t) {
        t->asked = nobody;
        rq_timer_cancel(&t->patience);
}

static void on_late(void *arg) {
        gateway *gw = arg;
        gw->metrics.gateway.turns_timed_out += gw->turn->granted;
        end(gw);
}

static void go_alone(gateway *gw, uint64_t ms) {
        gw->turn->alone_until_us = rq_clock_mono_us() + ms * 1000;
        stop_asking(gw->turn);
        go_on(gw);
}

/* While others have their turns, the desk has nothing to say. It is asked again, since its gateway may have been
 * started anew. */
static void on_no_answer(void *arg) {
        gateway *gw = arg;
        write_turn *t = gw->turn;
        if (is_taken(t) && turn_tell_leader(link_of(gw), TURN_ASKED, &t->asked))
                rq_timer_set(&t->patience, ANSWER_MS * 1000);
        else
                go_alone(gw, ALONE_MS);
}

static void look(void *arg);
static void on_tick(void *arg);

rq_err turn_init(gateway *gw) {
        write_turn *t = gw->turn;
        rq_list_init(&t->waiting);
        rq_err r = rq_timer_init(&t->timer, gw->loop, on_late, gw);
        if (r >= 0)
                r = rq_timer_init(&t->patience, gw->loop, on_no_answer, gw);
        if (r >= 0)
                r = rq_timer_init(&t->tick, gw->loop, on_tick, gw);
        if (r >= 0)
                r = rq_task_init(&t->look, gw->loop, look, gw);
        return r < 0 ? r : turn_desk_init(&t->desk, gw);
}

void turn_done(gateway *gw) {
        gw->turn->holder = gw->turn->asked = nobody;
        gw->turn->granted = gw->turn->owes_ready = false;
        rq_task_done(&gw->turn->look);
        rq_timer_done(&gw->turn->timer);
        rq_timer_done(&gw->turn->patience);
        rq_timer_done(&gw->turn->tick);
        turn_desk_done(&gw->turn->desk);
}

/* --- transactions of this node --------------------------------------------------------- */

/* Other writes may wait for it already: its time goes on. */
static void take(gateway *gw, const rq_uuid *transaction) {
        write_turn *t = gw->turn;
        if (!rq_uuid_equal(&t->holder, transaction))
                rq_timer_set(&t->timer, gw->config->turn_us);
        t->holder = t->first = *transaction;
        t->granted = true;
        t->shared_until_us = rq_clock_mono_us() + gw->config->turn_us / SHARED_PART;
}

static exchange *next_transaction(const write_turn *t) {
        for (rq_list *node = t->waiting.next; node != &t->waiting; node = node->next) {
                exchange *ex = RQ_LIST_ENTRY(node, exchange, waiting);
                if (ex->op->interactive.step == STEP_BEGIN)
                        return ex;
        }
        return NULL;
}

/* Lets the next transaction of this node go on in the same turn, behind the writes that came before it. False: there is
 * none, or others have waited long enough. */
static bool pass_on(gateway *gw) {
        write_turn *t = gw->turn;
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

static bool ask(gateway *gw, const rq_uuid *transaction) {
        write_turn *t = gw->turn;
        if (t->term == 0 || gw->node.members < 2 || rq_clock_mono_us() < t->alone_until_us || store_is_silent(gw) ||
            !turn_tell_leader(link_of(gw), TURN_ASKED, transaction))
                return false;
        t->asked = *transaction;
        t->desk_ticks = is_taken(t) ? t->desk_ticks : 0;
        start_ticking(t);
        rq_timer_set(&t->patience, ANSWER_MS * 1000);
        return true;
}

bool turn_take(exchange *ex, void (*again)(exchange *ex)) {
        gateway *gw = ex->gw;
        write_turn *t = gw->turn;
        const rq_uuid *transaction = &ex->op->interactive.id;
        if (rq_clock_mono_us() >= ex->deadline_us || gw->stopping)
                return true; /* whatever sends the exchange will see that it is too late */
        if (t->granted && rq_uuid_equal(&t->holder, transaction))
                return true;
        if (is_asking(t) || t->granted || ask(gw, transaction) || is_taken(t)) {
                hold(ex, again);
                return false;
        }
        take(gw, transaction);
        return true;
}

/* A fence, or the question whether a commit happened. It can't conflict with the lock's holder, and often concerns that
 * very transaction. */
static bool has_only_key(const operation *op) {
        return op->kind == EXCHANGE_CALL && op->statements.size == 0 && rq_uuid_is_zero(&op->interactive.id);
}

bool turn_wait(exchange *ex, void (*again)(exchange *ex)) {
        const write_turn *t = ex->gw->turn;
        if (!is_taken(t) || t->lets_go || rq_uuid_equal(&t->holder, &ex->op->interactive.id) ||
            rq_clock_mono_us() >= ex->deadline_us || ex->gw->stopping || has_only_key(ex->op))
                return false;
        hold(ex, again);
        return true;
}

void turn_give_back(gateway *gw, const rq_uuid *transaction) {
        write_turn *t = gw->turn;
        const bool asked = is_asking(t) && rq_uuid_equal(&t->asked, transaction),
                   has_it = is_taken(t) && rq_uuid_equal(&t->holder, transaction);
        if ((!asked && !has_it) || (has_it && t->granted && pass_on(gw)))
                return;
        if (gw->node.members > 1)
                (void) turn_tell_leader(link_of(gw), TURN_BACK, has_it ? &t->first : transaction);
        if (asked)
                stop_asking(t);
        if (has_it)
                end(gw);
        else
                go_on(gw);
}

/* Without its store this node can finish neither a transaction nor a write, so the others must not wait for it. */
static void withdraw(gateway *gw) {
        write_turn *t = gw->turn;
        const rq_uuid holder = t->holder, asked = t->asked;
        t->shared_until_us = 0;
        if (t->granted)
                turn_give_back(gw, &holder);
        if (is_asking(t))
                turn_give_back(gw, &asked);
        turn_look_soon(gw);
}

void turn_store_gone(gateway *gw) {
        gw->turn->store_ticks = 0;
        withdraw(gw);
}

void turn_store_replied(gateway *gw) { gw->turn->store_ticks = 0; }

void turn_stop(gateway *gw) {
        stop_asking(gw->turn);
        turn_desk_clear(&gw->turn->desk);
        end(gw);
}

/* --- the desk's words ---------------------------------------------------------------------- */

static void look(void *arg) {
        gateway *gw = arg;
        write_turn *t = gw->turn;
        if (!t->owes_ready || (turn_writes_are_under_way(gw) && !store_is_silent(gw)))
                return;
        t->owes_ready = false;
        (void) turn_tell_leader(link_of(gw), TURN_READY, &t->first);
}

void turn_look_soon(gateway *gw) {
        if (gw->turn->owes_ready)
                rq_task_post(&gw->turn->look);
}

static void begins(gateway *gw, const rq_uuid *transaction) {
        write_turn *t = gw->turn;
        if (is_taken(t) && !t->granted) /* the word that it has ended was lost: nobody waits for two turns */
                end(gw);
        if (t->granted || gw->stopping) { /* one of ours has its turn without the desk, and may clash */
                (void) turn_tell_leader(link_of(gw), TURN_READY, transaction);
                return;
        }
        t->holder = t->first = *transaction;
        t->owes_ready = true;
        rq_timer_set(&t->timer, gw->config->turn_us);
        look(gw);
}

static void granted(gateway *gw, const rq_uuid *transaction) {
        write_turn *t = gw->turn;
        if (!is_asking(t) || !rq_uuid_equal(&t->asked, transaction)) { /* it was given up, and that was said */
                (void) turn_tell_leader(link_of(gw), TURN_BACK, transaction);
                return;
        }
        stop_asking(t);
        take(gw, transaction);
        t->owes_ready = false;
        for (rq_list *node = t->waiting.next; node != &t->waiting; node = node->next) {
                exchange *ex = RQ_LIST_ENTRY(node, exchange, waiting);
                if (!rq_uuid_equal(&ex->op->interactive.id, transaction))
                        continue;
                exchange_go_on(ex);
                return;
        }
        turn_give_back(gw, transaction);
}

static void take_word(gateway *gw, uint64_t member, const turn_message *message) {
        write_turn *t = gw->turn;
        start_ticking(t);
        if (message->word >= TURN_BEGINS && message->word <= TURN_PROBE) {
                t->desk_member = member;
                t->desk_ticks = 0;
        }
        switch (message->word) {
        case TURN_PROBE:
                t->alone_until_us = 0;
                (void) turn_tell_member(link_of(gw), member, TURN_ALIVE, &message->transaction);
                return;
        case TURN_BEGINS:
                begins(gw, &message->transaction);
                return;
        case TURN_ENDS:
                if (is_taken(t) && rq_uuid_equal(&t->first, &message->transaction))
                        end(gw);
                return;
        case TURN_GRANTED:
                granted(gw, &message->transaction);
                return;
        case TURN_ALONE:
                if (is_asking(t) && rq_uuid_equal(&t->asked, &message->transaction))
                        go_alone(gw, ALONE_MS);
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
static void stop_waiting_for_desk(gateway *gw, uint64_t ms) {
        write_turn *t = gw->turn;
        if (is_asking(t))
                (void) turn_tell_leader(link_of(gw), TURN_BACK, &t->asked);
        go_alone(gw, ms);
        if (is_taken(t) && !t->granted)
                end(gw);
}

/* A gateway is gone. It may have had the desk. */
static void gone(gateway *gw, uint64_t member) {
        write_turn *t = gw->turn;
        turn_desk_gone(&t->desk, member);
        if (waits_for_desk(t) && (t->desk_member == member || (t->desk_member == 0 && gw->node.role != ROLE_LEADER)))
                stop_waiting_for_desk(gw, is_asking(t) ? TURN_TICK_MS : 0);
}

static void probe_store(gateway *gw) {
        write_turn *t = gw->turn;
        ipc_link *store = ipc_connector_link(gw->store);
        if (gw->node.members < 2 || store_is_silent(gw))
                return;
        if (t->store_ticks > 0)
                t->store_ticks++;
        else if (t->granted || t->owes_ready || is_asking(t))
                t->store_ticks = ipc_link_send(store, IPC_STATUS_GET, TURN_STORE_PROBE_ID, (rq_bytes) {0},
                                               (rq_bytes) {0}) >= 0;
        if (store_is_silent(gw))
                withdraw(gw);
}

static void on_tick(void *arg) {
        gateway *gw = arg;
        write_turn *t = gw->turn;
        t->ticking = false;
        if (gw->stopping)
                return;
        if (gw->node.feature_level >= SQL_RULES_0_4) { /* older gateways neither send probes nor reply to them */
                turn_desk_tick(&t->desk, silent_ticks(gw));
                if (waits_for_desk(t) && ++t->desk_ticks > silent_ticks(gw))
                        stop_waiting_for_desk(gw, ALONE_MS);
        }
        probe_store(gw);
        if (is_taken(t) || is_asking(t) || t->desk.count > 0)
                start_ticking(t);
}

rq_err turn_on_word(void *arg, ipc_link *link, const ipc_frame *frame) {
        gateway *gw = arg;
        turn_message message;
        (void) link;
        Rq__Turn *body = rq__turn__unpack(NULL, frame->body.size, frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        const Rq__Turn said = *body; /* it has numbers only */
        rq__turn__free_unpacked(body, NULL);
        if (said.member == 0 && frame->request_id != 0)
                turn_desk_told(&gw->turn->desk, frame->request_id, said.told, said.older);
        else if (said.member == 0 && is_asking(gw->turn) && !is_taken(gw->turn))
                go_alone(gw, ALONE_MS); /* the leader can't be told */
        else if (said.member != 0 && frame->payload.size == 0)
                gone(gw, said.member);
        else if (said.member != 0 && turn_message_read(frame->payload, &message) >= 0)
                take_word(gw, said.member, &message);
        return RQ_OK;
}

void turn_node_changed(gateway *gw) {
        write_turn *t = gw->turn;
        const uint64_t term = gw->node.known && gw->node.leader_id[0] != '\0' ? gw->node.term : 0;
        if (term == t->term || gw->stopping)
                return;
        t->term = term;
        t->desk_member = t->alone_until_us = 0;
        turn_desk_clear(&t->desk);
        stop_asking(t);
        if (is_taken(t) && !t->granted)
                end(gw); /* whoever has it goes on, and may clash */
        else
                go_on(gw);
}
