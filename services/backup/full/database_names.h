/* The databases of a backup, as a text of bounded size for messages: "default, shop, and 950 more". */
#ifndef RQ_BACKUP_DATABASE_NAMES_H
#define RQ_BACKUP_DATABASE_NAMES_H

#include "catalog.h"

enum { DATABASE_NAMES_BYTES = 1024 };

/* {0} is the default database alone. */
typedef struct database_names {
        char text[DATABASE_NAMES_BYTES];
        size_t size, omitted; /* size: of the text without the count of omitted names */
} database_names;

void database_names_add(database_names *names, const char *name);
database_names database_names_of(const database_catalog *catalog); /* the live ones */

static inline const char *database_names_text(const database_names *names) {
        return names->size > 0 ? names->text : DEFAULT_DATABASE_NAME;
}

#endif
