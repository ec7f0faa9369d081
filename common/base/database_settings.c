#include "base/database_settings.h"

#include <inttypes.h>
#include <string.h>

const setting_row setting_table[DB_SETTING_COUNT] = {
        [DB_SETTING_FOREIGN_KEYS] = { "foreign_keys", "/db/foreign-keys", "--no-foreign-keys", SETTING_TYPE_SWITCH,
                                      .level = 5, .initial = true, .is_inherited = true },
        [DB_SETTING_SIZE_LIMIT]   = { "size_limit", "/size-limit", "--size-limit", SETTING_TYPE_LIMIT,
                                      .level = 5, .in_catalog = true, .is_inherited = true },
        [DB_SETTING_CHANGES]      = { "changes", "/db/changes", NULL, SETTING_TYPE_SWITCH,
                                      .level = 3 },
        [DB_SETTING_HISTORY]      = { "history", "/db/history", NULL, SETTING_TYPE_SWITCH,
                                      .level = 4, .initial = true, .is_inherited = true },
        [DB_SETTING_CONCURRENT]   = { "concurrent", "/db/concurrent", "--concurrent", SETTING_TYPE_SWITCH,
                                      .level = 7, .in_catalog = true, .is_inherited = true },
        [DB_SETTING_READ_ONLY]    = { "read_only", "/db/read-only", NULL, SETTING_TYPE_SWITCH,
                                      .level = 7, .in_catalog = true },
        [DB_SETTING_IMMEDIATE]    = { "transactions", "/db/transactions", "--transactions", SETTING_TYPE_MODE,
                                      .level = 8, .in_catalog = true, .is_inherited = true },
};

const char *const transaction_mode_names[TRANSACTION_MODES] = {
        [TRANSACTIONS_DEFERRED]   = "deferred",
        [TRANSACTIONS_IMMEDIATE]  = "immediate",
        [TRANSACTIONS_CONCURRENT] = "concurrent",
};

setting_id setting_named(const char *name) {
        setting_id id = 0;
        while (id < DB_SETTING_COUNT && strcmp(setting_table[id].name, name) != 0)
                id++;
        return id;
}

bool setting_is_option(setting_id id, bool of_fork) {
        return setting_table[id].flag != NULL && (setting_table[id].in_catalog || !of_fork);
}

uint32_t setting_level(uint32_t set) {
        uint32_t level = 0;
        for (setting_id id = 0; id < DB_SETTING_COUNT; id++)
                if ((set & setting_bit(id)) != 0 && setting_table[id].level > level)
                        level = setting_table[id].level;
        return level;
}

uint32_t setting_catalog_switches(uint32_t level) {
        uint32_t set = 0;
        for (setting_id id = 0; id < DB_SETTING_COUNT; id++) {
                const setting_row *row = &setting_table[id];
                if (row->in_catalog && row->type != SETTING_TYPE_LIMIT && row->level <= level)
                        set |= setting_bit(id);
        }
        return set;
}

uint32_t setting_change_switches(uint32_t switches, uint32_t on, uint32_t off) {
        const uint32_t concurrent = setting_bit(DB_SETTING_CONCURRENT), immediate = setting_bit(DB_SETTING_IMMEDIATE);
        off |= (on & concurrent) != 0 ? immediate : (on & immediate) != 0 ? concurrent : 0;
        return (switches | on) & ~off;
}

uint64_t settings_get(const database_settings *s, setting_id id) {
        return settings_have(s, id) ? s->values[id] : setting_table[id].initial;
}

void settings_set(database_settings *s, setting_id id, uint64_t value) {
        s->known |= setting_bit(id);
        s->values[id] = value;
}

transaction_mode settings_transaction_mode(const database_settings *s) {
        return settings_get(s, DB_SETTING_CONCURRENT) != 0  ? TRANSACTIONS_CONCURRENT
               : settings_get(s, DB_SETTING_IMMEDIATE) != 0 ? TRANSACTIONS_IMMEDIATE
                                                            : TRANSACTIONS_DEFERRED;
}

bool settings_set_transaction_mode(database_settings *s, const char *name) {
        for (transaction_mode mode = 0; name != NULL && mode < TRANSACTION_MODES; mode++) {
                if (strcmp(transaction_mode_names[mode], name) != 0)
                        continue;
                settings_set(s, DB_SETTING_CONCURRENT, mode == TRANSACTIONS_CONCURRENT);
                settings_set(s, DB_SETTING_IMMEDIATE, mode == TRANSACTIONS_IMMEDIATE);
                return true;
        }
        return false;
}

static void take(database_settings *s, const database_settings *other, bool only_inherited) {
        for (setting_id id = 0; id < DB_SETTING_COUNT; id++)
                if (!settings_have(s, id) && settings_have(other, id) &&
                    (setting_table[id].is_inherited || !only_inherited))
                        settings_set(s, id, other->values[id]);
}

void settings_merge(database_settings *s, const database_settings *other) { take(s, other, false); }
void settings_inherit(database_settings *s, const database_settings *source) { take(s, source, true); }

rq_err settings_put_json(const database_settings *s, setting_id id, rq_buf *object) {
        const char *before = object->size > 0 ? "," : "{", *name = setting_table[id].name;
        const uint64_t value = settings_get(s, id);
        if (setting_table[id].type == SETTING_TYPE_MODE)
                return rq_buf_printf(object, "%s\"%s\":\"%s\"", before, name,
                                     transaction_mode_names[settings_transaction_mode(s)]);
        return setting_table[id].type == SETTING_TYPE_SWITCH
                       ? rq_buf_printf(object, "%s\"%s\":%s", before, name, value != 0 ? "true" : "false")
                       : rq_buf_printf(object, "%s\"%s\":%" PRIu64, before, name, value);
}

uint32_t settings_catalog_switches(const database_settings *s, bool value) {
        uint32_t set = 0;
        for (setting_id id = 0; id < DB_SETTING_COUNT; id++)
                if (settings_have(s, id) && (s->values[id] != 0) == value)
                        set |= setting_bit(id);
        return set & setting_catalog_switches(UINT32_MAX);
}
