/* What a request has set by PRAGMA for its own statements. It is the same on every node, since the
 * pragma is part of the entry. For the next request all is as it was before. */
#ifndef RQ_STORE_REQUEST_SETTINGS_H
#define RQ_STORE_REQUEST_SETTINGS_H

#include <sqlite3.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "core/pragmas.h"

typedef struct request_settings {
        sqlite3 *db;
        bool foreign_keys; /* as the database enforces them */
        uint32_t said;     /* the settings that the request has made, as 1 << setting; */
        uint32_t unusual;  /* and those of them that differ from before the request */
} request_settings;

/* Between requests: sets the database's enforcement of foreign keys, on the connection too. */
void request_settings_set_database(request_settings *s, bool foreign_keys);

/* Whether statements are prepared as without any setting. Many clients begin each session by setting foreign_keys to
 * the value that it has. */
static inline bool request_settings_are_plain(const request_settings *s) {
        return ((s->said & ~(1u << SETTING_FOREIGN_KEYS)) | s->unusual) == 0;
}

bool request_settings_changes(const request_settings *s, request_setting setting, bool on);
/* Whether the request or its session has switched constraints off. */
bool request_settings_relax_constraints(const request_settings *s);

/* The caller forgets its prepared statements afterwards. Errors: RQ_ENOMEM. */
rq_err request_settings_set(request_settings *s, request_setting setting, bool on);

/* A transaction has ended: foreign keys aren't deferred any more. */
rq_err request_settings_end_transaction(request_settings *s);

/* To be called after the request. After an error the connection isn't as it was. */
rq_err request_settings_end(request_settings *s);

static inline bool request_settings_enforces_keys(const request_settings *s) {
        return s->foreign_keys || (s->said & 1u << SETTING_FOREIGN_KEYS) != 0;
}

#endif
