/* The settings of a database (docs/databases.md), declared in one table. Creation, forks, archives, restores, the
 * status and rqctl iterate it.
 *
 * A new switch belongs in the catalog. It needs a row in the table, its route in proto/http_routes.h, and its
 * option and command in rqctl's commands.toml. No I/O. Any thread may call. */
#ifndef RQ_DATABASE_SETTINGS_H
#define RQ_DATABASE_SETTINGS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"

/* The catalog stores a switch as the bit of this number, so the order never changes. */
typedef enum setting_id {
        DB_SETTING_FOREIGN_KEYS,
        DB_SETTING_SIZE_LIMIT,
        DB_SETTING_CHANGES,
        DB_SETTING_HISTORY,
        DB_SETTING_CONCURRENT,
        DB_SETTING_READ_ONLY,
        DB_SETTING_IMMEDIATE,
        DB_SETTING_COUNT,
} setting_id;

typedef enum setting_type {
        SETTING_TYPE_SWITCH, /* 0 or 1. PUT on its route sets it, and DELETE clears it */
        SETTING_TYPE_LIMIT,  /* bytes, or 0 for none. PUT takes {"NAME":BYTES}. The default database has none */
        SETTING_TYPE_MODE,   /* stored as a switch, but written as the name of a transaction_mode. PUT takes
                              * {"NAME":"MODE"} */
} setting_type;

/* What a plain BEGIN does. Users make this one choice. It is stored in two switches, DB_SETTING_CONCURRENT and
 * DB_SETTING_IMMEDIATE, because the first is older than the choice, and still has its own name and route. */
typedef enum transaction_mode {
        TRANSACTIONS_DEFERRED,
        TRANSACTIONS_IMMEDIATE,
        TRANSACTIONS_CONCURRENT,
        TRANSACTION_MODES,
} transaction_mode;

extern const char *const transaction_mode_names[TRANSACTION_MODES];
#define TRANSACTION_MODE_CHOICES "deferred, immediate or concurrent"

typedef struct setting_row {
        const char *name;  /* in JSON */
        const char *route; /* after /databases/NAME */
        const char *flag;  /* of rqctl database create. NULL: it cannot be chosen at creation */
        setting_type type;
        uint32_t level;    /* the feature level that changing it needs */
        uint64_t initial;  /* in a new named database */
        bool in_catalog;   /* otherwise in the database's own state */
        bool is_inherited; /* by a fork */
} setting_row;

extern const setting_row setting_table[DB_SETTING_COUNT];

/* What a write to a database with DB_SETTING_READ_ONLY is told. Idempotency records contain it. */
#define READ_ONLY_TEXT "the database is read-only: an administrator can allow writes with rqctl database read-only"

/* A set of settings has one bit for each. */
static inline uint32_t setting_bit(setting_id id) { return UINT32_C(1) << id; }

/* DB_SETTING_COUNT: there is none. */
setting_id setting_named(const char *name);

/* Whether a new database, or a fork, can be given a value. A fork copies its source's own state. */
bool setting_is_option(setting_id id, bool of_fork);

/* The feature level that changing all of this set needs. 0 for an empty one. */
uint32_t setting_level(uint32_t set);

/* The set of switches that the catalog has at this feature level. All are initially off. */
uint32_t setting_catalog_switches(uint32_t level);

/* A set of switches after a change. Turning on one transaction mode turns off the other. */
uint32_t setting_change_switches(uint32_t switches, uint32_t on, uint32_t off);

/* The values of some settings. {0} has none. */
typedef struct database_settings {
        uint32_t known;
        uint64_t values[DB_SETTING_COUNT];
} database_settings;

static inline bool settings_have(const database_settings *s, setting_id id) {
        return (s->known & setting_bit(id)) != 0;
}

/* The initial value, if it is not known. */
uint64_t settings_get(const database_settings *s, setting_id id);
void settings_set(database_settings *s, setting_id id, uint64_t value);

transaction_mode settings_transaction_mode(const database_settings *s);
/* Sets both switches. False: no mode has this name, or it is NULL. */
bool settings_set_transaction_mode(database_settings *s, const char *name);

/* Takes the values that s lacks from other: all of them, or those that a fork inherits. */
void settings_merge(database_settings *s, const database_settings *other);
void settings_inherit(database_settings *s, const database_settings *source);

/* Appends a member to an open JSON object, or begins one in an empty buffer. Errors: RQ_ENOMEM. */
rq_err settings_put_json(const database_settings *s, setting_id id, rq_buf *object);

/* The set of the catalog's switches that are known to have this value. */
uint32_t settings_catalog_switches(const database_settings *s, bool value);

#endif
