#include "cluster/turn_desk.h"

#include "state/gateway.h"

/* Other nodes have this part of a turn's longest time to end the writes that are on their way. */
enum { READY_PART = 10 };
/* The request id of probes. No turn has this number, so consensus' reply is ignored. */
#define PROBE_NUMBER UINT64_MAX

static ipc_link *link_of(const turn_desk *desk) { return ipc_connector_link(desk->gw->consensus); }

static void tell_all(const turn_desk *desk, uint64_t number, turn_word word) {
        const turn_message message = { word, desk->asked[0].transaction, desk->database };
        (void) turn_tell_all(link_of(desk), number, message);
}

static void tell(const turn_desk *desk, turn_asked to, turn_word word) {
        (void) turn_tell_member(link_of(desk), to.member, (turn_message) { word, to.transaction, desk->database });
}

static void begin_next(turn_desk *desk) {
        rq_timer_cancel(&desk->timer);
        if (desk->count == 0)
                return;
        desk->number = ++*desk->last_number;
        desk->granted = desk->told = false;
        desk->told_count = desk->ready_count = 0;
        tell_all(desk, desk->number, TURN_BEGINS);
        rq_timer_set(&desk->timer, desk->gw->config->turn_us / READY_PART);
}

static void take_out(turn_desk *desk, uint32_t place) {
        desk->count--;
        memmove(&desk->asked[place], &desk->asked[place + 1], (desk->count - place) * sizeof desk->asked[0]);
}

static void end(turn_desk *desk) {
        tell_all(desk, desk->number, TURN_ENDS);
        take_out(desk, 0);
        begin_next(desk);
}

static void grant(turn_desk *desk) {
        desk->granted = true;
        tell(desk, desk->asked[0], TURN_GRANTED);
        rq_timer_set(&desk->timer, desk->gw->config->turn_us);
}

static bool is_ready(const turn_desk *desk, uint64_t member) {
        for (uint32_t i = 0; i < desk->ready_count; i++)
                if (desk->ready[i] == member)
                        return true;
        return false;
}

static bool only_silent_are_missing(const turn_desk *desk) {
        for (uint32_t i = 0; i < desk->heard_count; i++)
                if (!is_ready(desk, desk->heard[i].member))
                        return false;
        return desk->knows_silent;
}

static void grant_if_ready(turn_desk *desk) {
        if (desk->count > 0 && !desk->granted && desk->told &&
            (desk->ready_count >= desk->told_count || only_silent_are_missing(desk)))
                grant(desk);
}

static void on_late(void *arg) {
        turn_desk *desk = arg;
        if (desk->count > 0 && desk->granted)
                end(desk); /* each node has counted by itself, and goes on */
        else if (desk->count > 0)
                grant(desk); /* what is still on its way somewhere may make the transaction clash */
}

rq_err turn_desk_init(turn_desk *desk, gateway *gw, uint64_t database, uint64_t *last_number) {
        desk->gw = gw;
        desk->database = database;
        desk->last_number = last_number;
        return rq_timer_init(&desk->timer, gw->loop, on_late, desk);
}

void turn_desk_done(turn_desk *desk) { rq_timer_done(&desk->timer); }

void turn_desk_clear(turn_desk *desk) {
        desk->count = desk->heard_count = 0;
        desk->probe_count = 0;
        desk->knows_silent = false;
        rq_timer_cancel(&desk->timer);
}

static void take_question(turn_desk *desk, uint64_t member, const rq_uuid *transaction) {
        for (uint32_t i = 0; i < desk->count; i++)
                if (desk->asked[i].member == member && rq_uuid_equal(&desk->asked[i].transaction, transaction))
                        return;
        if (desk->count == TURN_DESK_MAX) {
                tell(desk, (turn_asked) { member, *transaction }, TURN_ALONE);
                return;
        }
        desk->asked[desk->count++] = (turn_asked) { member, *transaction };
        if (desk->count == 1)
                begin_next(desk);
}

static void take_back(turn_desk *desk, uint64_t member, const rq_uuid *transaction) {
        for (uint32_t i = 0; i < desk->count; i++) {
                if (desk->asked[i].member != member || !rq_uuid_equal(&desk->asked[i].transaction, transaction))
                        continue;
                if (i == 0)
                        end(desk);
                else
                        take_out(desk, i);
                return;
        }
}

static void count_ready(turn_desk *desk, uint64_t member) {
        if (!is_ready(desk, member) && desk->ready_count < TURN_DESK_MAX)
                desk->ready[desk->ready_count++] = member;
        grant_if_ready(desk);
}

static void note_heard(turn_desk *desk, uint64_t member) {
        uint32_t i = 0;
        while (i < desk->heard_count && desk->heard[i].member != member)
                i++;
        if (i == TURN_DESK_MAX)
                return;
        desk->heard_count += i == desk->heard_count;
        desk->heard[i] = (turn_heard) { member, desk->probe_count };
}

void turn_desk_take(turn_desk *desk, uint64_t member, const turn_message *message) {
        note_heard(desk, member);
        if (message->word == TURN_ASKED)
                take_question(desk, member, &message->transaction);
        else if (message->word == TURN_BACK)
                take_back(desk, member, &message->transaction);
        else if (message->word == TURN_READY && desk->count > 0 &&
                 rq_uuid_equal(&message->transaction, &desk->asked[0].transaction))
                count_ready(desk, member);
}

void turn_desk_told(turn_desk *desk, uint64_t number, uint32_t count, uint32_t older) {
        if (desk->count == 0 || number != desk->number || desk->told)
                return;
        desk->told = true;
        desk->told_count = count;
        if (older == 0) {
                grant_if_ready(desk);
                return;
        }
        tell(desk, desk->asked[0], TURN_ALONE);
        end(desk);
}

void turn_desk_gone(turn_desk *desk, uint64_t member) {
        for (uint32_t i = desk->heard_count; i-- > 0;)
                if (desk->heard[i].member == member)
                        desk->heard[i] = desk->heard[--desk->heard_count];
        for (uint32_t i = desk->count; i-- > 1;)
                if (desk->asked[i].member == member)
                        take_out(desk, i);
        if (desk->count > 0 && desk->asked[0].member == member)
                end(desk);
        else
                count_ready(desk, member); /* it isn't waited for */
}

void turn_desk_tick(turn_desk *desk, uint32_t limit) {
        if (desk->count == 0)
                return;
        tell_all(desk, PROBE_NUMBER, TURN_PROBE);
        desk->probe_count++;
        desk->knows_silent = desk->probe_count > limit;
        for (uint32_t i = desk->heard_count; i-- > 0;)
                if (desk->probe_count - desk->heard[i].probe_count > limit)
                        turn_desk_gone(desk, desk->heard[i].member);
        grant_if_ready(desk);
}
