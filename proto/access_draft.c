/* The memory of access catalogs and their drafts. access_operations.c and access_catalog.c have the rules. */
#include "access_draft.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/checksum.h"
#include "base/cleanup.h"

enum { ITEM_FRAME_BYTES = 4 }; /* at most, for its tag and length */

#define HOUR_US (UINT64_C(3600) * 1000000)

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
        if (item != NULL && atomic_fetch_sub(&head_of(item)->references, 1) == 1)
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

bool draft_owns(const access_item *item) { return head_of(item)->bytes == 0; }

/* Adds the item, which may be NULL, to the sums. False: out of memory. */
static bool measure(access_list list, const access_item *item, rq_buf *scratch, item_sums *sums) {
        if (item == NULL)
                return true;
        item_head *head = head_of(item);
        if (head->bytes == 0) {
                if (encode(item, scratch) < 0)
                        return false;
                head->bytes = (uint32_t) scratch->size + ITEM_FRAME_BYTES;
                head->crc = rq_crc32c(0, scratch->data, scratch->size);
        }
        sums->bytes += list != LIST_RECEIPTS ? head->bytes : 0;
        *(list != LIST_RECEIPTS ? &sums->hash : &sums->receipts_hash) += rq_hash_mix((uint64_t) list << 32, head->crc);
        return true;
}

/* --- lists ------------------------------------------------------------------------------------ */

static void lists_of(const Rq__AccessCatalog *c, item_list ret_lists[static LIST_COUNT]) {
        ret_lists[LIST_ROLES] = (item_list) { .items = (access_item **) c->roles, .count = c->n_roles };
        ret_lists[LIST_USERS] = (item_list) { .items = (access_item **) c->users, .count = c->n_users };
        ret_lists[LIST_TOKENS] = (item_list) { .items = (access_item **) c->tokens, .count = c->n_tokens };
        ret_lists[LIST_KEYS] = (item_list) { .items = (access_item **) c->keys, .count = c->n_keys };
        ret_lists[LIST_RECEIPTS] = (item_list) { .items = (access_item **) c->receipts, .count = c->n_receipts };
}

static void put_lists(Rq__AccessCatalog *c, const item_list lists[static LIST_COUNT]) {
        c->roles = (Rq__AccessRole **) lists[LIST_ROLES].items;
        c->n_roles = lists[LIST_ROLES].count;
        c->users = (Rq__AccessUser **) lists[LIST_USERS].items;
        c->n_users = lists[LIST_USERS].count;
        c->tokens = (Rq__AccessToken **) lists[LIST_TOKENS].items;
        c->n_tokens = lists[LIST_TOKENS].count;
        c->keys = (Rq__AccessKey **) lists[LIST_KEYS].items;
        c->n_keys = lists[LIST_KEYS].count;
        c->receipts = (Rq__AccessReceipt **) lists[LIST_RECEIPTS].items;
        c->n_receipts = lists[LIST_RECEIPTS].count;
}

static void release_items(item_list lists[static LIST_COUNT]) {
        for (item_list *l = lists; l < lists + LIST_COUNT; l++)
                while (l->count > 0)
                        item_release(l->items[--l->count]);
}

static bool reserve(item_list *l, size_t count) {
        if (count <= l->capacity)
                return true;
        const size_t capacity = count + count / 8 + 4;
        access_item **items = reallocarray(l->items, capacity, sizeof *items);
        if (items != NULL)
                *l = (item_list) { items, l->count, capacity };
        return items != NULL;
}

/* Takes one item out and puts another in. Either may be NULL. */
static void splice_item(item_list *l, size_t position, const access_item *out, access_item *in) {
        const size_t from = position + (out != NULL), to = position + (in != NULL);
        rq_assert(l->items != NULL && from <= l->count && (out == NULL || l->items[position] == out));
        if (to != from)
                memmove(l->items + to, l->items + from, (l->count - from) * sizeof *l->items);
        l->count = l->count + to - from;
        if (in != NULL)
                l->items[position] = in;
}

/* A catalog that shares the message's items. NULL: out of memory. */
static access_catalog *catalog_of(const Rq__AccessCatalog *message) {
        RQ_CLEANUP(rq_buf_done) rq_buf scratch = {0};
        item_list from[LIST_COUNT];
        access_catalog *a = calloc(1, sizeof *a);
        if (a == NULL)
                return NULL;
        atomic_init(&a->references, 1);
        lists_of(message, from);
        for (access_list k = 0; k < LIST_COUNT; k++)
                for (item_list *l = &a->lists[k]; l->count < from[k].count; l->count++) {
                        access_item *item = from[k].items[l->count];
                        if (!reserve(l, from[k].count) || !measure(k, item, &scratch, &a->sums))
                                return access_catalog_release(a);
                        (void) atomic_fetch_add(&head_of(item)->references, 1);
                        l->items[l->count] = item;
                }
        rq__access_catalog__init(&a->content);
        a->content.index = a->altered_index = a->recent_from = message->index;
        a->content.enabled = message->enabled;
        a->content.was_emptied = message->was_emptied && message->n_roles == 0 && message->n_users == 0;
        put_lists(&a->content, a->lists);
        return a;
}

/* --- drafts ----------------------------------------------------------------------------------- */

/* A reference to a catalog that may be edited. NULL: out of memory. */
static access_catalog *unshared(access_catalog *a) {
        if (a == NULL)
                return catalog_of(&(Rq__AccessCatalog) RQ__ACCESS_CATALOG__INIT);
        if (atomic_load(&a->references) == 1)
                return access_catalog_share(a);
        access_catalog *copy = catalog_of(&a->content);
        if (copy == NULL || rq_buf_append_bytes(&copy->recent, rq_buf_bytes(&a->recent)) < 0)
                return access_catalog_release(copy);
        copy->recent_from = a->recent_from;
        copy->altered_index = a->altered_index;
        return copy;
}

void draft_begin(access_draft *d, access_catalog *before, const record_header *header) {
        access_catalog *a = unshared(before);
        *d = (access_draft) { .catalog = a, .header = header, .failed = a == NULL };
        if (a == NULL)
                return;
        d->enabled = a->content.enabled;
        d->was_populated = a->content.was_emptied || a->content.n_roles > 0 || a->content.n_users > 0;
        memcpy(d->lists, a->lists, sizeof d->lists);
}

const draft_step *draft_steps(const access_draft *d, size_t *ret_count) {
        *ret_count = d->steps.size / sizeof(draft_step);
        return (const draft_step *) (const void *) d->steps.data;
}

/* Gives the lists back to the catalog, and returns the draft's reference to it. */
static access_catalog *end_draft(access_draft *d) {
        rq_buf_done(&d->steps);
        memcpy(d->catalog->lists, d->lists, sizeof d->lists);
        put_lists(&d->catalog->content, d->lists);
        return RQ_TAKE(d->catalog, NULL);
}

void draft_done(access_draft *d) {
        size_t count;
        const draft_step *steps = draft_steps(d, &count);
        while (count > 0) {
                const draft_step *s = &steps[--count];
                splice_item(&d->lists[s->list], s->position, s->inserted, s->removed);
                item_release(s->inserted);
        }
        if (d->catalog != NULL)
                (void) access_catalog_release(end_draft(d));
}

Rq__AccessCatalog draft_content(const access_draft *d) {
        Rq__AccessCatalog c = RQ__ACCESS_CATALOG__INIT;
        put_lists(&c, d->lists);
        c.index = d->header->index;
        c.enabled = d->enabled;
        c.was_emptied = d->was_populated && c.n_roles == 0 && c.n_users == 0;
        return c;
}

bool draft_find(const access_draft *d, access_list list, const char *name, size_t *ret_position) {
        return access_items_find(d->lists[list].items, d->lists[list].count, rq_bytes_text(name), ret_position);
}

/* False: the draft has failed, and the step must not be made. */
static bool record(access_draft *d, const draft_step *step) {
        d->failed = d->failed || rq_buf_append(&d->steps, step, sizeof *step) < 0;
        return !d->failed;
}

/* Takes the inserted item, and returns it unless the draft has failed. */
static access_item *make_step(access_draft *d, draft_step step) {
        item_list *l = &d->lists[step.list];
        d->failed = d->failed || !reserve(l, l->count + 1);
        if (!record(d, &step)) {
                item_release(step.inserted);
                return NULL;
        }
        splice_item(l, step.position, step.removed, step.inserted);
        return step.inserted;
}

access_item *draft_insert(access_draft *d, access_list list, size_t position, const ProtobufCMessage *copied) {
        return make_step(d, (draft_step) { list, position, NULL, copy_message(d, copied) });
}

access_item *draft_edit(access_draft *d, access_list list, size_t position) {
        access_item *item = d->lists[list].items[position];
        return draft_owns(item) ? item : make_step(d, (draft_step) { list, position, item, copy_message(d, item) });
}

void draft_remove(access_draft *d, access_list list, size_t position) {
        (void) make_step(d, (draft_step) { list, position, d->lists[list].items[position], NULL });
}

/* The steps are those of removing from the end, so undoing the removal of all items only appends. */
void draft_sweep(access_draft *d, access_list list, bool (*goes)(const access_draft *d, const access_item *item)) {
        item_list *l = &d->lists[list];
        size_t kept = 0;
        for (size_t i = l->count; i-- > 0;)
                if ((goes == NULL || goes(d, l->items[i])) && record(d, &(draft_step) { list, i, l->items[i], NULL }))
                        l->items[i] = NULL;
        for (size_t i = 0; i < l->count; i++)
                if (l->items[i] != NULL)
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

item_sums draft_measure(access_draft *d) {
        RQ_CLEANUP(rq_buf_done) rq_buf scratch = {0};
        item_sums all = d->catalog != NULL ? d->catalog->sums : (item_sums) {0}, gone = {0};
        size_t count;
        const draft_step *steps = draft_steps(d, &count);
        for (size_t i = 0; i < count && !d->failed; i++)
                d->failed = !measure(steps[i].list, steps[i].inserted, &scratch, &all) ||
                            !measure(steps[i].list, steps[i].removed, &scratch, &gone);
        return (item_sums) { all.bytes - gone.bytes, all.hash - gone.hash, all.receipts_hash - gone.receipts_hash };
}

uint64_t access_token_due_us(const Rq__AccessToken *token, const steady_clock *clock) {
        const uint64_t at_us = steady_clock_due_us(clock, token->created_us,
                                                   token->expires_us + ACCESS_EXPIRED_KEEP_S * UINT64_C(1000000));
        return token->expires_us != 0 ? (at_us + HOUR_US - 1) / HOUR_US * HOUR_US : 0;
}

rq_err draft_commit(access_draft *d, access_catalog **a) {
        if (!d->failed && d->outcome.error != ERROR_NONE)
                return RQ_OK;
        const item_sums sums = draft_measure(d);
        if (d->failed || d->catalog == NULL)
                return RQ_ENOMEM;
        size_t count;
        const draft_step *steps = draft_steps(d, &count);
        bool alters = d->enabled != d->catalog->content.enabled;
        draft_note_recent(d);
        for (size_t i = 0; i < count; i++) {
                alters = alters || (steps[i].removed != NULL && steps[i].list != LIST_RECEIPTS);
                item_release(steps[i].removed);
        }
        if (alters)
                d->catalog->altered_index = d->header->index;
        d->catalog->sums = sums;
        d->catalog->content = draft_content(d);
        (void) access_catalog_release(RQ_TAKE(*a, end_draft(d)));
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
        item_list from[LIST_COUNT];
        lists_of(message, from);
        for (access_list k = 0; k < LIST_RECEIPTS; k++)
                if (!is_in_order(&from[k]))
                        return RQ_ECORRUPT;
        access_catalog *made = catalog_of(message);
        if (made == NULL)
                return RQ_ENOMEM;
        *ret_catalog = made;
        return RQ_OK;
}

Rq__Catalog *access_message_unpack(rq_bytes bytes) {
        return rq__catalog__unpack(access_allocator, bytes.size, bytes.data);
}

void access_message_free(Rq__Catalog *message) {
        item_list lists[LIST_COUNT];
        if (message != NULL && message->access != NULL) {
                lists_of(message->access, lists);
                release_items(lists);
                put_lists(message->access, lists);
        }
        rq__catalog__free_unpacked(message, access_allocator);
}

access_catalog *access_catalog_share(access_catalog *a) {
        if (a != NULL)
                (void) atomic_fetch_add(&a->references, 1);
        return a;
}

access_catalog *access_catalog_release(access_catalog *a) {
        if (a == NULL || atomic_fetch_sub(&a->references, 1) > 1)
                return NULL;
        release_items(a->lists);
        for (access_list k = 0; k < LIST_COUNT; k++)
                free(a->lists[k].items);
        rq_buf_done(&a->recent);
        free(a);
        return NULL;
}

const Rq__AccessCatalog *access_catalog_content(const access_catalog *a) { return a != NULL ? &a->content : NULL; }
uint64_t access_catalog_index(const access_catalog *a) { return a != NULL ? a->content.index : 0; }
uint64_t access_catalog_altered_index(const access_catalog *a) { return a != NULL ? a->altered_index : 0; }

static uint64_t hash_of_head(const Rq__AccessCatalog *c) {
        return rq_hash_mix(c->index, (c->enabled ? 1U : 0U) | (c->was_emptied ? 2U : 0U));
}

uint64_t access_catalog_hash(const access_catalog *a) {
        return a != NULL ? rq_hash_mix(hash_of_head(&a->content), a->sums.hash + a->sums.receipts_hash) : 0;
}

uint64_t access_catalog_hash_0_5(const access_catalog *a) {
        uint64_t hash = hash_of_head(&a->content);
        for (const item_list *l = a->lists; l < a->lists + LIST_COUNT; l++)
                for (size_t i = 0; i < l->count; i++)
                        hash = rq_hash_mix(hash, head_of(l->items[i])->crc);
        return hash;
}

uint64_t access_catalog_due_us(const access_catalog *a, const steady_clock *clock) {
        uint64_t due_us = 0;
        for (size_t i = 0; a != NULL && i < a->content.n_tokens; i++)
                due_us = due_first_us(due_us, access_token_due_us(a->content.tokens[i], clock));
        return due_us;
}
