#include "cluster/database_names.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/keyed_hash.h"
#include "base/table.h"
#include "catalog_names.h"
#include "cluster/catalog_requests.h"

/* Databases that were dropped through other nodes stay in the cache, so it is emptied at this size. */
enum { CACHED_MAX = 2 * DATABASES_MAX };

typedef struct cached {
        database_name name;
        uint64_t number;
} cached;

typedef struct database_list {
        size_t count;
        uint64_t numbers[DATABASES_MAX + 1]; /* rising */
} database_list;

struct database_names {
        rq_hash_key key;
        rq_table by_hash; /* of two names with one hash, only the later one is cached */
        rq_buf announced;
        database_list concurrent, immediate;    /* by their transaction mode */
        database_list present;                  /* those that are not dropped, */
        uint64_t present_index;                 /* as of this entry; 0: not known */
        uint64_t drop_index;                    /* of the last announcement that changed one of them */
        bool default_is_read_only, default_is_unused;
        bool has_caught_up; /* the store has, at some time */
};

database_names *database_names_new(void) {
        database_names *names = calloc(1, sizeof *names);
        if (names != NULL)
                rq_random_bytes(&names->key, sizeof names->key);
        return names;
}

static void clear(database_names *names) {
        uint64_t hash;
        cached *c;
        for (size_t cursor = 0; (c = rq_table_next(&names->by_hash, &cursor, &hash)) != NULL;)
                free(c);
        rq_table_done(&names->by_hash);
        names->by_hash = (rq_table) {0};
}

database_names *database_names_free(database_names *names) {
        if (names != NULL) {
                clear(names);
                rq_buf_done(&names->announced);
        }
        free(names);
        return NULL;
}

static void take_list(database_list *list, const Rq__AccessState *state, const uint64_t *numbers, size_t count) {
        if (!state->only_new)
                list->count = 0;
        for (size_t i = 0; i < count && list->count <= DATABASES_MAX; i++)
                list->numbers[list->count++] = numbers[i];
}

static int compare_numbers(const void *a, const void *b) {
        const uint64_t x = *(const uint64_t *) a, y = *(const uint64_t *) b;
        return (x > y) - (x < y);
}

static bool is_listed(const database_list *list, uint64_t database) {
        return bsearch(&database, list->numbers, list->count, sizeof database, compare_numbers) != NULL;
}

/* A store that is replaying its log, or has lost its data, may know less than it has announced before. */
static void take_switches(database_names *names, const Rq__AccessState *state) {
        const bool is_current = !state->catching_up && !state->damaged;
        if (names->has_caught_up && !is_current)
                return;
        names->has_caught_up = is_current;
        names->default_is_read_only = state->default_is_read_only;
        take_list(&names->concurrent, state, state->concurrent, state->n_concurrent);
        take_list(&names->immediate, state, state->immediate, state->n_immediate);
}

transaction_mode database_transaction_mode(const gateway *gw, uint64_t database) {
        return is_listed(&gw->names->concurrent, database)  ? TRANSACTIONS_CONCURRENT
               : is_listed(&gw->names->immediate, database) ? TRANSACTIONS_IMMEDIATE
                                                            : TRANSACTIONS_DEFERRED;
}

#define NAMES_NO_DATABASE                                                                                              \
        "nothing was done: this request names no database, and only named ones are in use. Use the base URL "          \
        "/databases/NAME/, or pass --database NAME. The default database is named default"

const failure_answer *database_refusal_of_unnamed(const exchange *ex, bool is_backup) {
        static const failure_answer of_write = {
                .status = 400, .error = ERROR_INVALID_REQUEST, .text = NAMES_NO_DATABASE,
        };
        static const failure_answer of_backup = {
                .status = 400, .error = ERROR_INVALID_REQUEST,
                .text = NAMES_NO_DATABASE ". rqctl backup --all saves all of them",
        };
        if (!ex->params.is_unnamed || !ex->gw->names->default_is_unused)
                return NULL;
        return is_backup ? &of_backup : &of_write;
}

bool database_is_read_only(const exchange *ex) {
        return ex->params.database == DEFAULT_DATABASE ? ex->gw->names->default_is_read_only : ex->facts.is_read_only;
}

bool database_is_dropped(const gateway *gw, uint64_t database) {
        const database_names *names = gw->names;
        return database != DEFAULT_DATABASE && database <= names->present_index &&
               !is_listed(&names->present, database);
}

uint64_t database_drops_stamp(const gateway *gw) { return gw->names->drop_index; }

/* A store that replays its log may be between a drop and its undrop. */
static void take_present(gateway *gw, const Rq__AccessState *state) {
        RQ_CLEANUP(rq_buf_done) rq_buf dropped = {0};
        database_names *names = gw->names;
        const size_t kept = state->only_new ? names->present.count : 0;
        const bool is_usable = !state->catching_up && !state->damaged && kept + state->n_present <= DATABASES_MAX;
        uint64_t number;
        names->present_index = is_usable ? state->catalog_index : 0;
        for (size_t i = kept; is_usable && i < names->present.count; i++)
                if (i >= state->n_present || state->present[i] != names->present.numbers[i])
                        names->drop_index = state->catalog_index;
        if (is_usable)
                take_list(&names->present, state, state->present, state->n_present);
        if (state->only_new)
                return;
        for (size_t cursor = 0; rq_table_next(&gw->usage.named, &cursor, &number) != NULL;)
                if (database_is_dropped(gw, number))
                        (void) rq_buf_append(&dropped, &number, sizeof number); /* else at the next drop */
        for (size_t at = 0; at < dropped.size; at += sizeof number) {
                memcpy(&number, dropped.data + at, sizeof number);
                usage_remove_database(&gw->usage, number);
                mirror_table_drop(&gw->mirrors, number);
                database_forget(gw, number);
        }
}

rq_err database_names_announce(gateway *gw, const Rq__AccessState *state, rq_bytes announced) {
        database_names *names = gw->names;
        names->default_is_unused = state->default_is_unused;
        take_switches(names, state);
        take_present(gw, state);
        if (!state->only_new)
                names->announced.size = 0;
        return catalog_names_merge(&names->announced, announced);
}

rq_bytes database_names_announced(const database_names *names) { return rq_buf_bytes(&names->announced); }

static uint64_t hash_of(const database_names *names, const database_name *name) {
        return rq_keyed_hash(&names->key, rq_bytes_text(name->text)).low;
}

static void remember(database_names *names, const database_name *name, uint64_t number) {
        if (names->by_hash.count >= CACHED_MAX)
                clear(names);
        const uint64_t hash = hash_of(names, name);
        cached *c = rq_table_get(&names->by_hash, hash);
        if (c == NULL && ((c = malloc(sizeof *c)) == NULL || rq_table_put(&names->by_hash, hash, c) < 0))
                free(c);
        else
                *c = (cached) { .name = *name, .number = number };
}

void database_forget(gateway *gw, uint64_t number) {
        uint64_t hash;
        const cached *c;
        for (size_t cursor = 0; (c = rq_table_next(&gw->names->by_hash, &cursor, &hash)) != NULL;) {
                if (c->number == number) {
                        free(rq_table_remove(&gw->names->by_hash, hash));
                        return;
                }
        }
}

static void on_confirmed(exchange *ex, const failure_answer *refusal, const database_catalog *catalog) {
        const database_name *name = &ex->database_name;
        const catalog_entry *entry = refusal == NULL ? catalog_find_live(catalog, name->text) : NULL;
        failure_answer missing;
        ex->params.database_is_hint = false;
        if (entry != NULL) {
                ex->params.database = entry->number;
                ex->facts.size_limit = entry->size_limit;
                ex->facts.is_above_limit = entry->size_limit != 0 && entry->bytes > entry->size_limit;
                ex->facts.is_read_only = (entry->switches & setting_bit(DB_SETTING_READ_ONLY)) != 0;
                ex->facts.lost_name_index = entry->lost_name_index;
                ex->facts.took_name_index = entry->took_name_index;
                remember(ex->gw->names, name, entry->number);
                usage_add_database(&ex->gw->usage, entry->number, name);
        } else if (refusal == NULL) {
                free(rq_table_remove(&ex->gw->names->by_hash, hash_of(ex->gw->names, name)));
                missing = catalog_refuse_missing(name->text);
                refusal = &missing;
        }
        ex->on_resolved(ex, refusal);
}

static bool needs_no_leader(const exchange *ex) {
        const params *p = &ex->params;
        return p->noleader || read_level_resolve(read_level_of(p->level), false, ex->gw->node.role) == READ_NONE;
}

/* The request's body may still turn out to write. */
static bool may_need_no_leader(const exchange *ex) {
        const read_default *d = &ex->params.read_default;
        return needs_no_leader(ex) ||
               (d->is_set && read_level_resolve(d->level, false, ex->gw->node.role) == READ_NONE);
}

void database_confirm(exchange *ex, database_resolved *done) {
        ex->on_resolved = done;
        catalog_read(ex, ex->database_name.text, READ_LINEARIZABLE, on_confirmed);
}

bool database_may_be_unknown(const gateway *gw) { return leader_is_known(gw) || !gw->access_copy.was_confirmed; }

/* Only a request that needs no leader takes this node's word that a name is missing. */
static void on_read_locally(exchange *ex, const failure_answer *refusal, const database_catalog *catalog) {
        if (refusal == NULL && catalog->count == 0 && (!needs_no_leader(ex) || database_may_be_unknown(ex->gw)))
                database_confirm(ex, ex->on_resolved);
        else
                on_confirmed(ex, refusal, catalog);
}

/* Takes the name from the request, and its number from the cache if it may. False: it has no number yet. */
static bool take_hint(exchange *ex, bool may_use_cache) {
        const database_names *names = ex->gw->names;
        database_name *name = &ex->database_name;
        const bool is_valid = database_name_read(ex->params.database_name, name);
        rq_assert(is_valid);
        const cached *c = may_use_cache ? rq_table_get(&names->by_hash, hash_of(names, name)) : NULL;
        ex->params.database_is_hint = c != NULL && strcmp(c->name.text, name->text) == 0;
        ex->params.database = ex->params.database_is_hint ? c->number : 0;
        return ex->params.database_is_hint;
}

/* The leader may have failed a moment ago, or this node may be unable to apply its entries. */
static void on_leader_asked(exchange *ex, const failure_answer *refusal, const database_catalog *catalog) {
        if (refusal != NULL && (refusal->error == ERROR_NO_LEADER || refusal->error == ERROR_DISK_FULL))
                catalog_read(ex, ex->database_name.text, READ_NONE, on_read_locally);
        else
                on_confirmed(ex, refusal, catalog);
}

/* A database's number is the index of the entry that created it. A node that is behind that entry can't tell a
 * session of that database that it is missing. */
static void look_up(exchange *ex, bool locally, uint64_t expected, database_resolved *done) {
        if (!locally && !needs_no_leader(ex)) {
                database_confirm(ex, done);
                return;
        }
        ex->on_resolved = done;
        if (ex->params.min_index < expected)
                ex->params.min_index = expected;
        if (!locally && leader_is_known(ex->gw))
                catalog_read(ex, ex->database_name.text, READ_LINEARIZABLE, on_leader_asked);
        else
                catalog_read(ex, ex->database_name.text, READ_NONE, on_read_locally);
}

static void on_hint_read(exchange *ex, const failure_answer *refusal, const database_catalog *catalog) {
        const catalog_entry *entry = refusal == NULL ? catalog_find_live(catalog, ex->database_name.text) : NULL;
        if (refusal != NULL) {
                on_confirmed(ex, refusal, catalog);
        } else if (entry == NULL) {
                look_up(ex, false, DEFAULT_DATABASE, ex->on_resolved);
        } else {
                remember(ex->gw->names, &ex->database_name, entry->number);
                usage_add_database(&ex->gw->usage, entry->number, &ex->database_name);
                ex->params.database = entry->number;
                ex->params.database_is_hint = true;
                ex->on_resolved(ex, NULL);
        }
}

/* This node's catalog gives as good a hint as the cache. A local read then never waits for a link that has just been
 * cut. */
static void read_hint(exchange *ex, database_resolved *done) {
        ex->on_resolved = done;
        catalog_read(ex, ex->database_name.text, READ_NONE, on_hint_read);
}

void database_resolve(exchange *ex, database_lookup lookup, database_resolved *done) {
        if (take_hint(ex, lookup == LOOKUP_CACHED))
                done(ex, NULL);
        else if (lookup == LOOKUP_CACHED && may_need_no_leader(ex))
                read_hint(ex, done);
        else
                look_up(ex, lookup == LOOKUP_LOCAL, DEFAULT_DATABASE, done);
}

static void on_hint_checked(exchange *ex, const failure_answer *refusal, const database_catalog *catalog) {
        const catalog_entry *entry = refusal == NULL ? catalog_find_live(catalog, ex->database_name.text) : NULL;
        if (refusal != NULL || (entry != NULL && entry->number == ex->params.database))
                on_confirmed(ex, refusal, catalog);
        else
                look_up(ex, false, ex->params.database, ex->on_resolved);
}

void database_check_hint(exchange *ex, database_resolved *done) {
        if (!ex->params.database_is_hint) {
                done(ex, NULL);
                return;
        }
        const read_level level = read_level_resolve(read_level_of(ex->params.level), false, ex->gw->node.role);
        ex->on_resolved = done;
        catalog_read(ex, ex->database_name.text,
                     may_need_no_leader(ex) ? READ_NONE : level == READ_WEAK ? READ_WEAK : READ_LINEARIZABLE,
                     on_hint_checked);
}

void database_settle(exchange *ex, uint64_t expected, database_resolved *done) {
        if (RQ_TAKE(ex->params.database_is_hint, false) && ex->params.database != expected)
                look_up(ex, false, expected, done);
        else
                done(ex, NULL);
}

void database_resolve_for(exchange *ex, uint64_t expected, database_resolved *done) {
        if (take_hint(ex, true))
                database_settle(ex, expected, done);
        else
                look_up(ex, false, expected, done);
}
