/* Tells the user about the databases that a command leaves out. */
#ifndef RQ_CLIENT_SESSION_OTHER_DATABASES_H
#define RQ_CLIENT_SESSION_OTHER_DATABASES_H

#include "base/database_settings.h"
#include "core/answer_tree.h"
#include "session/session.h"

/* "a, b and 3 more". {0} is empty. */
typedef struct name_list {
        size_t count, listed_bytes;
        char text[800];
} name_list;

void name_list_add(name_list *list, rq_bytes name);

/* The catalog's switches that are on in an entry of /databases, or in the settings of /status. Accepts NULL. */
name_list switches_in(const json_value *object);
bool switch_is_on_in(const json_value *object, setting_id id);

/* Whether the node says that the user lacks this cluster permission. Asking leaves no denial in the node's audit log.
 * of_file: only a user of the -auth file needs it. */
bool user_lacks_permission(session *s, const char *permission, bool of_file);

typedef enum address_selects { SELECTS_NOTHING, SELECTS_NAMED, SELECTS_UNKNOWN /* no response */ } address_selects;

/* Asks whether the host name or a proxy selects a named database. */
address_selects ask_what_address_selects(session *s);

/* Whether --database, the base URL, the host name or a proxy selects a database. May ask the node. */
bool is_database_selected(session *s);

/* The document of GET /databases, which lives as long as answer and tree. NULL, without a message: not available. */
const json_value *list_databases(session *s, http_answer *answer, answer_tree *tree);

/* Adds the named databases. False: there may be some that could not be listed. */
bool list_named_databases(session *s, name_list *named);

/* The same, but adds none if a database is selected. */
bool list_other_databases(session *s, name_list *others);

/* After a backup or dump for which no database was chosen: warns if the cluster has named databases. */
void warn_of_other_databases(session *s);

#endif
