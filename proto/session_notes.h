/* What a session remembers from one statement to the next, as a text that its client holds: the numbers that SQLite
 * keeps for a connection, and what was set by PRAGMA. The store makes it, and runs each statement by it, on every node
 * alike. Gateways pass it on, and see to it that a read finds what the session has seen before. */
#ifndef RQ_PROTO_SESSION_NOTES_H
#define RQ_PROTO_SESSION_NOTES_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"

typedef struct session_notes {
        uint64_t epoch, index;   /* what it has seen (hazard 33) */
        int64_t last_insert_id, changes, total_changes;
        uint32_t said, on;       /* settings, as bits of 1 << request_setting */
        uint32_t guard;          /* of its unused PRAGMA foreign_keys=OFF; 0: there is none
                                  * (docs/internals/sessions.md#cascade-guard) */
        uint32_t unknown;        /* a write or its answer was lost, and with it these numbers: SESSION_LOST_... */
        uint64_t temporary;      /* by this number a store keeps its temporary tables; 0: it has none */
        uint64_t database;       /* the number of its database (database_mark.h) */
} session_notes;

enum {
        SESSION_NOTES_BYTES  = 128, /* with the NUL */
        SESSION_LOST_ID      = 1,   /* until the next row is inserted */
        SESSION_LOST_CHANGES = 2,   /* until the next write */
        SESSION_LOST_TOTAL   = 4,
        SESSION_LOST_ALL     = 7,
        SESSION_GUARD_MAX    = 1023,
        SESSION_DEFERS_KEYS  = 4,   /* among the settings: PRAGMA defer_foreign_keys. From SQL_RULES_0_7 on */
};
#define SESSION_NUMBERS_LOST "not known, since the last write or its answer was lost"
#define SESSION_NOTES_UNREADABLE "the notes of this session can't be read: begin a new one"

/* Whether an entry of the log belongs to a session: then SqlEntry.session is its first field. So consensus needn't
 * decode it to see which members can read it. */
static inline bool session_is_of(rq_bytes entry) {
        /* Field 23, its size, and its field 1: both are bytes to Protobuf. */
        return entry.size >= 4 && entry.data[0] == 0xba && entry.data[1] == 0x01 && entry.data[3] == 0x0a;
}

/* False: foreign keys were not deferred. */
static inline bool session_notes_end_deferral(session_notes *notes) {
        const bool was_deferred = (notes->said & SESSION_DEFERS_KEYS) != 0;
        notes->said &= ~(uint32_t) SESSION_DEFERS_KEYS;
        notes->on &= ~(uint32_t) SESSION_DEFERS_KEYS;
        return was_deferred;
}

/* False: it isn't such a text. */
bool session_notes_read(rq_bytes text, session_notes *ret_notes);
void session_notes_write(const session_notes *notes, char text[static SESSION_NOTES_BYTES]);
/* Whether such notes name temporary tables. */
bool session_has_temporary(rq_bytes text);

#endif
