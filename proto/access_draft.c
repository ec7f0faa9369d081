/* The memory of access catalogs and their drafts. access_operations.c and access_catalog.c have the rules. */
#include "access_draft.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/checksum.h"
#include "base/cleanup.h"

enum { ITEM_FRAME_BYTES = 4 }; /* at most, for its tag and length */

#define HOUR_US (UINT64_C(3600) * 1000000)

struct access_catalog {
        Rq__AccessCatalog content;
        atomic_uint references;
        uint64_t hash;
};

/* --- items ------------------------------------------------------------------------------------ */

/* Precedes each allocation of access_allocator, and is used if that is an item. */
typedef struct item_head {
        _Alignas(max_align_t) atomic_uint references;
        uint32_t bytes, crc; /* of its encoding; 0 bytes: not measured yet */
} item_head;

static item_head *head_of(const access_item *item) { return (item_head *) (uintptr_t) item - 1; }

static void *allocate(void *arg, size_t size) {
        item_head *head = malloc(sizeof *head + size);
        (void) arg;
        if (head == NULL)
                return NULL;
        atomic_init(&head->references, 1);
        head->bytes = head->crc = 0;
        return head + 1;
}

static void deallocate(void *arg, void *memory) {
        (void) arg;
        if (memory != NULL)
                free(head_of(memory));
}

#define access_allocator (&(ProtobufCAllocator) { .alloc = allocate, .free = deallocate })

static void item_release(access_item *item) {
        if (atomic_fetch_sub(&head_of(item)->references, 1) == 1)
                protobuf_c_message_free_unpacked(item, access_allocator);
}

static rq_err encode(const ProtobufCMessage *m, rq_buf *out) {
        out->size = 0;
        const rq_err r = rq_buf_reserve(out, protobuf_c_message_get_packed_size(m) + 1);
        if (r >= 0)
                out->size = protobuf_c_message_pack(m, out->data);
        return r;
}

static void *copy_message(access_draft *d, const ProtobufCMessage *m) {
        RQ_CLEANUP(rq_buf_done) rq_buf bytes = {0};
        void *copy = encode(m, &bytes) >= 0
                             ? protobuf_c_message_unpack(m->descriptor, access_allocator, bytes.size, bytes.data)
                             : NULL;
        d->failed |= copy == NULL;
        return copy;
}

bool draft_owns(const access_item *item) { return atomic_load(&head_of(item)->references) == 1; }

/* --- lists ------------------------------------------------------------------------------------ */

static void lists_of(const Rq__AccessCatalog *c, item_list ret_lists[static LIST_COUNT]) {
        ret_lists[LIST_ROLES] = (item_list) { .items = (access_item **) c->roles, .count = c->n_roles };
        ret_lists[LIST_USERS] = (item_list) { .items = (access_item **) c->users, .count = c->n_users };
        ret_lists[LIST_TOKENS] = (item_list) { .items = (access_item **) c->tokens, .count = c->n_tokens };
        ret_lists[LIST_KEYS] = (item_list) { .items = (access_item **) c->keys, .count = c->n_keys };
        ret_lists[LIST_RECEIPTS] = (item_list) { .items = (access_item **) c->receipts, .count = c->n_receipts };
}

static void lists_done(item_list lists[static LIST_COUNT]) {
        for (item_list *l = lists; l < lists + LIST_COUNT; l++) {
                for (size_t i = 0; i < l->count; i++)
                        item_release(l->items[i]);
                free(l->items);
                *l = (item_list) {0};
        }
}

static bool reserve(access_draft *d, item_list *l, size_t count) {
        if (count <= l->capacity)
                return true;
        const size_t capacity = count + count / 8 + 4;
        access_item **items = reallocarray(l->items, capacity, sizeof *items);
        d->failed |= items == NULL;
        if (items != NULL)
                *l = (item_list) { items, l->count, capacity };
        return items != NULL;
}

void draft_begin(access_draft *d, const Rq__AccessCatalog *before, const record_header *header) {
        item_list from[LIST_COUNT];
        *d = (access_draft) { .before = before, .header = header, .enabled = before != NULL && before->enabled };
        if (before == NULL)
                return;
        d->was_populated = before->was_emptied || before->n_roles > 0 || before->n_users > 0;
        lists_of(before, from);
        for (size_t k = 0; k < LIST_COUNT && reserve(d, &d->lists[k], from[k].count); k++)
                for (item_list *l = &d->lists[k]; l->count < from[k].count; l->count++) {
                        l->items[l->count] = from[k].items[l->count];
                        (void) atomic_fetch_add(&head_of(l->items[l->count])->references, 1);
                }
}

void draft_done(access_draft *d) { lists_done(d->lists); }

Rq__AccessCatalog draft_content(const access_draft *d) {
        Rq__AccessCatalog c = RQ__ACCESS_CATALOG__INIT;
        c.index = d->header->index;
        c.enabled = d->enabled;
        c.roles = (Rq__AccessRole **) d->lists[LIST_ROLES].items;
        c.n_roles = d->lists[LIST_ROLES].count;
        c.users = (Rq__AccessUser **) d->lists[LIST_USERS].items;
        c.n_users = d->lists[LIST_USERS].count;
        c.was_emptied = d->was_populated && c.n_roles == 0 && c.n_users == 0;
        c.tokens = (Rq__AccessToken **) d->lists[LIST_TOKENS].items;
        c.n_tokens = d->lists[LIST_TOKENS].count;
        c.keys = (Rq__AccessKey **) d->lists[LIST_KEYS].items;
        c.n_keys = d->lists[LIST_KEYS].count;
        c.receipts = (Rq__AccessReceipt **) d->lists[LIST_RECEIPTS].items;
        c.n_receipts = d->lists[LIST_RECEIPTS].count;
        return c;
}

bool draft_find(const access_draft *d, access_list list, const char *name, size_t *ret_position) {
        return access_items_find(d->lists[list].items, d->lists[list].count, rq_bytes_text(name), ret_position);
}

access_item *draft_insert(access_draft *d, access_list list, size_t position, const ProtobufCMessage *copied) {
        item_list *l = &d->lists[list];
        access_item *item = reserve(d, l, l->count + 1) ? copy_message(d, copied) : NULL;
        if (item == NULL)
                return NULL;
        memmove(l->items + position + 1, l->items + position, (l->count++ - position) * sizeof *l->items);
        l->items[position] = item;
        return item;
}

access_item *draft_edit(access_draft *d, access_list list, size_t position) {
        access_item **place = &d->lists[list].items[position];
        if (draft_owns(*place))
                return *place;
        access_item *copy = copy_message(d, *place);
        if (copy != NULL)
                item_release(RQ_TAKE(*place, copy));
        return copy;
}

void draft_remove(access_draft *d, access_list list, size_t position) {
        item_list *l = &d->lists[list];
        item_release(l->items[position]);
        memmove(l->items + position, l->items + position + 1, (--l->count - position) * sizeof *l->items);
}

void draft_sweep(access_draft *d, access_list list, bool (*goes)(const access_draft *d, const access_item *item)) {
        item_list *l = &d->lists[list];
        size_t kept = 0;
        for (size_t i = 0; i < l->count; i++)
                if (goes(d, l->items[i]))
                        item_release(l->items[i]);
                else
                        l->items[kept++] = l->items[i];
        l->count = kept;
}

/* --- parts of items --------------------------------------------------------------------------- */

static char *copy_text(access_draft *d, const char *text) {
        char *copy = allocate(NULL, strlen(text) + 1);
        d->failed |= copy == NULL;
        return copy != NULL ? memcpy(copy, text, strlen(text) + 1) : NULL;
}

void draft_set_text(access_draft *d, char **field, const char *text) {
        char *copy = copy_text(d, text);
        if (copy == NULL)
                return;
        if (*field != protobuf_c_empty_string)
                deallocate(NULL, *field);
        *field = copy;
}

/* An array of pointers with space for more; frees the old one. NULL: the draft has failed, and the old one stays. */
static void *grow(access_draft *d, void *old, size_t count, size_t more) {
        item_head *head = realloc(old != NULL ? head_of(old) : NULL, sizeof *head + (count + more) * sizeof(void *));
        d->failed |= head == NULL;
        return head != NULL ? head + 1 : NULL;
}

static int compare_texts(const void *a, const void *b) { return strcmp(*(char *const *) a, *(char *const *) b); }

void draft_add_texts(access_draft *d, char ***list, size_t *count, char *const *texts, size_t text_count) {
        char **all = text_count > 0 ? grow(d, *list, *count, text_count) : NULL;
        size_t total = *count, kept = 0;
        if (all == NULL)
                return;
        for (size_t i = 0; i < text_count && (all[total] = copy_text(d, texts[i])) != NULL; i++)
                total++;
        qsort(all, total, sizeof *all, compare_texts);
        for (size_t i = 0; i < total; i++)
                if (kept > 0 && strcmp(all[kept - 1], all[i]) == 0)
                        deallocate(NULL, all[i]);
                else
                        all[kept++] = all[i];
        *list = all;
        *count = kept;
}

void draft_clear_texts(char ***list, size_t *count) {
        while (*count > 0)
                deallocate(NULL, (*list)[--*count]);
        deallocate(NULL, RQ_TAKE(*list, NULL));
}

void draft_insert_grant(access_draft *d, Rq__AccessRole *role, size_t position, const Rq__AccessGrant *copied) {
        Rq__AccessGrant **all = grow(d, role->grants, role->n_grants, 1);
        if (all == NULL)
                return;
        role->grants = all;
        Rq__AccessGrant *grant = copy_message(d, &copied->base);
        if (grant == NULL)
                return;
        memmove(all + position + 1, all + position, (role->n_grants++ - position) * sizeof(Rq__AccessGrant *));
        all[position] = grant;
}

void draft_sweep_grants(Rq__AccessRole *role) {
        size_t kept = 0;
        for (size_t i = 0; i < role->n_grants; i++)
                if (role->grants[i]->privileges == 0)
                        item_release(role->grants[i]);
                else
                        role->grants[kept++] = role->grants[i];
        role->n_grants = kept;
}

int access_grant_compare(const Rq__AccessGrant *a, const Rq__AccessGrant *b) {
        return a->database != b->database ? (a->database < b->database ? -1 : 1) : strcmp(a->table, b->table);
}

/* --- catalogs --------------------------------------------------------------------------------- */

size_t draft_measure(access_draft *d) {
        RQ_CLEANUP(rq_buf_done) rq_buf bytes = {0};
        size_t total = 0;
        for (size_t k = 0; k < LIST_COUNT; k++)
                for (size_t i = 0; i < d->lists[k].count && !d->failed; i++) {
                        item_head *head = head_of(d->lists[k].items[i]);
                        if (head->bytes == 0) {
                                d->failed = encode(d->lists[k].items[i], &bytes) < 0;
                                head->bytes = (uint32_t) bytes.size + ITEM_FRAME_BYTES;
                                head->crc = rq_crc32c(0, bytes.data, bytes.size);
                        }
                        total += k != LIST_RECEIPTS ? head->bytes : 0;
                }
        return total;
}

uint64_t access_token_due_us(const Rq__AccessToken *token, const steady_clock *clock) {
        const uint64_t at_us = steady_clock_due_us(clock, token->created_us,
                                                   token->expires_us + ACCESS_EXPIRED_KEEP_S * UINT64_C(1000000));
        return token->expires_us != 0 ? (at_us + HOUR_US - 1) / HOUR_US * HOUR_US : 0;
}

rq_err draft_commit(access_draft *d, access_catalog **a) {
        if (!d->failed && d->outcome.error != ERROR_NONE)
                return RQ_OK;
        (void) draft_measure(d);
        access_catalog *made = d->failed ? NULL : calloc(1, sizeof *made);
        if (made == NULL)
                return RQ_ENOMEM;
        made->content = draft_content(d);
        atomic_init(&made->references, 1);
        made->hash = rq_hash_mix(made->content.index, (d->enabled ? 1U : 0U) | (made->content.was_emptied ? 2U : 0U));
        for (size_t k = 0; k < LIST_COUNT; k++)
                for (size_t i = 0; i < d->lists[k].count; i++)
                        made->hash = rq_hash_mix(made->hash, head_of(d->lists[k].items[i])->crc);
        memset(d->lists, 0, sizeof d->lists);
        (void) access_catalog_release(RQ_TAKE(*a, made));
        return RQ_OK;
}

static bool is_in_order(const item_list *l) {
        for (size_t i = 0; i < l->count; i++)
                if (!access_name_is_valid(access_item_name(l->items[i])) ||
                    (i > 0 && strcmp(access_item_name(l->items[i - 1]), access_item_name(l->items[i])) >= 0))
                        return false;
        return true;
}

rq_err access_catalog_from(const Rq__AccessCatalog *message, access_catalog **ret_catalog) {
        RQ_CLEANUP(draft_done) access_draft d = {0};
        const record_header header = { .index = message->index };
        item_list from[LIST_COUNT];
        access_catalog *made = NULL;
        lists_of(message, from);
        draft_begin(&d, NULL, &header);
        d.enabled = message->enabled;
        d.was_populated = message->was_emptied;
        for (access_list k = 0; k < LIST_COUNT; k++) {
                if (k != LIST_RECEIPTS && !is_in_order(&from[k]))
                        return RQ_ECORRUPT;
                for (size_t i = 0; i < from[k].count && !d.failed; i++)
                        (void) draft_insert(&d, k, i, from[k].items[i]);
        }
        const rq_err r = draft_commit(&d, &made);
        if (r >= 0)
                *ret_catalog = made;
        return r;
}

access_catalog *access_catalog_share(access_catalog *a) {
        if (a != NULL)
                (void) atomic_fetch_add(&a->references, 1);
        return a;
}

access_catalog *access_catalog_release(access_catalog *a) {
        item_list lists[LIST_COUNT];
        if (a == NULL || atomic_fetch_sub(&a->references, 1) > 1)
                return NULL;
        lists_of(&a->content, lists);
        lists_done(lists);
        free(a);
        return NULL;
}

const Rq__AccessCatalog *access_catalog_content(const access_catalog *a) { return a != NULL ? &a->content : NULL; }
uint64_t access_catalog_index(const access_catalog *a) { return a != NULL ? a->content.index : 0; }
uint64_t access_catalog_hash(const access_catalog *a) { return a != NULL ? a->hash : 0; }

uint64_t access_catalog_due_us(const access_catalog *a, const steady_clock *clock) {
        uint64_t due_us = 0;
        for (size_t i = 0; a != NULL && i < a->content.n_tokens; i++) {
                const uint64_t at_us = access_token_due_us(a->content.tokens[i], clock);
                if (at_us != 0 && (due_us == 0 || at_us < due_us))
                        due_us = at_us;
        }
        return due_us;
}
