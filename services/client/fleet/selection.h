/* The databases that --databases selects. */
#ifndef RQ_CLIENT_FLEET_SELECTION_H
#define RQ_CLIENT_FLEET_SELECTION_H

#include "session/session.h"

typedef struct selection {
        database_choice *databases; /* sorted by name, with numbers in numeric order */
        size_t count;
} selection;

/* Selects among the live databases that the user can see. patterns: shell patterns, separated by commas, each of which
 * must match. NULL selects the session's database. patience_us: as in retry.h. False after an error message. */
bool selection_read(session *s, const char *patterns, uint64_t patience_us, selection *ret_selection);
void selection_done(selection *chosen);

/* Returns the database's position, or SIZE_MAX. */
size_t selection_find(const selection *chosen, const database_choice *database);

/* Returns why the option cannot be used with the session's other options, or NULL. */
const char *selection_conflict(const session *s, const char *patterns);

#endif
