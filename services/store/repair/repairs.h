/* Knows which databases are damaged on this node, repairs each from another member's store, and serves the repairs of
 * other members (docs/internals/repair.md#repair). All calls are the loop's. */
#ifndef RQ_STORE_REPAIRS_H
#define RQ_STORE_REPAIRS_H

#include <jansson.h>

#include "consensus.pb-c.h"
#include "disk/damage.h"
#include "registry/router.h"

typedef struct repairs repairs;

typedef struct repairs_options {
        rq_loop *loop;
        router *router;
        /* Sends the payload to another member's store. It may be lost. */
        void (*send)(void *arg, uint64_t peer, rq_bytes payload);
        /* Why this store neither gives nor takes a copy now, as a clause; NULL: it may. */
        const char *(*objection)(void *arg);
        /* Whether one database can be replaced by itself. Otherwise a repair is a snapshot of all. */
        bool (*replaces_one)(void *arg);
        /* What consensus must know has changed. */
        void (*on_change)(void *arg);
        /* The same, after a copy has replaced this database, and before that is opened. */
        void (*on_replaced)(void *arg, uint64_t number);
        void *arg;
} repairs_options;

/* Reads the notes. To be called before any database is opened. Errors: RQ_ENOMEM, RQ_EMFILE. */
rq_err repairs_new(const repairs_options *options, repairs **ret_repairs);
repairs *repairs_free(repairs *r); /* before the router; accepts NULL */

/* Logs the damage, and begins the repair. A diverged database serves nothing from now on. */
void repairs_note_damage(repairs *r, uint64_t number, damage_kind kind, const char *detail);
/* Ends all transfers, and begins none until repairs_note_snapshot() says that all databases were replaced. */
void repairs_cancel(repairs *r);
void repairs_note_snapshot(repairs *r);

/* To be called about each second, before router_tick(). The two times say which quarantined files are to be deleted,
 * as in rq_aside_limit. */
void repairs_tick(repairs *r, uint64_t forgotten_us, uint64_t cutoff_us);

/* From consensus. repairs_set_peers() takes the message; NULL: there is no link. */
void repairs_set_peers(repairs *r, Rq__RelayPeers *take_peers);
void repairs_on_message(repairs *r, uint64_t peer, rq_bytes payload);
void repairs_confirm(repairs *r, const Rq__RepairedCopy *copy);

size_t repairs_damaged_count(const repairs *r);
/* What is wrong with the database, as a clause. NULL: nothing is. Valid for this turn of the loop. */
const char *repairs_damage_of(const repairs *r, uint64_t number);
void repairs_visit_damaged(const repairs *r, void (*visit)(void *arg, uint64_t number), void *arg);
bool repairs_want_snapshot(const repairs *r);
/* Whether this store cannot take a good copy that another has. It can send no snapshot, so it should not lead. */
bool repairs_are_stuck(const repairs *r);
/* Appends a RepairState, without withdraws_marks. Errors: RQ_ENOMEM. */
rq_err repairs_describe(const repairs *r, rq_buf *out);
/* The member `repairs` of /status. NULL: out of memory. */
json_t *repairs_status(const repairs *r);
/* The member `damage` of /status, which describes one database. NULL: out of memory. */
json_t *repairs_status_of(const repairs *r, uint64_t number);
/* Visits the databases that were repaired in the last 6 hours. */
void repairs_visit_recent(const repairs *r, void (*visit)(void *arg, uint64_t number), void *arg);

#endif
