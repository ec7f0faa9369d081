/* The files below a directory of migrations, and the convention that they follow. */
#ifndef RQ_RQCTL_MIGRATE_LISTING_H
#define RQ_RQCTL_MIGRATE_LISTING_H

#include "client/session/session.h"
#include "migrate/convention.h"

typedef struct listing {
        const char *directory;
        char **paths; /* relative, and sorted as text. That of a directory ends in a slash */
        size_t count;
} listing;

/* Leaves out hidden files, and those that revert a migration. False after an error message. */
bool listing_read(session *s, const char *directory, listing *l);
void listing_done(listing *l);

/* Reads one of its files, like text_file_read(). */
const char *listing_read_file(const listing *l, const char *path, rq_buf *text);

bool listing_has(const listing *l, const char *directory, const char *file);

/* What a convention's patterns and order apply to: the path, or its last component. */
const char *listing_name(const convention *c, const char *path);

/* Whether the convention takes this path for a SQL migration. */
bool listing_is_migration(const listing *l, const convention *c, const char *path);

/* Whether the plain convention runs it, as version 0.6 did in every directory. */
bool listing_is_plain(const listing *l, const char *path);

/* Returns the convention with this name or, for NULL, the one that has clear evidence, and says which.
 * NULL after an error message. */
const convention *listing_convention(session *s, const listing *l, const char *name);

#endif
