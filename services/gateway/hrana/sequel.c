#include "hrana/sequel.h"

#include <stdio.h>

enum { TRANSACTION_BIT = 1 };

static uint32_t bit_of(unsigned setting, bool on) { return 2U << (2 * setting + (on ? 1 : 0)); }

uint32_t hrana_sequels_of(const hrana_run *run) {
        const session *s = &run->stream->session;
        uint32_t sequels = 0;
        if (run->work.session != s)
                return 0;
        if (run->work.sequel == SEQUEL_TRANSACTION && session_in_transaction(s))
                return TRANSACTION_BIT;
        for (unsigned i = 0; run->work.sequel == SEQUEL_SETTING && i < SQL_SETTINGS; i++) {
                const bool on = (s->settings_on & 1U << i) != 0;
                if ((s->settings & 1U << i) != 0 && session_differs(s, (sql_setting) i, on))
                        sequels |= bit_of(i, on);
        }
        return sequels;
}

static const char *first_setting(uint32_t lost) {
        for (unsigned i = 0; i < SQL_SETTINGS; i++)
                if ((lost & (bit_of(i, false) | bit_of(i, true))) != 0)
                        return sql_setting_text((sql_setting) i, (lost & bit_of(i, false)) == 0);
        return "a PRAGMA";
}

uint32_t hrana_sequels_explain(uint32_t lost, char text[static HRANA_SEQUEL_TEXT_BYTES]) {
        if ((lost & TRANSACTION_BIT) != 0) {
                (void) snprintf(text, HRANA_SEQUEL_TEXT_BYTES,
                                "not done: a text on this connection left a transaction open, and nothing of it was "
                                "kept, since its stream ended with it. Send COMMIT in the same text; without it, send "
                                "this again");
                return TRANSACTION_BIT;
        }
        (void) snprintf(text, HRANA_SEQUEL_TEXT_BYTES,
                        "not done: %s on this connection was for no statement, since its stream ended with it. Send it "
                        "together with the statements that it is for, as a batch; without it, send this again",
                        first_setting(lost));
        return lost;
}
