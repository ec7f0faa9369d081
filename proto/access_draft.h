/* An access catalog that is being made from another one. Only for the access_*.c files.
 *
 * Items are counted references. An item with one reference belongs to the draft, and may be changed in place; all
 * that it points to comes from access_allocator. After a failed allocation the draft is `failed`, and only good for
 * draft_done(). */
#ifndef RQ_PROTO_ACCESS_DRAFT_H
#define RQ_PROTO_ACCESS_DRAFT_H

#include "access_catalog.h"
#include "access_items.h"

typedef enum access_list { LIST_ROLES, LIST_USERS, LIST_TOKENS, LIST_KEYS, LIST_RECEIPTS, LIST_COUNT } access_list;

typedef struct item_list {
        access_item **items;
        size_t count, capacity;
} item_list;

typedef struct access_draft {
        const Rq__AccessCatalog *before; /* may be NULL */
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

void draft_begin(access_draft *d, const Rq__AccessCatalog *before, const record_header *header);
void draft_done(access_draft *d);
/* What the draft holds now, until its next change. */
Rq__AccessCatalog draft_content(const access_draft *d);
/* The encoded size of all but the receipts. Items must not be changed afterwards. */
size_t draft_measure(access_draft *d);
/* Replaces *a by the draft, unless that was refused. Errors: RQ_ENOMEM. */
rq_err draft_commit(access_draft *d, access_catalog **a);

bool draft_find(const access_draft *d, access_list list, const char *name, size_t *ret_position);
/* Whether the draft has made or changed this item. */
bool draft_owns(const access_item *item);
/* These two return the item, which the draft owns. NULL: the draft has failed. */
access_item *draft_insert(access_draft *d, access_list list, size_t position, const ProtobufCMessage *copied);
access_item *draft_edit(access_draft *d, access_list list, size_t position);
void draft_remove(access_draft *d, access_list list, size_t position);
/* Removes the items for which goes() is true. */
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

/* Runs one operation. position: its place in the change. */
void draft_perform(access_draft *d, const struct database_catalog *databases, const Rq__AccessOperation *asked,
                   size_t position);
/* Runs the operation RESTORE, which draft_perform() does not know. */
void draft_restore(access_draft *d, const struct database_catalog *databases, const Rq__AccessOperation *asked);

#endif
