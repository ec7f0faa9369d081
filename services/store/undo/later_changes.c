#include "undo/later_changes.h"

#include <stdlib.h>

#include "undo/plan_format.h"

enum { FILTER_BITS_MIN = 1 << 22, FILTER_BITS_MAX = 1 << 28, FILTER_BITS_PER_ROW = 128 };

enum {
        FACT_IMAGE = FACT_PRIVATE, /* of a row identity or parent key: the content of the row that first left it */
        FACT_DESTINATION,          /* of two content identities: rows that were updated from one to the other */
        FACT_ARRIVED,              /* of a content identity and a rowid: how a row got there later (arrival) */
        FACT_OVERWRITTEN_TWICE,    /* of a row identity: columns of FACT_OVERWRITTEN that one undo does not clear */
        FACT_FILLED,               /* of a place: the added columns that were updated in the row there */
        FACT_BROUGHT_BACK,         /* of a key, 1: another undo has restored the row that the patch would restore */
};

typedef enum arrival { ARRIVED_BY_OTHERS = 1, ARRIVED_BY_PATCH = 2 } arrival;

enum { ALL_ROWS = 1 << 30 }; /* as a count of rows */

/* An entry that has done part of the patch before (1), or that has undone such an entry (-1). */
typedef struct related_entry { uint64_t index; int effect; } related_entry;

struct later_changes {
        const catalog *now;
        change_origin origin;
        uint8_t *filter;   /* a Bloom filter of the identities, contents, places and parent keys in the patch */
        uint64_t filter_mask;
        facts facts;
        rq_table queued;   /* the keys in `pending` */
        rq_buf pending;    /* uint64_t: keys of facts to take */
        rq_buf related;    /* related_entry */
        related_entry entry; /* of the last change */
        bool is_undo;      /* that entry is an undo */
        bool has_rules;    /* the plan may use the facts of version 0.5 */
        bool undoes_undo;  /* the patch contains one */
        bool watches_places;
        rq_err error;
};

later_changes *later_changes_new(const catalog *now, const change_origin *origin, uint64_t patch_rows, bool has_rules) {
        later_changes *l = calloc(1, sizeof *l);
        uint64_t bits = FILTER_BITS_MIN;
        while (bits < FILTER_BITS_MAX && bits / FILTER_BITS_PER_ROW < patch_rows)
                bits *= 2;
        if (l == NULL)
                return NULL;
        *l = (later_changes) { .now = now, .origin = *origin, .filter = calloc(bits / 8, 1), .filter_mask = bits - 1,
                               .has_rules = has_rules };
        return l->filter != NULL ? l : later_changes_free(l);
}

later_changes *later_changes_free(later_changes *l) {
        if (l == NULL)
                return NULL;
        free(l->filter);
        facts_done(&l->facts);
        rq_table_done(&l->queued);
        rq_buf_done(&l->pending);
        rq_buf_done(&l->related);
        free(l);
        return NULL;
}

/* --- what the patch touches ------------------------------------------------------------------ */

static void watch(later_changes *l, uint64_t hash) {
        for (unsigned shift = 0; shift <= 32 && hash != 0; shift += 32) {
                const uint64_t bit = hash >> shift & l->filter_mask;
                l->filter[bit / 8] |= (uint8_t) (1U << bit % 8);
        }
}

static bool is_watched(const later_changes *l, uint64_t hash) {
        for (unsigned shift = 0; shift <= 32; shift += 32) {
                const uint64_t bit = hash >> shift & l->filter_mask;
                if ((l->filter[bit / 8] >> bit % 8 & 1) == 0)
                        return false;
        }
        return hash != 0;
}

static uint64_t image_of(const row_change *c, const row_image *row) {
        return row_content_hash(c->layout, row->cells) >> 1 | 1;
}

/* Of an insert or a delete: the row with its values. Other rows may have had its key. */
static uint64_t whole_row_of(const row_change *c) {
        const row_image *row = c->from.cells != NULL ? &c->from : &c->to;
        return rq_hash_mix(row->identity, image_of(c, row));
}

static void watch_place(later_changes *l, const row_layout *layout, const row_image *row) {
        if (!l->has_rules || !row_needs_place(layout, row))
                return;
        l->watches_places = true;
        watch(l, row_place(layout, row->rowid));
}

static bool is_of_undo(const change_item *item) { return item->origin.last != 0 && item->origin.branch == 0; }

void later_changes_watch(later_changes *l, const change_item *item, const row_change *c) {
        const catalog_table *t = c->layout->table;
        l->undoes_undo |= is_of_undo(item);
        watch(l, c->from.identity);
        watch(l, c->to.identity);
        if (c->from.cells == NULL || c->to.cells == NULL)
                watch(l, whole_row_of(c));
        watch_place(l, c->layout, &c->from);
        watch_place(l, c->layout, &c->to);
        for (uint32_t i = 0; t->is_linked && i < l->now->link_count; i++) {
                const catalog_link *link = &l->now->links[i];
                for (int of_child = 0; of_child < 2; of_child++) {
                        if ((of_child ? link->child : link->parent) != t)
                                continue;
                        const uint64_t from = row_link_hash(link, of_child, c->from.cells),
                                       to = row_link_hash(link, of_child, c->to.cells);
                        watch(l, from != to ? from : 0);
                        watch(l, from != to ? to : 0);
                }
        }
}

/* --- facts ------------------------------------------------------------------------------------- */

static uint64_t get(const later_changes *l, unsigned kind, uint64_t hash) {
        return facts_get(&l->facts, fact_key(kind, hash));
}

static void publish(later_changes *l, uint64_t key, uint64_t value) {
        if (!facts_set(&l->facts, key, value) || l->error < 0 || rq_table_get(&l->queued, key) != NULL)
                return;
        l->error = rq_table_put(&l->queued, key, l);
        if (l->error >= 0)
                l->error = rq_buf_append(&l->pending, &key, sizeof key);
}

static void set(later_changes *l, unsigned kind, uint64_t hash, uint64_t value) {
        if (kind < FACT_PRIVATE)
                publish(l, fact_key(kind, hash), value);
        else
                (void) facts_set(&l->facts, fact_key(kind, hash), value);
}

/* False: it was 0 already. */
static bool decrement(later_changes *l, unsigned kind, uint64_t hash) {
        const uint64_t count = get(l, kind, hash);
        if (count > 0)
                set(l, kind, hash, count - 1);
        return count > 0;
}

/* --- rows ---------------------------------------------------------------------------------------- */

/* Of equal rows without a key, whether one that the patch doesn't concern is leaving. The rowid only breaks the tie:
 * if it has changed in between, the patch's row counts as gone, and is left out. */
static bool is_newcomer(later_changes *l, const row_image *row) {
        const uint64_t slot = rq_hash_mix(row->identity, (uint64_t) row->rowid), how = get(l, FACT_ARRIVED, slot);
        set(l, FACT_ARRIVED, slot, 0);
        return how == ARRIVED_BY_OTHERS || (how == ARRIVED_BY_PATCH && l->entry.effect != 0);
}

static void row_leaves(later_changes *l, const row_change *c) {
        const uint64_t row = c->from.identity;
        const unsigned how = c->to.cells == NULL ? FACT_DELETED : FACT_MOVED;
        if (!c->from.has_key && is_newcomer(l, &c->from)) {
                if (how == FACT_DELETED)
                        (void) decrement(l, FACT_RESTORED, row);
        } else if (!c->from.has_key) {
                const uint64_t move = rq_hash_mix(row, ~c->to.identity);
                set(l, how, row, get(l, how, row) + 1);
                if (how == FACT_MOVED)
                        set(l, FACT_DESTINATION, move, get(l, FACT_DESTINATION, move) + 1);
        } else if (get(l, FACT_DELETED, row) + get(l, FACT_MOVED, row) == 0) {
                set(l, how, row, 1);
                set(l, FACT_IMAGE, row, image_of(c, &c->from));
        }
}

/* Only an undo brings a row back. Any other row that gets its key is a different row, whatever its content. */
static void row_arrives(later_changes *l, const row_change *c) {
        const uint64_t row = c->to.identity, move = rq_hash_mix(row, ~c->from.identity);
        const bool is_same = l->is_undo && (c->to.has_key ? get(l, FACT_IMAGE, row) == image_of(c, &c->to)
                                                          : c->from.cells == NULL ||
                                                                    decrement(l, FACT_DESTINATION, move));
        const bool is_back = is_same && decrement(l, c->from.cells == NULL ? FACT_DELETED : FACT_MOVED, row);
        if (is_back || c->to.has_key)
                return;
        set(l, FACT_ARRIVED, rq_hash_mix(row, (uint64_t) c->to.rowid),
            l->entry.effect > 0 ? ARRIVED_BY_PATCH : ARRIVED_BY_OTHERS);
        /* A rebuild may have dropped the patch's rows without a record, so this one could be taken for them. */
        if (c->layout->converts && !l->is_undo && l->entry.effect == 0)
                set(l, FACT_MOVED, row, ALL_ROWS);
        /* A row that an undo has deleted can be restored in two ways: by undoing that, or by repeating an older one. */
        if (l->is_undo && l->undoes_undo && l->entry.effect == 0 && c->from.cells == NULL)
                set(l, FACT_RESTORED, row, get(l, FACT_RESTORED, row) + 1);
}

static uint64_t updated_columns(const row_change *c) {
        uint64_t columns = 0;
        for (uint32_t i = 0; i < c->layout->table->column_count; i++)
                columns |= row_change_writes(c, i) ? fact_column_bit(i) : 0;
        return columns;
}

/* An undo takes back one update of a column. The count stops at two; beyond that, the values decide. */
static void row_is_updated(later_changes *l, const row_change *c) {
        const uint64_t row = c->from.identity, once = get(l, FACT_OVERWRITTEN, row),
                       twice = get(l, FACT_OVERWRITTEN_TWICE, row);
        const uint64_t columns = updated_columns(c);
        set(l, FACT_WRITTEN, row, get(l, FACT_WRITTEN, row) | columns);
        if (l->entry.effect != 0)
                return;
        set(l, FACT_OVERWRITTEN, row, l->is_undo ? once & ~(columns & ~twice) : once | columns);
        set(l, FACT_OVERWRITTEN_TWICE, row, l->is_undo ? twice & ~columns : twice | (once & columns));
}

/* The patch must not restore a row again that another undo has restored, and that a write has removed since. A rebuild
 * may have removed it without a record. */
static void follow_restored_key(later_changes *l, const row_change *c) {
        if (c->from.has_key && decrement(l, FACT_BROUGHT_BACK, c->from.identity))
                set(l, FACT_RESTORED, c->from.identity, !l->is_undo);
        if (c->from.cells != NULL || !c->to.has_key || !l->is_undo || l->entry.effect != 0 ||
            !is_watched(l, whole_row_of(c)))
                return;
        set(l, FACT_BROUGHT_BACK, c->to.identity, 1);
        set(l, FACT_RESTORED, c->to.identity, c->layout->converts);
}

static void follow_place(later_changes *l, const row_change *c) {
        const uint64_t place = row_place(c->layout, c->to.rowid);
        if (c->to.cells == NULL || !is_watched(l, place))
                return;
        if (c->from.cells == NULL || c->from.rowid != c->to.rowid) {
                set(l, FACT_PLACE, place, PLACE_UNKNOWN);
                return;
        }
        if (!row_needs_place(c->layout, &c->to))
                return;
        const uint64_t row = c->to.identity, filled = get(l, FACT_FILLED, place);
        if (c->from.identity == row) {
                set(l, FACT_FILLED, place, filled | updated_columns(c));
                return;
        }
        if (get(l, FACT_PLACE, place) == PLACE_RECORDED)
                set(l, FACT_PLACE, place, PLACE_CHANGED);
        if (is_watched(l, row)) /* it may have been filled while it had an identity that isn't watched */
                set(l, FACT_WRITTEN, row, get(l, FACT_WRITTEN, row) | filled);
}

static void add_row(later_changes *l, const row_change *c) {
        const bool is_update = c->from.cells != NULL && c->to.cells != NULL;
        if (l->watches_places)
                follow_place(l, c);
        if (!is_update || c->from.identity != c->to.identity) {
                if (is_watched(l, c->from.identity))
                        row_leaves(l, c);
                if (is_watched(l, c->to.identity))
                        row_arrives(l, c);
                if (l->has_rules && l->undoes_undo)
                        follow_restored_key(l, c);
        } else if (is_watched(l, c->from.identity)) {
                row_is_updated(l, c);
        }
}

/* --- foreign keys ---------------------------------------------------------------------------------- */

static void add_parent(later_changes *l, const catalog_link *link, const row_change *c) {
        const uint64_t from = row_link_hash(link, false, c->from.cells), to = row_link_hash(link, false, c->to.cells);
        if (from != to && is_watched(l, from) && get(l, FACT_PARENT_LOST, from) == 0) {
                set(l, FACT_PARENT_LOST, from, 1);
                set(l, FACT_IMAGE, from, image_of(c, &c->from));
        }
        if (from != to && is_watched(l, to) && (!l->is_undo || get(l, FACT_IMAGE, to) == image_of(c, &c->to)))
                set(l, FACT_PARENT_LOST, to, !l->is_undo);
}

static void add_links(later_changes *l, const row_change *c) {
        const catalog_table *t = c->layout->table;
        for (uint32_t i = 0; t->is_linked && i < l->now->link_count; i++) {
                const catalog_link *link = &l->now->links[i];
                if (link->parent == t)
                        add_parent(l, link, c);
                if (link->child != t)
                        continue;
                const uint64_t from = row_link_hash(link, true, c->from.cells),
                               to = row_link_hash(link, true, c->to.cells);
                if (from != to && is_watched(l, from))
                        (void) decrement(l, FACT_CHILDREN, from);
                if (from != to && is_watched(l, to) && l->entry.effect <= 0)
                        set(l, FACT_CHILDREN, to, get(l, FACT_CHILDREN, to) + 1);
        }
}

/* --- earlier runs of the same patch ------------------------------------------------------------------ */

static int effect_of(const later_changes *l, const change_origin *origin) {
        const related_entry *related = (const related_entry *) (const void *) l->related.data;
        int undone = 0;
        if (origin->last == 0 || origin->branch != 0)
                return origin->branch != 0 && origin->branch == l->origin.branch;
        if (l->origin.branch == 0 && origin->first <= l->origin.last && origin->last >= l->origin.first)
                return 1;
        for (size_t i = 0; i < l->related.size / sizeof *related; i++)
                if (related[i].index >= origin->first && related[i].index <= origin->last)
                        undone += related[i].effect;
        return (undone < 0) - (undone > 0);
}

static void enter(later_changes *l, const change_item *item) {
        const bool is_later = l->origin.branch != 0 || item->index > l->origin.last;
        l->entry = (related_entry) { item->index, is_later ? effect_of(l, &item->origin) : 0 };
        l->is_undo = is_of_undo(item);
        if (l->entry.effect != 0 && l->error >= 0)
                l->error = rq_buf_append(&l->related, &l->entry, sizeof l->entry);
}

static void count_step(later_changes *l, const row_change *c) {
        const row_change step = l->entry.effect > 0 ? *c : row_change_inverse(c);
        const bool is_update = c->from.cells != NULL && c->to.cells != NULL;
        if (!is_watched(l, c->from.identity) && !is_watched(l, c->to.identity))
                return;
        /* The entry may also undo requests outside the patch, whose rows had the same keys. */
        if (!is_update && l->origin.branch == 0 && !is_watched(l, whole_row_of(c)))
                return;
        for (uint32_t i = 0; i < (is_update ? c->layout->table->column_count : 1); i++) {
                if (is_update && !row_change_writes(c, i))
                        continue;
                const uint64_t key = fact_step(&step, i, l->has_rules), count = facts_get(&l->facts, key);
                publish(l, key, l->entry.effect > 0 ? count + 1 : count - (count > 0));
        }
}

/* --- the interface ------------------------------------------------------------------------------------ */

static rq_err first_error(const later_changes *l) { return l->error < 0 ? l->error : l->facts.error; }

rq_err later_changes_add(later_changes *l, const change_item *item, const row_change *c) {
        if (item->index != l->entry.index)
                enter(l, item);
        if (l->entry.effect != 0)
                count_step(l, c);
        add_row(l, c);
        add_links(l, c);
        return first_error(l);
}

rq_err later_changes_mark_stale(later_changes *l, const catalog_table *virtual_table, index_state state) {
        if (get(l, FACT_INDEX_STALE, virtual_table->hash) < state)
                set(l, FACT_INDEX_STALE, virtual_table->hash, state);
        return first_error(l);
}

rq_err later_changes_mark_table(later_changes *l, const catalog_table *table, unsigned states) {
        set(l, FACT_TABLE, table->hash, get(l, FACT_TABLE, table->hash) | states);
        return first_error(l);
}

bool later_changes_is_orphan(later_changes *l, const row_change *insert) {
        const catalog_table *t = insert->layout->table;
        bool is_orphan = false;
        for (uint32_t i = 0; t->is_linked && i < l->now->link_count; i++) {
                const catalog_link *link = &l->now->links[i];
                const uint64_t key = link->child == t ? row_link_hash(link, true, insert->to.cells) : 0;
                is_orphan |= key != 0 && get(l, FACT_PARENT_LOST, key) != 0;
        }
        for (uint32_t i = 0; is_orphan && i < l->now->link_count; i++) {
                const catalog_link *link = &l->now->links[i];
                const uint64_t key = link->parent == t ? row_link_hash(link, false, insert->to.cells) : 0;
                if (key != 0)
                        set(l, FACT_PARENT_LOST, key, 1);
        }
        return is_orphan;
}

size_t later_changes_pending_bytes(const later_changes *l) {
        return l->pending.size / sizeof(uint64_t) * PLAN_FACT_BYTES;
}

rq_err later_changes_take(later_changes *l, size_t bytes_max, rq_buf *out) {
        for (size_t taken = 0; l->pending.size > 0 && taken < bytes_max; taken += PLAN_FACT_BYTES) {
                uint8_t pair[PLAN_FACT_BYTES];
                uint64_t key;
                l->pending.size -= sizeof key;
                memcpy(&key, l->pending.data + l->pending.size, sizeof key);
                (void) rq_table_remove(&l->queued, key);
                rq_put_u64(pair, key);
                rq_put_u64(pair + sizeof key, facts_get(&l->facts, key));
                const rq_err r = rq_buf_append(out, pair, sizeof pair);
                if (r < 0)
                        return r;
        }
        return RQ_OK;
}
