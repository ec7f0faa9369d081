/* Where the database stands in the log, and what it was made with. *state*, intents and the runtime
 * record say it, and it travels with a snapshot. */
#ifndef RQ_STORE_STATE_H
#define RQ_STORE_STATE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/rng.h"

/* Until the first switch, the database's store_settings decide, and the other members are false. */
typedef struct foreign_keys_state {
        bool switched;  /* an entry has set the enforcement of foreign keys */
        bool enforced;  /* by the last such entry */
        bool initially; /* in the entries before the first one */
        bool is_default; /* only the bootstrap has set it, without -fk */
} foreign_keys_state;

/* created_with: store_settings.foreign_keys. */
static inline bool foreign_keys_enforced(foreign_keys_state keys, bool created_with) {
        return keys.switched ? keys.enforced : created_with;
}

static inline bool foreign_keys_initially(foreign_keys_state keys, bool created_with) {
        return keys.switched ? keys.initially : created_with;
}

static inline void foreign_keys_switch(foreign_keys_state *keys, bool created_with, bool on) {
        *keys = (foreign_keys_state) { .switched = true, .enforced = on,
                                       .initially = foreign_keys_initially(*keys, created_with) };
}

typedef struct store_state {
        uint64_t index;         /* last applied entry; 0: none */
        uint64_t term;          /* that entry's term */
        uint64_t clock_us;      /* that entry's clock */
        bool follows_reset;     /* the clock was set back in that term, by that entry or an earlier one */
        uint64_t outcome_hash;  /* running hash over every entry's outcome */
        uint32_t feature_level; /* the highest of all applied entries: later ones are run by its rules, too */
        rq_uuid database_id;    /* zero in a fresh store, which takes it from the first record */
        uint64_t changes_from;  /* changes of rows are kept from behind this entry on; 0: none are */
        bool history;           /* all nodes keep past states, and the changes of rows that an undo needs */
        foreign_keys_state foreign_keys;
        uint64_t idle_entries;  /* the last so many indexes can't have changed the content; version 0.1 says 0 */
} store_state;

/* Whether the writer records changes of rows. */
static inline bool store_state_records_changes(const store_state *state) {
        return state->changes_from != 0 || state->history;
}

/* The entry that changed the content last; 0: none did. A backup of a later index holds the same. */
static inline uint64_t store_state_changed_index(const store_state *state) {
        return state->index - state->idle_entries;
}

/* Outcomes depend on these settings. They are chosen when the folder is created, and never change.
 * All nodes must have the same, until an entry overrides them. */
typedef struct store_settings {
        bool foreign_keys; /* -fk */
} store_settings;

#endif
