#include "execute/unenforced_keys.h"

#include <string.h>

#include "log/log.h"
#include "sqlite/connection.h"

void unenforced_keys_look(const entry_context *c, const char *sql) {
        if (entry_foreign_keys(c) || c->home.is_view || c->home.is_branch ||
            strcasestr(sql, "REFERENCES") == NULL)
                return;
        const int tables = connection_get_number(c->db, "SELECT count(DISTINCT s.name) FROM main.sqlite_schema s, "
                                                        "pragma_foreign_key_list(s.name) WHERE s.type = 'table'");
        if (tables == 1)
                rq_log_notice("The first table with a foreign key was made, and this cluster doesn't enforce foreign "
                              "keys. To enforce them, run rqctl foreign-keys on");
}
