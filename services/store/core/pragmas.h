/* What each of SQLite's pragmas comes to; docs/sql.md has the table for users. All requests share a
 * connection, and a write runs on every node. So SQLite itself carries out only pragmas that read,
 * or whose value it stores in the file. */
#ifndef RQ_STORE_PRAGMAS_H
#define RQ_STORE_PRAGMAS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"

/* What a request may set for its own statements, as if it had a connection of its own. */
typedef enum request_setting {
        SETTING_NONE,
        SETTING_FOREIGN_KEYS, SETTING_DEFER_FOREIGN_KEYS, SETTING_IGNORE_CHECK_CONSTRAINTS, SETTING_LEGACY_ALTER_TABLE,
        SETTING_RECURSIVE_TRIGGERS,
        SETTING_COUNT,
} request_setting;

/* What a request or its session has chosen with PRAGMA foreign_keys. */
typedef enum keys_choice { KEYS_OF_DATABASE, KEYS_OFF, KEYS_ON } keys_choice;

const char *pragma_of_setting(request_setting setting);

/* Whether this value lets writes break what the schema declares. */
static inline bool pragma_relaxes_constraints(request_setting setting, bool on) {
        return on ? setting == SETTING_IGNORE_CHECK_CONSTRAINTS || setting == SETTING_LEGACY_ALTER_TABLE
                  : setting == SETTING_FOREIGN_KEYS;
}

typedef enum pragma_act {
        PRAGMA_RUN,  /* SQLite carries it out */
        PRAGMA_PASS, /* there is nothing to do */
        PRAGMA_SET,  /* it holds for the rest of the request. In a read, it must change no result */
        PRAGMA_DENY,
} pragma_act;

enum { PRAGMA_TEXT_BYTES = 256 };

typedef struct pragma_verdict {
        pragma_act act;
        request_setting setting;
        bool on;
        bool is_write; /* PRAGMA_DENY: only because this connection reads */
        /* PRAGMA_PASS: SQL that answers what SQLite would; "": no rows. PRAGMA_DENY: why, and what
         * to do instead. */
        char text[PRAGMA_TEXT_BYTES];
} pragma_verdict;

/* value NULL: none is given. reads: the connection serves reads alone. foreign_keys: as the node
 * enforces them. level: the feature level whose rules apply. */
pragma_verdict pragma_judge(const char *name, const char *value, bool reads, bool foreign_keys, uint32_t level);

/* How the commit of a transaction checks that a statement's rows are still the same (execute/answer_digest.h). */
typedef enum commit_check {
        COMMIT_CHECKS_NOTHING, /* they may differ between nodes, or depend only on the connection */
        COMMIT_CHECKS_ROWS,
        COMMIT_CHECKS_ROW_SET, /* their order may differ between nodes */
        COMMIT_CHECKS_SCHEMA,  /* the rows may differ between nodes, so it checks what they are derived from */
        COMMIT_CHECKS_WITHOUT_PAGES, /* they show page numbers, so it checks those of a run that reads NULL instead */
} commit_check;

commit_check pragma_commit_check(const char *name);

/* What a write might do with it in version 0.1, whose entries come to the same for ever. In a write, a table named
 * pragma_... may be read if its pragma has an argument or is stored. */
typedef enum pragma_of_first {
        FIRST_REFUSED,
        FIRST_READS,        /* may be read, but takes no value */
        FIRST_READS_NAMED,  /* its argument names what to read */
        FIRST_STORES,       /* is stored in the file: an ordinary write */
        FIRST_FOREIGN_KEYS, /* is fixed by -fk */
} pragma_of_first;
pragma_of_first pragma_first(const char *name);
bool pragma_is_known(const char *name);
/* Whether it is known to show only the schema or a setting, and nothing that depends on rows. */
bool pragma_shows_no_data(const char *name);

/* Whether one of the text's statements would change how the database file is written. Then the
 * whole request is refused, as clients of rqlite expect. */
bool pragmas_refuse_request(rq_bytes sql, uint32_t level);

/* Whether the text has nothing but pragmas. */
bool pragmas_only(rq_bytes sql);

#endif
