/* Tells uploads about the node: whether they are its task, which entry has changed the content last, and a copy of the
 * database, which no later leader contradicts (a linearizable read). Keeps links to rq-consensus and rq-store. */
#ifndef RQ_BACKUP_NODE_LINK_H
#define RQ_BACKUP_NODE_LINK_H

#include <stdbool.h>

#include "base/bytes.h"
#include "base/steady_clock.h"
#include "database_record.h"
#include "last_backups.h"
#include "loop/loop.h"
#include "objects/object_store.h"

typedef struct node_link node_link;

typedef struct node_link_events {
        void (*on_state)(void *arg); /* node_link_is_maker() may answer otherwise */
        void (*on_changed)(void *arg, uint64_t changed_index, uint64_t applied_index);
        /* Of the copy that was asked for last. index: of the state that all of it is of. The piece is borrowed. */
        void (*on_piece)(void *arg, uint64_t index, rq_bytes piece, bool last);
        /* on_piece isn't called any more. is_of_database: the store cannot copy one of the databases. */
        void (*on_copy_failed)(void *arg, const char *why, bool is_of_database);
        void *arg;
} node_link_events;

/* interval_us: from one backup to the next; all members hear of it (node/backups.h of rq-consensus). */
rq_err node_link_new(rq_loop *loop, int run_dir_fd, uint64_t interval_us, const node_link_events *events,
                     node_link **ret_link);
node_link *node_link_free(node_link *link);

/* The backups are this node's task: it leads, or the one that leads can't make them. */
bool node_link_is_maker(const node_link *link);
/* All that has changed is backed up. */
void node_link_say_made(const node_link *link);
/* Tells the members, now and after each reconnection. */
void node_link_say_times(node_link *link, last_backups times);
/* What the members know. on_state follows a change. */
last_backups node_link_times(const node_link *link);
/* The cluster's id; "": not known yet. */
const char *node_link_cluster(const node_link *link);
const steady_clock *node_link_clock(const node_link *link);

bool node_link_is_up(const node_link *link); /* rq-consensus and rq-store are there */

/* on_changed follows, unless false: rq-store isn't there, or it breaks off. */
bool node_link_ask_changed(node_link *link);

/* When on_changed was called last: the size of the databases, the default database's setting for foreign keys, and
 * whether the store had a catalog. */
uint64_t node_link_database_bytes(const node_link *link);
object_keys node_link_keys(const node_link *link);
bool node_link_has_catalog(const node_link *link);

/* The size of the named databases in a status of rq-store. It includes free pages, except in version 0.4. */
struct json_t;
uint64_t node_link_named_bytes(const struct json_t *status);

/* Why rq-store applied no entries when on_changed was called last; NULL: it did. Static text. */
const char *node_link_store_fault(const node_link *link);

typedef struct node_copy {
        enum {
                COPY_FILE,
                COPY_ARCHIVE,      /* of all databases and users */
                COPY_BACKUP,       /* the same, or the default database's file if there is nothing else */
                COPY_FOREIGN_KEYS, /* the JSON report */
                COPY_CATALOG,      /* a Catalog message; of no one database */
        } content;
        uint64_t database;
        const char *only;          /* of an archive: this named database, without users; or NULL */
        bool vacuum, skips_failed; /* as in store.proto's Archive */
        uint64_t ahead_bytes;      /* at most so many come before node_link_credit() */
} node_copy;

/* Whether rq-store makes archives. False also until it has sent something on this connection. */
bool node_link_knows_archives(const node_link *link);
/* One at a time. False: a service isn't there. */
bool node_link_copy(node_link *link, const node_copy *what);
void node_link_credit(node_link *link, uint64_t bytes);
void node_link_keep(node_link *link); /* no credit for now, but the copy is still wanted */
void node_link_give_up(node_link *link); /* of that copy nothing more is told */

#endif
