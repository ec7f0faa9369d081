/* The rules of the catalog. catalog_entries.c has its memory, and catalog_format.c its bytes. */
#include "catalog.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/checksum.h"
#include "base/cleanup.h"
#include "base/keyed_hash.h"
#include "catalog_events.h"
#include "log_entry.pb-c.h"
#include "wire.h"

bool database_name_is_valid(const char *name) {
        const size_t size = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-_");
        return size > 0 && size <= DATABASE_NAME_BYTES_MAX && name[size] == '\0' && name[0] != '-' && name[0] != '_';
}

/* --- lookups ---------------------------------------------------------------------------------- */

static bool is_named(const catalog_entry *e, const char *name, uint64_t number) {
        return (number == 0 || e->number == number) && strcmp(e->name, name) == 0;
}

/* Entries below CATALOG_RULES_0_6 noted only their clock. */
static bool is_dropped_before(const catalog_entry *a, const catalog_entry *b) {
        return a->dropped_index != b->dropped_index ? a->dropped_index < b->dropped_index
                                                    : a->dropped_us < b->dropped_us;
}

/* number 0: any. Of several dropped ones, the one that was dropped last. */
static catalog_entry *find(const database_catalog *c, database_state state, const char *name, uint64_t number) {
        catalog_entry *found = NULL;
        for (catalog_entry *e = NULL; (e = catalog_next_named(c, name, e)) != NULL;)
                if (e->state == state && is_named(e, name, number) && (found == NULL || is_dropped_before(found, e)))
                        found = e;
        return found;
}

catalog_entry *catalog_find_live(const database_catalog *c, const char *name) {
        return find(c, DATABASE_LIVE, name, 0);
}

bool catalog_entry_takes(const catalog_entry *entry, uint8_t kind) {
        return entry != NULL &&
               (entry->state == DATABASE_LIVE || kind == RECORD_DIGEST || /* a dropped one may come back */
                (entry->state == DATABASE_STAGED && kind != RECORD_SQL));
}

/* --- settings --------------------------------------------------------------------------------- */

database_settings catalog_entry_settings(const catalog_entry *e) {
        const uint32_t switches = setting_catalog_switches(UINT32_MAX);
        database_settings settings = {0};
        settings_set(&settings, DB_SETTING_SIZE_LIMIT, e->size_limit);
        for (setting_id id = 0; id < DB_SETTING_COUNT; id++)
                if ((switches & setting_bit(id)) != 0)
                        settings_set(&settings, id, (e->switches & setting_bit(id)) != 0);
        return settings;
}

database_settings catalog_settings(const database_catalog *c, uint64_t number) {
        const catalog_entry plain = { .switches = number == DEFAULT_DATABASE ? c->default_switches : 0 };
        return catalog_entry_settings(catalog_find(c, number) ?: &plain);
}

bool catalog_has_switch(const database_catalog *c, uint64_t number, setting_id id) {
        const catalog_entry *e = number != DEFAULT_DATABASE ? catalog_find(c, number) : NULL;
        const uint32_t switches = e != NULL ? e->switches : number == DEFAULT_DATABASE ? c->default_switches : 0;
        return (switches & setting_bit(id)) != 0;
}

void catalog_change_put_settings(Rq__CatalogChange *change, const database_settings *settings) {
        const bool creates = change->operation == RQ__CATALOG_CHANGE__OPERATION__CREATE,
                   forks = change->operation == RQ__CATALOG_CHANGE__OPERATION__FORK,
                   switches = change->operation == RQ__CATALOG_CHANGE__OPERATION__SET_SWITCHES;
        if (creates)
                change->foreign_keys = settings_get(settings, DB_SETTING_FOREIGN_KEYS) != 0;
        if (creates || forks || change->operation == RQ__CATALOG_CHANGE__OPERATION__SET_LIMIT)
                change->size_limit = settings_get(settings, DB_SETTING_SIZE_LIMIT);
        if (creates || forks || switches)
                change->switches_on = settings_catalog_switches(settings, true);
        if (switches)
                change->switches_off = settings_catalog_switches(settings, false);
}

/* --- expiry ----------------------------------------------------------------------------------- */

static uint64_t kept_since_us(const catalog_entry *e) {
        return e->state == DATABASE_DROPPED ? e->dropped_us : e->created_us;
}

uint64_t catalog_entry_due_us(const catalog_entry *e, const steady_clock *clock) {
        return e->expires_us != 0 ? steady_clock_due_us(clock, kept_since_us(e), e->expires_us) : 0;
}

bool catalog_has_dropped(const database_catalog *c, uint64_t number) {
        const catalog_entry *e = catalog_find(c, number);
        return e != NULL ? e->state == DATABASE_DROPPED : number != DEFAULT_DATABASE && number <= c->index;
}

/* A database that was dropped at a date that is now in the future gets its whole period from now on. */
static void redate(catalog_entry *e, uint64_t now_us) {
        const uint64_t since_us = kept_since_us(e);
        if (e->expires_us == 0 || since_us <= now_us)
                return;
        e->expires_us -= since_us - now_us;
        *(e->state == DATABASE_DROPPED ? &e->dropped_us : &e->created_us) = now_us;
}

static void set_clock(database_catalog *c, const record_header *header, uint64_t from_us) {
        steady_clock_step(&c->clock, from_us, header->clock_us);
        if (header->clock_us <= from_us)
                c->clock_reset_term = header->term;
        for (size_t i = 0; i < c->count; i++)
                redate(&c->entries[i], header->clock_us);
        catalog_summarize(c);
}

/* Only so many entries remain. The nodes erase the others' writes from their logs. */
static void keep_entries(database_catalog *c, size_t count, const record_header *header) {
        if (count < c->count && header->feature_level >= CATALOG_RULES_0_6)
                c->purged_index = header->index;
        c->count = count;
        catalog_index_names(c);
}

rq_err catalog_advance(database_catalog *c, const record_header *header, bool *ret_changed) {
        size_t kept = 0;
        if (record_clock_set_from_us(header) != 0)
                set_clock(c, header, record_clock_set_from_us(header));
        if (header->skipped != 0)
                (void) index_gaps_add(&c->gaps, (index_gap) { record_previous_index(header), header->index });
        *ret_changed = c->due_us != 0 && header->clock_us >= c->due_us;
        if (!*ret_changed)
                return RQ_OK;
        for (size_t i = 0; i < c->count; i++) {
                const uint64_t due_us = catalog_entry_due_us(&c->entries[i], &c->clock);
                if (due_us == 0 || due_us > header->clock_us)
                        c->entries[kept++] = c->entries[i];
        }
        keep_entries(c, kept, header);
        const rq_err r = c->access != NULL ? access_catalog_tidy(&c->access, c, header) : RQ_OK;
        catalog_summarize(c);
        return r;
}

/* --- changes ---------------------------------------------------------------------------------- */

typedef struct change {
        database_catalog *catalog;
        const record_header *header;
        const Rq__CatalogChange *asked;
        catalog_outcome *outcome;
} change;

#define refuse(ch, code, ...) \
        ((ch)->outcome->error = (code), (void) snprintf((ch)->outcome->text, CATALOG_ERROR_BYTES, __VA_ARGS__))

static void refuse_missing(const change *ch, const char *adjective, const char *name) {
        refuse(ch, ERROR_NO_DATABASE, "there is no %sdatabase \"%.64s\"", adjective, name);
}

static uint64_t expiry_of(const change *ch) {
        const uint64_t keep_s = ch->asked->keep_s != 0 ? ch->asked->keep_s : CATALOG_KEEP_S;
        return ch->header->clock_us + keep_s * 1000000;
}

static bool has_rules_0_5(const change *ch) { return ch->header->feature_level >= CATALOG_RULES_0_5; }
static bool has_rules_0_6(const change *ch) { return ch->header->feature_level >= CATALOG_RULES_0_6; }

static bool sets_switches(const change *ch) {
        return ch->asked->operation == RQ__CATALOG_CHANGE__OPERATION__SET_SWITCHES &&
               ch->header->feature_level >= CATALOG_RULES_0_6;
}

/* An older leader accepts a switch that it doesn't know, and older members ignore it. */
static uint32_t changed_switches(const change *ch, uint32_t switches, uint32_t off) {
        const uint32_t known = setting_catalog_switches(ch->header->feature_level);
        return setting_change_switches(switches, ch->asked->switches_on & known, off & known);
}

/* The hash of the change in its receipt; 0: it gets none. All ways to create a database count as one operation,
 * because a fork of a past state is a staged CREATE and a PUBLISH. */
static uint64_t request_of(const change *ch) {
        const Rq__CatalogChange *asked = ch->asked;
        rq_hash_key key = { .low = asked->key };
        if (asked->key == 0 || !has_rules_0_5(ch))
                return 0;
        switch (asked->operation) {
        case RQ__CATALOG_CHANGE__OPERATION__CREATE:
        case RQ__CATALOG_CHANGE__OPERATION__FORK:
        case RQ__CATALOG_CHANGE__OPERATION__PUBLISH: break;
        default:
                key.high = rq_hash_mix(rq_hash_mix(rq_hash_mix(1, asked->operation), asked->number), asked->size_limit);
        }
        if (sets_switches(ch))
                key.high = rq_hash_mix(rq_hash_mix(key.high, asked->switches_on), asked->switches_off);
        return rq_keyed_hash(&key, rq_bytes_text(asked->name)).low | 1;
}

static uint64_t cluster_time_us(const change *ch) {
        return ch->header->clock_us - (uint64_t) ch->catalog->clock.lag_us;
}

static bool has_expired(const change *ch, const catalog_receipt *receipt) {
        return receipt->clock_us + CATALOG_RECEIPT_S * UINT64_C(1000000) <= cluster_time_us(ch);
}

static bool has_receipt(const change *ch) {
        const database_catalog *c = ch->catalog;
        const uint64_t request = request_of(ch);
        for (size_t i = 0; i < c->receipt_count && request != 0; i++) {
                if (c->receipts[i].request == request && !has_expired(ch, &c->receipts[i])) {
                        ch->outcome->number = c->receipts[i].number;
                        ch->outcome->repeated = true;
                        return true;
                }
        }
        return false;
}

/* Deletes expired receipts, and adds that of this change. A staged database gets its receipt when it is published: if
 * its load fails, a retry must start over. */
static rq_err update_receipts(const change *ch) {
        database_catalog *c = ch->catalog;
        const uint64_t request = ch->asked->staged ? 0 : request_of(ch);
        size_t old = request != 0 && c->receipt_count >= CATALOG_RECEIPTS_MAX;
        while (old < c->receipt_count && has_expired(ch, &c->receipts[old]))
                old++;
        c->receipt_count -= old;
        if (old > 0)
                memmove(c->receipts, c->receipts + old, c->receipt_count * sizeof *c->receipts);
        if (request == 0)
                return RQ_OK;
        catalog_receipt *receipts = reallocarray(c->receipts, c->receipt_count + 1, sizeof *receipts);
        if (receipts == NULL)
                return RQ_ENOMEM;
        c->receipts = receipts;
        receipts[c->receipt_count++] = (catalog_receipt) { request, ch->outcome->number, cluster_time_us(ch) };
        return RQ_OK;
}

/* Whether an earlier entry with this key has created, or dropped, a database of this name that still exists. This also
 * covers entries that have no receipt. */
static bool is_repeated(const change *ch, bool drops) {
        const database_catalog *c = ch->catalog;
        for (const catalog_entry *e = NULL; (e = catalog_next_named(c, ch->asked->name, e)) != NULL;) {
                if (ch->asked->key != 0 && (drops ? e->drop_key : e->create_key) == ch->asked->key) {
                        ch->outcome->number = e->number; /* of several, the oldest */
                        ch->outcome->repeated = true;
                }
        }
        return ch->outcome->repeated;
}

/* Whether one more database may be live under the name. */
static bool admit(const change *ch) {
        const database_catalog *c = ch->catalog;
        const char *name = ch->asked->name;
        const size_t most = has_rules_0_6(ch) ? DATABASES_MAX : DATABASES_MAX_0_5;
        if (find(c, DATABASE_LIVE, name, 0) != NULL)
                refuse(ch, ERROR_DATABASE_EXISTS, "the database \"%.64s\" already exists", name);
        else if (find(c, DATABASE_STAGED, name, 0) != NULL)
                refuse(ch, ERROR_DATABASE_EXISTS, "the database \"%.64s\" is being loaded: wait, or purge it", name);
        else if (c->present_count >= most)
                refuse(ch, ERROR_TOO_MANY_DATABASES, "the cluster has its limit of %zu databases: drop one first%s",
                       most, has_rules_0_6(ch) ? "" : ", or upgrade all nodes to version 0.6");
        return ch->outcome->error == ERROR_NONE;
}

static void create(const change *ch, bool forks) {
        database_catalog *c = ch->catalog;
        const Rq__CatalogChange *asked = ch->asked;
        const catalog_entry *source = forks ? catalog_find_live(c, asked->source) : NULL;
        if (is_repeated(ch, false) || !admit(ch))
                return;
        if (forks && source == NULL && strcmp(asked->source, DEFAULT_DATABASE_NAME) != 0) {
                refuse_missing(ch, "", database_name_is_valid(asked->source) ? asked->source : "");
                return;
        }
        const size_t most = has_rules_0_6(ch) ? CATALOG_ENTRIES_MAX : CATALOG_ENTRIES_MAX_0_5;
        if (c->count >= most) {
                refuse(ch, ERROR_TOO_MANY_DATABASES,
                       "the cluster has its limit of %zu databases, including dropped ones: purge those first", most);
                return;
        }
        const bool staged = !forks && asked->staged;
        catalog_entry e = {
                .number = ch->header->index, .state = staged ? DATABASE_STAGED : DATABASE_LIVE,
                .foreign_keys = !forks && asked->foreign_keys, .is_fork = forks,
                .source = source != NULL ? source->number : DEFAULT_DATABASE,
                .created_us = ch->header->clock_us, .expires_us = staged ? expiry_of(ch) : 0,
                .size_limit = asked->size_limit, .create_key = asked->key,
                .is_namespace = asked->is_namespace && has_rules_0_5(ch),
                .switches = changed_switches(ch, 0, 0),
        };
        (void) snprintf(e.name, sizeof e.name, "%s", asked->name);
        catalog_append(c, &e);
        ch->outcome->number = e.number;
}

/* The database that the change names. NULL: it is refused. */
static catalog_entry *target(const change *ch, database_state state) {
        static const char *const adjectives[] = {
                [DATABASE_LIVE] = "", [DATABASE_DROPPED] = "dropped ", [DATABASE_STAGED] = "staged ",
        };
        catalog_entry *e = find(ch->catalog, state, ch->asked->name, ch->asked->number);
        if (e == NULL)
                refuse_missing(ch, adjectives[state], ch->asked->name);
        else
                ch->outcome->number = e->number;
        return e;
}

static void drop(const change *ch) {
        catalog_entry *e = is_repeated(ch, true) ? NULL : target(ch, DATABASE_LIVE);
        if (e == NULL)
                return;
        e->state = DATABASE_DROPPED;
        e->dropped_us = ch->header->clock_us;
        e->dropped_index = ch->header->feature_level >= CATALOG_RULES_0_6 ? ch->header->index : 0;
        e->expires_us = expiry_of(ch);
        e->drop_key = ch->asked->key;
}

static void make_live(const change *ch, database_state from) {
        catalog_entry *e = target(ch, from);
        if (e == NULL || (from == DATABASE_DROPPED && !admit(ch)))
                return;
        e->state = DATABASE_LIVE;
        e->dropped_us = e->dropped_index = e->expires_us = 0;
}

static void set_limit(const change *ch) {
        catalog_entry *e = target(ch, DATABASE_LIVE);
        if (e != NULL)
                e->size_limit = ch->asked->size_limit;
}

static void set_switches(const change *ch) {
        const bool is_default = strcmp(ch->asked->name, DEFAULT_DATABASE_NAME) == 0;
        catalog_entry *e = is_default ? NULL : target(ch, DATABASE_LIVE);
        if (!is_default && e == NULL)
                return;
        uint32_t *switches = is_default ? &ch->catalog->default_switches : &e->switches;
        *switches = changed_switches(ch, *switches, ch->asked->switches_off);
}

static void purge(const change *ch) {
        database_catalog *c = ch->catalog;
        const char *name = ch->asked->name;
        size_t kept = 0;
        for (size_t i = 0; i < c->count; i++) {
                const catalog_entry *e = &c->entries[i];
                const bool goes = name[0] == '\0' ? e->state == DATABASE_DROPPED
                                                  : e->state != DATABASE_LIVE && is_named(e, name, ch->asked->number);
                if (!goes)
                        c->entries[kept++] = *e;
        }
        if (kept == c->count && name[0] != '\0')
                refuse_missing(ch, "dropped ", name);
        keep_entries(c, kept, ch->header);
}

static bool check_name(const change *ch) {
        const char *name = ch->asked->name;
        const Rq__CatalogChange__Operation operation = ch->asked->operation;
        const bool creates =
                operation == RQ__CATALOG_CHANGE__OPERATION__CREATE || operation == RQ__CATALOG_CHANGE__OPERATION__FORK;
        if (name[0] == '\0' && operation == RQ__CATALOG_CHANGE__OPERATION__PURGE)
                return true;
        if (!database_name_is_valid(name))
                refuse(ch, ERROR_INVALID_REQUEST,
                       "a database name has 1 to %d of the characters a-z, 0-9, - and _, and begins with a letter or "
                       "digit", DATABASE_NAME_BYTES_MAX);
        else if (strcmp(name, DEFAULT_DATABASE_NAME) == 0 && creates)
                refuse(ch, ERROR_DATABASE_EXISTS, "the database \"" DEFAULT_DATABASE_NAME "\" already exists");
        else if (strcmp(name, DEFAULT_DATABASE_NAME) == 0 && !sets_switches(ch))
                refuse(ch, ERROR_INVALID_REQUEST, "the default database cannot be dropped, and has no size limit");
        return ch->outcome->error == ERROR_NONE;
}

static void perform(const change *ch) {
        if (!check_name(ch) || has_receipt(ch))
                return;
        if (sets_switches(ch)) {
                set_switches(ch);
                return;
        }
        switch (ch->asked->operation) {
        case RQ__CATALOG_CHANGE__OPERATION__CREATE: create(ch, false); break;
        case RQ__CATALOG_CHANGE__OPERATION__FORK: create(ch, true); break;
        case RQ__CATALOG_CHANGE__OPERATION__DROP: drop(ch); break;
        case RQ__CATALOG_CHANGE__OPERATION__UNDROP: make_live(ch, DATABASE_DROPPED); break;
        case RQ__CATALOG_CHANGE__OPERATION__PUBLISH: make_live(ch, DATABASE_STAGED); break;
        case RQ__CATALOG_CHANGE__OPERATION__PURGE: purge(ch); break;
        case RQ__CATALOG_CHANGE__OPERATION__SET_LIMIT: set_limit(ch); break;
        default: refuse(ch, ERROR_INVALID_REQUEST, "unknown operation on a database"); break;
        }
}

/* Notes that the name has passed from one database to another, which invalidates positions in its change stream. */
static void note_name_holder(const change *ch) {
        const database_catalog *c = ch->catalog;
        const Rq__CatalogChange__Operation operation = ch->asked->operation;
        catalog_entry *holder = catalog_find(c, ch->outcome->number);
        bool has_namesake = false;
        if (holder == NULL || holder->state != DATABASE_LIVE || operation == RQ__CATALOG_CHANGE__OPERATION__SET_LIMIT ||
            sets_switches(ch))
                return;
        for (catalog_entry *e = NULL; (e = catalog_next_named(c, holder->name, e)) != NULL;) {
                if (e->state != DATABASE_DROPPED)
                        continue;
                has_namesake = true;
                e->took_name_index = 0;
                if (e->lost_name_index == 0)
                        e->lost_name_index = ch->header->index;
        }
        const bool follows_another =
                operation == RQ__CATALOG_CHANGE__OPERATION__UNDROP ? holder->lost_name_index != 0 : has_namesake;
        if (follows_another && holder->took_name_index == 0)
                holder->took_name_index = ch->header->index;
}

/* --- the access catalog ----------------------------------------------------------------------- */

static bool take_receipt(const change *ch) {
        const Rq__AccessReceipt *receipt = access_catalog_receipt(ch->catalog->access, ch->asked->access->key);
        if (receipt == NULL)
                return false;
        ch->outcome->repeated = true;
        ch->outcome->access_index = receipt->index;
        (void) snprintf(ch->outcome->token, sizeof ch->outcome->token, "%s", receipt->token);
        return true;
}

static rq_err change_access(const change *ch) {
        access_outcome outcome;
        const rq_err r = access_catalog_change(&ch->catalog->access, ch->catalog, ch->header, ch->asked->access,
                                               &outcome);
        ch->catalog->due_us = due_first_us(ch->catalog->due_us, outcome.due_us);
        if (r >= 0 && outcome.error != ERROR_NONE)
                refuse(ch, outcome.error, "%s", outcome.text);
        else if (r >= 0)
                ch->outcome->access_index = ch->header->index;
        return r;
}

/* Creates, forks, publishes or drops a database, and changes the access catalog: both or neither. */
static rq_err perform_with_access(const change *ch) {
        database_catalog *c = ch->catalog;
        const size_t count = c->count;
        const bool drops = ch->asked->operation == RQ__CATALOG_CHANGE__OPERATION__DROP;
        catalog_entry *changed = find(c, drops ? DATABASE_LIVE : DATABASE_STAGED, ch->asked->name, ch->asked->number);
        const catalog_entry before = changed != NULL ? *changed : (catalog_entry) {0};
        perform(ch);
        if (ch->outcome->repeated)
                (void) take_receipt(ch);
        if (ch->outcome->repeated || ch->outcome->error != ERROR_NONE)
                return RQ_OK;
        const rq_err r = change_access(ch);
        if (r >= 0 && ch->outcome->error == ERROR_NONE)
                return RQ_OK;
        c->count = count;
        if (changed != NULL)
                *changed = before;
        catalog_index_names(c);
        return r;
}

static rq_err restore_access(const change *ch) {
        RQ_CLEANUP(catalog_done) database_catalog later = {0};
        const rq_err r = catalog_decode(rq_bytes_of(ch->asked->later.data, ch->asked->later.len), &later);
        if (r == RQ_ENOMEM)
                return r;
        if (r < 0 || later.access == NULL) {
                refuse(ch, ERROR_INVALID_REQUEST, "malformed access catalog");
                return RQ_OK;
        }
        ch->outcome->access_index = ch->header->index;
        return access_catalog_restore(&ch->catalog->access, ch->catalog, ch->header, &later);
}

static rq_err dispatch(const change *ch) {
        database_catalog *c = ch->catalog;
        const Rq__CatalogChange *asked = ch->asked;
        const size_t count = c->count;
        if (record_clock_set_from_us(ch->header) != 0) /* catalog_advance() has done it */
                return RQ_OK;
        if (asked->operation == RQ__CATALOG_CHANGE__OPERATION__JUMP && ch->header->feature_level >= INDEX_JUMP_LEVEL) {
                if (ch->header->skipped == 0) /* else likewise */
                        refuse(ch, ERROR_UPGRADE_PENDING, "this needs version 0.7 on the witness too: upgrade it");
                return RQ_OK;
        }
        if (access_rights_are_stale(access_catalog_content(c->access),
                                    rq_bytes_of(asked->principal.data, asked->principal.len))) {
                refuse(ch, ERROR_STALE_RIGHTS, ACCESS_STALE_TEXT);
                return RQ_OK;
        }
        if (asked->operation == RQ__CATALOG_CHANGE__OPERATION__RESTORE_ACCESS)
                return restore_access(ch);
        if (asked->operation == RQ__CATALOG_CHANGE__OPERATION__CONFIRM_CLOCK &&
            ch->header->feature_level >= CLOCK_LEVEL) {
                c->clock.count = 0;
                return RQ_OK;
        }
        if (asked->access == NULL) {
                perform(ch);
                return c->count < count && c->access != NULL ? access_catalog_tidy(&c->access, c, ch->header) : RQ_OK;
        }
        if (asked->operation == RQ__CATALOG_CHANGE__OPERATION__DROP && ch->header->feature_level >= CATALOG_RULES_0_6)
                return perform_with_access(ch);
        switch (asked->operation) {
        case RQ__CATALOG_CHANGE__OPERATION__ACCESS: return take_receipt(ch) ? RQ_OK : change_access(ch);
        case RQ__CATALOG_CHANGE__OPERATION__CREATE:
        case RQ__CATALOG_CHANGE__OPERATION__FORK:
        case RQ__CATALOG_CHANGE__OPERATION__PUBLISH: return perform_with_access(ch);
        default: refuse(ch, ERROR_INVALID_REQUEST, "this operation cannot change the access catalog"); return RQ_OK;
        }
}

/* --- records ---------------------------------------------------------------------------------- */

bool catalog_record_forgets(const database_catalog *c, const record_header *header, const uint8_t *body) {
        enum { PRINCIPAL_FIELD = 4, STATEMENTS_FIELD = 16, HISTORY_FIELD = 25, ONLY_DEFAULT_FIELD = 50 };
        const rq_bytes entry = rq_bytes_of(body, header->kind == RECORD_SQL ? header->body_bytes : 0);
        rq_bytes principal = {0};
        bool forgets = false;
        uint32_t field;
        uint64_t number = 0;
        for (size_t at = 0; at < entry.size;) {
                rq_bytes bytes = {0};
                if (!wire_get_field(entry, &at, &field, &number, &bytes) || field == STATEMENTS_FIELD ||
                    (field == ONLY_DEFAULT_FIELD && number != 0))
                        return false;
                if (field == HISTORY_FIELD)
                        forgets = number == RQ__HISTORY_SWITCH__HISTORY_FORGET;
                if (field == PRINCIPAL_FIELD)
                        principal = bytes;
        }
        return forgets && (c->access == NULL || !access_rights_are_stale(access_catalog_content(c->access), principal));
}

enum { OPERATION_FIELD = 2, SWITCHES_ON_FIELD = 15, SWITCHES_OFF_FIELD = 16 };

rq_bytes catalog_purge_of_all(void) {
        static const uint8_t body[] = { OPERATION_FIELD << 3 | WIRE_VARINT, RQ__CATALOG_CHANGE__OPERATION__PURGE };
        return rq_bytes_of(body, sizeof body);
}

rq_bytes catalog_set_clock(void) {
        static const uint8_t body[] = { OPERATION_FIELD << 3 | WIRE_VARINT, RQ__CATALOG_CHANGE__OPERATION__SET_CLOCK };
        return rq_bytes_of(body, sizeof body);
}

/* 0: the body lacks the field, or is malformed. */
static uint64_t number_in(rq_bytes body, uint32_t wanted) {
        uint32_t field;
        uint64_t number = 0;
        rq_bytes bytes;
        for (size_t at = 0; at < body.size && wire_get_field(body, &at, &field, &number, &bytes);)
                if (field == wanted)
                        return number;
        return 0;
}

Rq__CatalogChange__Operation catalog_operation_of(rq_bytes body) {
        return (Rq__CatalogChange__Operation) number_in(body, OPERATION_FIELD);
}

uint32_t catalog_switches_of(rq_bytes body) {
        return (uint32_t) (number_in(body, SWITCHES_ON_FIELD) | number_in(body, SWITCHES_OFF_FIELD));
}

/* count: of the entries before the change. change_access() has already noted when new tokens are due. */
static void update_summary(const change *ch, size_t count) {
        database_catalog *c = ch->catalog;
        const bool only_adds = (c->count > count || ch->asked->operation == RQ__CATALOG_CHANGE__OPERATION__ACCESS) &&
                               access_catalog_altered_index(c->access) != ch->header->index;
        if (!only_adds)
                catalog_summarize(c);
        else if (c->count > count)
                catalog_summarize_entry(c, &c->entries[count]);
}

/* Protobuf reports a failed allocation like a malformed message, and only the latter is an outcome. */
static void *allocate(void *arg, size_t size) {
        void *memory = malloc(size > 0 ? size : 1);
        *(bool *) arg |= memory == NULL;
        return memory;
}

static void deallocate(void *arg, void *memory) {
        (void) arg;
        free(memory);
}

rq_err catalog_apply(database_catalog *c, const record_header *header, rq_bytes body, catalog_outcome *ret_outcome) {
        catalog_outcome outcome = {0};
        const size_t count = c->count;
        bool lacks_memory = false;
        ProtobufCAllocator allocator = { .alloc = allocate, .free = deallocate, .allocator_data = &lacks_memory };
        if (catalog_reserve(c, 1) < 0)
                return RQ_ENOMEM;
        Rq__CatalogChange *asked = rq__catalog_change__unpack(&allocator, body.size, body.data);
        const change ch = { .catalog = c, .header = header, .asked = asked, .outcome = &outcome };
        if (asked == NULL && lacks_memory)
                return RQ_ENOMEM;
        if (asked == NULL)
                refuse(&ch, ERROR_INVALID_REQUEST, "malformed change of the catalog");
        rq_err r = asked != NULL ? dispatch(&ch) : RQ_OK;
        if (asked != NULL && r >= 0 && outcome.error == ERROR_NONE && !outcome.repeated && has_rules_0_5(&ch)) {
                note_name_holder(&ch);
                r = update_receipts(&ch);
                if (r >= 0 && outcome.number != 0 && header->feature_level >= CATALOG_RULES_0_6)
                        r = catalog_events_add(c, header->index, asked->operation, outcome.number, asked->name);
        }
        if (asked != NULL && r >= 0)
                update_summary(&ch, count);
        rq__catalog_change__free_unpacked(asked, &allocator);
        if (r < 0)
                return r;
        if (outcome.error != ERROR_NONE)
                outcome.number = 0;
        outcome.hash = rq_hash_mix(rq_hash_mix(outcome.number, c->count), outcome.error == ERROR_NONE);
        if (c->access != NULL)
                outcome.hash = rq_hash_mix(outcome.hash, has_rules_0_6(&ch) ? access_catalog_hash(c->access)
                                                                            : access_catalog_hash_0_5(c->access));
        *ret_outcome = outcome;
        return RQ_OK;
}
