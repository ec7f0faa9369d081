#include "membership/feature_level.h"

#include <ctype.h>
#include <stdio.h>

#include "access_record.h"
#include "load_chunk.h"
#include "log_entry.pb-c.h"
#include "membership/old_copies.h"
#include "record.h"

enum { MEMBER_TEXT_MAX = 200 };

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

static uint32_t needed_by_sql(rq_bytes body, rq_arena *arena) {
        const Rq__SqlEntry *entry = rq__sql_entry__unpack(rq_arena_allocator(arena), body.size, body.data);
        if (entry == NULL) /* the store judges an entry that can't be decoded */
                return BASE_LEVEL;
        if (entry->foreign_keys != RQ__FOREIGN_KEYS_SWITCH__FOREIGN_KEYS_STAY)
                return FOREIGN_KEYS_LEVEL;
        if (entry->session != NULL)
                return SESSIONS_LEVEL;
        for (size_t i = 0; i < entry->n_statements; i++)
                if (is_of_libsql(entry->statements[i]->sql))
                        return SESSIONS_LEVEL;
        if (entry->n_steps > 0 || entry->idempotency != NULL)
                return STEPS_LEVEL;
        for (size_t i = 0; i < entry->n_groups; i++)
                if (entry->groups[i]->key.len > 0)
                        return STEPS_LEVEL;
        if (entry->n_groups > 0)
                return LOADS_AND_GROUPS_LEVEL;
        for (size_t i = 0; i < entry->n_statements; i++)
                if (opens_transaction(entry->statements[i]->sql))
                        return LOADS_AND_GROUPS_LEVEL;
        return BASE_LEVEL;
}

uint32_t feature_level_needed(uint8_t kind, rq_bytes body, rq_arena *arena) {
        if (record_uses_access(kind, body))
                return ACCESS_LEVEL;
        if (kind == RECORD_CATALOG || kind == RECORD_DATABASE)
                return DATABASES_LEVEL;
        if (kind == RECORD_SQL)
                return needed_by_sql(body, arena);
        load_chunk chunk;
        rq_bytes data;
        if (kind == RECORD_LOAD_CHUNK && load_chunk_decode(body, &chunk, &data) >= 0 &&
            (chunk.only_new || chunk.key.size > 0))
                /* Older versions do not know these flags. */
                return key_use_is_empty(chunk.use) ? STEPS_LEVEL : KEY_USES_LEVEL;
        return kind == RECORD_LOAD_CHUNK || kind == RECORD_ABORT_GROUP ? LOADS_AND_GROUPS_LEVEL
                                                                       : BASE_LEVEL;
}

/* The lowest level that a member has said, this node included. *ret_oldest: the id of that member. */
static uint32_t lowest(const consensus *c, const char **ret_oldest) {
        const membership *m = driver_membership(c->driver, NULL);
        uint32_t level = PEER_FEATURE_LEVEL;
        *ret_oldest = c->identity.node_id;
        for (uint32_t i = 0; m != NULL && i < m->count; i++) {
                const uint32_t said = old_copies_level_of(c, &m->members[i].disk_uuid);
                if (said == 0 || said >= level || m->members[i].witness) /* it runs no SQL */
                        continue;
                level = said;
                *ret_oldest = m->members[i].node_id;
        }
        return level;
}

const member *feature_level_lacks_witness(const consensus *c, const membership *m) {
        for (uint32_t i = 0; i < m->count; i++)
                if (membership_raft_id(&m->members[i].disk_uuid) != c->raft_id && !m->members[i].witness &&
                    old_copies_level_of(c, &m->members[i].disk_uuid) < WITNESS_LEVEL)
                        return &m->members[i];
        return NULL;
}

void feature_level_update(consensus *c) {
        const char *oldest;
        const uint32_t level = lowest(c, &oldest);
        c->state_dirty |= level != driver_feature_level(c->driver); /* the gateways are to know */
        driver_set_feature_level(c->driver, level);
}

rq_err feature_level_admit(const consensus *c, uint8_t kind, rq_bytes body) {
        if (driver_feature_level(c->driver) >= ACCESS_LEVEL) /* the entry need not be decoded */
                return RQ_OK;
        const uint32_t needed = feature_level_needed(kind, body, c->arena);
        rq_arena_reset(c->arena);
        return needed > driver_feature_level(c->driver) ? RQ_EVERSION : RQ_OK;
}

void feature_level_say_why(const consensus *c, char *text, size_t size) {
        const char *oldest;
        const uint32_t level = lowest(c, &oldest);
        static const char *const what[] = {
                [LOADS_AND_GROUPS_LEVEL] = "loads, queued writes and BEGIN",
                [STEPS_LEVEL] = "transactions of several requests and writes with a key",
                [SESSIONS_LEVEL] = "sessions, vectors and ALTER COLUMN ... TO",
                [FOREIGN_KEYS_LEVEL] = "foreign keys can be switched or databases created",
                [ACCESS_LEVEL] = "access control can be used",
        };
        const uint32_t next = level < ACCESS_LEVEL ? level + 1 : level;
        (void) snprintf(text, size,
                        "all members must run a version of feature level %d before %s: node \"%.*s\" "
                        "runs one of level %u, or did when it was last there",
                        (int) next, what[next],
                        MEMBER_TEXT_MAX, oldest, level);
}
