#include "session/session.h"

#include <endian.h>

#include "base/assert.h"
#include "base/clock.h"
#include "base/hex.h"
#include "request/exchange.h"
#include "session/calls.h"
#include "state/gateway.h"

session_action session_fire(session *s, session_event event) {
        const session_transition t = session_transition_of(s->phase, event);
        rq_assert(t.action != DO_INVALID);
        s->phase = t.next;
        if (!session_in_transaction(s) || t.action == DO_DEFER) {
                rq_buf_done(&s->savepoints);
                rq_buf_done(&s->commit_key);
                s->mode = SQL_BEGINS_DEFERRED;
        }
        if ((event == ON_COMMIT || event == ON_ROLLBACK) && !session_in_transaction(s))
                session_end_deferral(s);
        const bool discards = t.discards && !(event == ON_RESET && s->gw->stopping);
        s->may_live = discards && !call_discard(s->gw, s->database, &s->transaction);
        return t.action;
}

void session_end(session *s) {
        (void) session_fire(s, ON_RESET);
        *s = (session) { .gw = s->gw };
}

void session_copy_settings(session *to, const session *from) {
        session_end(to);
        *to = (session) { .gw = from->gw, .database = from->database, .settings = from->settings,
                          .settings_on = from->settings_on, .keys_were_off = from->keys_were_off };
        memcpy(to->state, from->state, sizeof to->state);
}

rq_err session_copy_as_lost(session *to, const session *from) {
        session_copy_settings(to, from);
        to->phase = from->phase == PHASE_IN_DOUBT ? PHASE_IN_DOUBT : PHASE_ABORTED;
        to->transaction = from->transaction;
        const rq_err r = rq_buf_append_bytes(&to->savepoints, rq_buf_bytes(&from->savepoints));
        return r < 0 ? r : rq_buf_append_bytes(&to->commit_key, rq_buf_bytes(&from->commit_key));
}

/* --- settings and state ----------------------------------------------------------- */

/* The bit of each setting in the session state (services/store/core/pragmas.h). */
static const uint32_t state_bits[SQL_SETTINGS] = {
        [SQL_FOREIGN_KEYS] = 1 << 1, [SQL_IGNORE_CHECKS] = 1 << 3, [SQL_LEGACY_ALTER] = 1 << 4,
        [SQL_RECURSIVE_TRIGGERS] = 1 << 5,
};

static session_notes read_state(const session *s) {
        session_notes state = {0};
        if (s->state[0] != '\0')
                (void) session_notes_read(rq_bytes_text(s->state), &state);
        return state;
}

bool session_differs(const session *s, sql_setting setting, bool on) {
        return setting == SQL_FOREIGN_KEYS ? !s->keys_were_off && !on : on;
}

bool session_has_guard(const session *s) { return read_state(s).guard != 0; }

/* Statements get the settings with the state. A value for foreign_keys is always written down, since the database's
 * own setting may be switched while the session lasts. */
static void write_settings(session *s) {
        session_notes state = read_state(s);
        const uint32_t said = state.said, on = state.on;
        for (unsigned i = 0; i < SQL_SETTINGS; i++) {
                const bool is_on = (s->settings_on & 1u << i) != 0,
                           is_default = !is_on && i != SQL_FOREIGN_KEYS;
                if ((s->settings & 1u << i) == 0 || (is_default && (state.said & state_bits[i]) == 0))
                        continue;
                state.said |= state_bits[i];
                state.on = is_on ? state.on | state_bits[i] : state.on & ~state_bits[i];
        }
        if (state.said != said || state.on != on)
                session_notes_write(&state, s->state);
}

static void remember(session *s, unsigned setting, bool on) {
        const unsigned bit = 1u << setting;
        s->settings = (uint8_t) (s->settings | bit);
        s->settings_on = (uint8_t) (on ? s->settings_on | bit : s->settings_on & ~bit);
}

void session_set(session *s, sql_setting setting, bool on) {
        remember(s, setting, on);
        write_settings(s);
}

void session_restore_settings(session *s, unsigned settings, unsigned on) {
        s->settings = (uint8_t) settings;
        s->settings_on = (uint8_t) on;
        write_settings(s);
}

bool session_restore_state(session *s, rq_bytes text) {
        session_notes state = {0};
        if (text.size > 0 && !session_notes_read(text, &state))
                return false;
        session_notes_write(&state, s->state);
        return true;
}

void session_update_state(session *s, const char *text) {
        session_notes state;
        if (text[0] == '\0' || !session_notes_read(rq_bytes_text(text), &state))
                return;
        session_notes_write(&state, s->state);
        for (unsigned i = 0; i < SQL_SETTINGS; i++)
                if ((state.said & state_bits[i]) != 0)
                        remember(s, i, (state.on & state_bits[i]) != 0);
}

void session_end_deferral(session *s) {
        session_notes state = read_state(s);
        if (session_notes_end_deferral(&state))
                session_notes_write(&state, s->state);
}

void session_mark_state(session *s, uint64_t database) {
        session_notes state = read_state(s);
        state.database = database;
        session_notes_write(&state, s->state);
}

void session_lose_counters(session *s) {
        session_notes state = read_state(s);
        state.unknown = SESSION_LOST_ALL;
        session_notes_write(&state, s->state);
}

/* --- ids -------------------------------------------------------------------------- */

rq_uuid session_id_new(const gateway *gw) {
        rq_uuid id = rq_uuid_random();
        memcpy(id.bytes, gw->node.disk_uuid, SESSION_ID_NODE_BYTES);
        return id;
}

rq_uuid session_transaction_id_new(void) {
        const uint32_t tick = htobe32((uint32_t) (rq_clock_wall_us() >> 14));
        rq_uuid id = rq_uuid_random();
        memcpy(id.bytes, &tick, sizeof tick);
        return id;
}

rq_uuid session_id_for(const exchange *client, rq_uuid id) {
        uint8_t *random = id.bytes + SESSION_ID_NODE_BYTES;
        if (client->identity != NULL)
                rq_put_u64(random, rq_get_u64(random) ^ client->identity->owner);
        return id;
}

bool session_id_parse(rq_bytes text, rq_uuid *ret_id) {
        if (text.size != SESSION_ID_DIGITS)
                return false;
        for (size_t i = 0; i < RQ_UUID_BYTES; i++) {
                const int high = rq_hex_digit(text.data[2 * i]), low = rq_hex_digit(text.data[2 * i + 1]);
                if (high < 0 || low < 0)
                        return false;
                ret_id->bytes[i] = (uint8_t) (high << 4 | low);
        }
        return true;
}

bool session_id_is_foreign(const gateway *gw, const rq_uuid *id) {
        static const uint8_t unknown[SESSION_ID_NODE_BYTES] = {0}; /* made while rq-consensus was down */
        return gw->node.known && memcmp(id->bytes, unknown, sizeof unknown) != 0 &&
               memcmp(id->bytes, gw->node.disk_uuid, sizeof unknown) != 0;
}
