#include "full/database_names.h"

#include <stdio.h>

enum { RESERVED_BYTES = DATABASE_NAME_BYTES_MAX + 40 }; /* for one more name, and the count */

void database_names_add(database_names *names, const char *name) {
        char *end = names->text + names->size;
        const size_t left = sizeof names->text - names->size;
        if (left < RESERVED_BYTES)
                (void) snprintf(end, left, ", and %zu more", ++names->omitted);
        else
                names->size += (size_t) snprintf(end, left, "%s, %.*s", names->size == 0 ? DEFAULT_DATABASE_NAME : "",
                                                 DATABASE_NAME_BYTES_MAX, name);
}

database_names database_names_of(const database_catalog *catalog) {
        database_names names = {0};
        for (size_t i = 0; i < catalog->count; i++)
                if (catalog->entries[i].state == DATABASE_LIVE)
                        database_names_add(&names, catalog->entries[i].name);
        return names;
}
