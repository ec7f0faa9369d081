/* A kind of record has its level in the table of proto/record.c. A body may need a higher one: a new field or
 * operation gets a row here, and a line in the function for its kind. */
#include "admission/features.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "access_record.h"
#include "catalog.h"
#include "load_chunk.h"
#include "log_entry.pb-c.h"

static const feature plain        = { BASE_LEVEL,             "this can be done" },
                     loads        = { LOADS_AND_GROUPS_LEVEL, "loads can be used" },
                     groups       = { LOADS_AND_GROUPS_LEVEL, "queued writes and BEGIN can be used" },
                     steps        = { STEPS_LEVEL,            "a transaction can span several requests" },
                     keys         = { KEYS_LEVEL,             "a write can have an idempotency key" },
                     new_tables   = { STEPS_LEVEL,            "a load can be limited to a new table" },
                     sessions     = { SESSIONS_LEVEL,         "sessions can be used" },
                     libsql       = { SESSIONS_LEVEL,         "vectors and ALTER COLUMN ... TO can be used" },
                     key_uses     = { KEY_USES_LEVEL,         "a load can record who used its key" },
                     foreign_keys = { FOREIGN_KEYS_LEVEL,     "foreign keys can be switched" },
                     databases    = { DATABASES_LEVEL,        "named databases can be used" },
                     grants       = { ACCESS_LEVEL,           "access control can be used" },
                     id_floors    = { ID_FLOORS_LEVEL,        "transactions can be concurrent" },
                     set_clock    = { CLOCK_LEVEL,            "the cluster's clock can be reset or confirmed" },
                     index_jumps  = { INDEX_JUMP_LEVEL,       "old positions in the log can be invalidated" };

static bool is_word_byte(char c) { return isalnum((unsigned char) c) || c == '_' || (unsigned char) c >= 0x80; }

static bool begins_at(const char *text, size_t size, size_t at, const char *word) {
        const size_t length = strlen(word);
        return at + length <= size && (at == 0 || !is_word_byte(text[at - 1])) &&
               strncasecmp(text + at, word, length) == 0;
}

static unsigned count_word(const char *text, size_t size, const char *word) {
        const size_t length = strlen(word);
        unsigned count = 0;
        for (size_t i = 0; i + length <= size; i++)
                count += begins_at(text, size, i, word) && (i + length == size || !is_word_byte(text[i + length]));
        return count;
}

static bool says(const char *text, size_t size, const char *word) { return count_word(text, size, word) > 0; }

/* Whether a function is called whose name begins so. */
static bool calls(const char *text, size_t size, const char *beginning) {
        for (size_t i = 0; i + strlen(beginning) < size; i++) {
                if (!begins_at(text, size, i, beginning))
                        continue;
                while (i < size && is_word_byte(text[i]))
                        i++;
                while (i < size && isspace((unsigned char) text[i]))
                        i++;
                if (i < size && text[i] == '(')
                        return true;
        }
        return false;
}

/* Whether a statement opens a transaction. Nothing but these two does. */
static bool opens_transaction(ProtobufCBinaryData sql) {
        const char *text = (const char *) sql.data;
        return says(text, sql.len, "BEGIN") || says(text, sql.len, "SAVEPOINT");
}

/* Whether it is SQL of libSQL that version 0.2 lacks: vectors, and ALTER TABLE t ALTER COLUMN c TO c TEXT. */
static bool is_of_libsql(ProtobufCBinaryData sql) {
        const char *text = (const char *) sql.data;
        return calls(text, sql.len, "vector") || calls(text, sql.len, "libsql_vector_idx") ||
               (count_word(text, sql.len, "ALTER") > 1 && says(text, sql.len, "TO"));
}

static feature needed_by_sql(rq_bytes body, rq_arena *arena) {
        const Rq__SqlEntry *entry = rq__sql_entry__unpack(rq_arena_allocator(arena), body.size, body.data);
        if (entry == NULL) /* the store judges an entry that can't be decoded */
                return plain;
        for (size_t i = 0; i < entry->n_steps; i++)
                if (entry->steps[i]->n_floors > 0)
                        return id_floors;
        if (entry->foreign_keys != RQ__FOREIGN_KEYS_SWITCH__FOREIGN_KEYS_STAY)
                return foreign_keys;
        if (entry->session != NULL)
                return sessions;
        for (size_t i = 0; i < entry->n_statements; i++)
                if (is_of_libsql(entry->statements[i]->sql))
                        return libsql;
        if (entry->n_steps > 0)
                return steps;
        if (entry->idempotency != NULL)
                return keys;
        for (size_t i = 0; i < entry->n_groups; i++)
                if (entry->groups[i]->key.len > 0)
                        return keys;
        if (entry->n_groups > 0)
                return groups;
        for (size_t i = 0; i < entry->n_statements; i++)
                if (opens_transaction(entry->statements[i]->sql))
                        return groups;
        return plain;
}

static feature needed_by_chunk(rq_bytes body) {
        load_chunk chunk;
        rq_bytes data;
        if (load_chunk_decode(body, &chunk, &data) < 0 || (!chunk.only_new && chunk.key.size == 0))
                return loads;
        return !key_use_is_empty(chunk.use) ? key_uses : chunk.key.size > 0 ? keys : new_tables;
}

static feature needed_by_change(rq_bytes body) {
        const uint32_t level = setting_level(catalog_switches_of(body));
        if (level > DATABASES_LEVEL)
                return (feature) { level, "this setting of a database can be used" };
        switch (catalog_operation_of(body)) {
        case RQ__CATALOG_CHANGE__OPERATION__SET_CLOCK:
        case RQ__CATALOG_CHANGE__OPERATION__CONFIRM_CLOCK: return set_clock;
        case RQ__CATALOG_CHANGE__OPERATION__JUMP: return index_jumps;
        default: return databases;
        }
}

static feature needed_by_body(uint8_t kind, rq_bytes body, rq_arena *arena) {
        switch (kind) {
        case RECORD_SQL: return needed_by_sql(body, arena);
        case RECORD_LOAD_CHUNK: return needed_by_chunk(body);
        case RECORD_ABORT_GROUP: return loads;
        case RECORD_CATALOG: return needed_by_change(body);
        default: return plain;
        }
}

static feature higher(feature a, feature b) { return b.level > a.level ? b : a; }

feature feature_needed(uint8_t kind, rq_bytes body, rq_arena *arena) {
        database_record inner = { .kind = kind, .body = body };
        feature needed = record_uses_access(kind, body) ? grants : plain;
        if (kind != RECORD_DATABASE || database_record_decode(body, &inner) >= 0)
                needed = higher(needed, needed_by_body(inner.kind, inner.body, arena));
        if (kind == RECORD_DATABASE)
                needed = higher(needed, databases);
        needed = higher(needed, (feature) { record_kind_level(inner.kind), plain.what });
        return higher(needed, (feature) { record_kind_level(kind), plain.what });
}
