/* A change of an access catalog that is in progress. Only for the access_*.c files.
 *
 * A draft edits the catalog's lists in place, and records each step. A commit computes the new size and hash from the
 * steps, and a refusal undoes them, so neither visits the other items. A catalog that is shared is copied first.
 *
 * Items are counted references, and never change once they are measured. Until then they belong to the draft. All that
 * they point to comes from access_allocator. After a failed allocation the draft is `failed`, and only good for
 * draft_done(). */
#ifndef RQ_PROTO_ACCESS_DRAFT_H
#define RQ_PROTO_ACCESS_DRAFT_H

#include <stdatomic.h>

#include "access_catalog.h"
#include "access_items.h"

typedef enum access_list { LIST_ROLES, LIST_USERS, LIST_TOKENS, LIST_KEYS, LIST_RECEIPTS, LIST_COUNT } access_list;

typedef struct item_list {
        access_item **items;
        size_t count, capacity;
} item_list;

/* Of the encodings of a catalog's items. Only receipts_hash covers the receipts. */
typedef struct item_sums { uint64_t bytes, hash, receipts_hash; } item_sums;

struct access_catalog {
        Rq__AccessCatalog content; /* points into the lists */
        item_list lists[LIST_COUNT];
        item_sums sums;
        uint64_t altered_index;
        rq_buf recent;             /* access_delta.c: the items that have changed after the entry recent_from */
        uint64_t recent_from;
        atomic_uint references;
};

/* Inserts, removes or replaces one item. The step holds the reference to the removed one. */
typedef struct draft_step {
        access_list list;
        size_t position;
        access_item *removed, *inserted;
} draft_step;

typedef struct access_draft {
        access_catalog *catalog;         /* has lent its lists; NULL after the commit */
        rq_buf steps;
        const record_header *header;
        const steady_clock *clock;       /* only while expired tokens are removed */
        item_list lists[LIST_COUNT];
        bool enabled, failed;
        bool was_populated;              /* some earlier catalog had a role or user */
        access_outcome outcome;
} access_draft;

#define draft_refuse(d, code, ...) \
        ((d)->outcome.error = (code), (void) snprintf((d)->outcome.text, ACCESS_ERROR_BYTES, __VA_ARGS__))

static inline bool draft_is_sound(const access_draft *d) { return !d->failed && d->outcome.error == ERROR_NONE; }

/* before: may be NULL. It must not be read until the draft ends, unless it is shared. */
void draft_begin(access_draft *d, access_catalog *before, const record_header *header);
/* Undoes the draft, unless it was committed. */
void draft_done(access_draft *d);
const draft_step *draft_steps(const access_draft *d, size_t *ret_count);
/* What the draft holds now, until its next change. */
Rq__AccessCatalog draft_content(const access_draft *d);
/* Items must not be changed afterwards. */
item_sums draft_measure(access_draft *d);
/* Replaces *a by the draft, unless that was refused. Errors: RQ_ENOMEM. */
rq_err draft_commit(access_draft *d, access_catalog **a);

bool draft_find(const access_draft *d, access_list list, const char *name, size_t *ret_position);
/* Whether the draft has made or changed this item. */
bool draft_owns(const access_item *item);
/* These two return the item, which the draft owns. NULL: the draft has failed. */
access_item *draft_insert(access_draft *d, access_list list, size_t position, const ProtobufCMessage *copied);
access_item *draft_edit(access_draft *d, access_list list, size_t position);
void draft_remove(access_draft *d, access_list list, size_t position);
/* Removes the items for which goes() is true; without goes(), all. */
void draft_sweep(access_draft *d, access_list list, bool (*goes)(const access_draft *d, const access_item *item));

/* Parts of items that the draft owns. The lists stay sorted, and have no duplicates. */
void draft_set_text(access_draft *d, char **field, const char *text);
void draft_add_texts(access_draft *d, char ***list, size_t *count, char *const *texts, size_t text_count);
void draft_clear_texts(char ***list, size_t *count);
void draft_insert_grant(access_draft *d, Rq__AccessRole *role, size_t position, const Rq__AccessGrant *copied);
/* Removes the grants without privileges. */
void draft_sweep_grants(Rq__AccessRole *role);

/* When a token is removed; 0: never. It is a full hour, so that expiry changes the catalog once an hour at most. */
uint64_t access_token_due_us(const Rq__AccessToken *token, const steady_clock *clock);
int access_grant_compare(const Rq__AccessGrant *a, const Rq__AccessGrant *b);

/* access_delta.c. Notes the names of the changed items in the draft's catalog. */
void draft_note_recent(const access_draft *d);

/* The id of a user or key that the operation at this position of the change creates. */
uint64_t draft_new_id(const access_draft *d, size_t position);
/* Runs one operation. new_id: for the user or key that it may create; not 0. */
void draft_perform(access_draft *d, const struct database_catalog *databases, const Rq__AccessOperation *asked,
                   uint64_t new_id);
/* Runs the operation RESTORE, which draft_perform() does not know. */
void draft_restore(access_draft *d, const struct database_catalog *databases, const Rq__AccessOperation *asked);

#endif
