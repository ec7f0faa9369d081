#include "sqlite/needs.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "access.h"
#include "core/allowed.h"
#include "core/pragmas.h"
#include "feature_levels.h"
#include "sqlite/sqlite_uses.h"

/* An element of needs.tables: u8 privileges, u32 size of the name, the name. */
enum { ELEMENT_HEAD_BYTES = 5, SHOWN_NAME_BYTES_MAX = 128 };

static rq_bytes name_at(const uint8_t *element) {
        return rq_bytes_of(element + ELEMENT_HEAD_BYTES, rq_get_u32(element + 1));
}

static size_t element_bytes(const uint8_t *element) { return ELEMENT_HEAD_BYTES + name_at(element).size; }

/* --- recording -------------------------------------------------------------------- */

void needs_recorder_reset(needs_recorder *r) {
        r->seen = (needs) { .has_barriers = r->with_barriers };
        r->tables.size = 0;
        r->out_of_memory = false;
}

void needs_recorder_done(needs_recorder *r) { rq_buf_done(&r->tables); }

static void need_on_table(needs_recorder *r, const char *table, unsigned privileges) {
        const rq_bytes name = rq_bytes_text(table);
        r->seen.on_tables |= privileges;
        for (size_t at = 0; at < r->tables.size; at += element_bytes(r->tables.data + at))
                if (rq_bytes_equal(name_at(r->tables.data + at), name)) {
                        r->tables.data[at] |= (uint8_t) privileges;
                        return;
                }
        if (rq_buf_reserve(&r->tables, ELEMENT_HEAD_BYTES + name.size) < 0) {
                r->out_of_memory = true;
                return;
        }
        uint8_t *element = r->tables.data + r->tables.size;
        element[0] = (uint8_t) privileges;
        rq_put_u32(element + 1, (uint32_t) name.size);
        memcpy(element + ELEMENT_HEAD_BYTES, name.data, name.size);
        r->tables.size += element_bytes(element);
        r->seen.tables = rq_buf_bytes(&r->tables);
}

static bool is_among(const char *name, const char *const *names) {
        for (; *names != NULL; names++)
                if (strcasecmp(name, *names) == 0)
                        return true;
        return false;
}

static bool is_public_pragma(const needs_recorder *r, const char *name) {
        static const char *const of_0_5[] = {
                "application_id", "collation_list", "compile_options", "database_list", "defer_foreign_keys",
                "encoding", "foreign_key_list", "foreign_keys", "ignore_check_constraints", "index_info", "index_list",
                "index_xinfo", "journal_mode", "legacy_alter_table", "recursive_triggers", "schema_version",
                "table_info", "table_list", "table_xinfo", "user_version", NULL,
        };
        return r->level < SQL_RULES_0_6 ? is_among(name, of_0_5) : pragma_shows_no_data(name);
}

static unsigned needed_by_pragma(const needs_recorder *r, const char *name, const char *value) {
        const pragma_verdict verdict = pragma_judge(name, value, false, false, r->level);
        if (verdict.act == PRAGMA_SET && verdict.setting == SETTING_FOREIGN_KEYS)
                return 0; /* the writes that follow are checked instead (docs/internals/access.md#what-sql-needs) */
        if (verdict.act == PRAGMA_SET) /* turning defer_foreign_keys off forgets the violations so far */
                return pragma_relaxes_constraints(verdict.setting, verdict.on) ||
                       (verdict.setting == SETTING_DEFER_FOREIGN_KEYS && !verdict.on) ? PRIVILEGE_SCHEMA : 0;
        if (verdict.act != PRAGMA_RUN)
                return 0;
        if (value != NULL && pragma_first(name) == FIRST_STORES)
                return PRIVILEGE_SCHEMA;
        return is_public_pragma(r, name) ? 0 : PRIVILEGE_SELECT;
}

static void note_table_function(needs_recorder *r, const char *name, unsigned privileges) {
        static const char *const pure[] = {
                "generate_series", "json_each", "json_tree", "jsonb_each", "jsonb_tree", NULL,
        };
        if (strcasecmp(name, "vector_top_k") == 0)
                r->seen.searches_vectors = true;
        else if (!is_among(name, pure) && !(strncasecmp(name, "pragma_", 7) == 0 && is_public_pragma(r, name + 7)))
                r->seen.database |= privileges;
}

static void note_table(needs_recorder *r, const char *name, unsigned privileges, int flags) {
        needs *n = &r->seen;
        n->may_reveal |= (flags & USE_VIRTUAL) != 0;
        if (flags & USE_IN_TEMP) /* the session may have had more rights when it made a virtual table */
                n->database |= flags & USE_VIRTUAL ? PRIVILEGE_SCHEMA : 0;
        else if (flags & USE_EPONYMOUS)
                note_table_function(r, name, privileges);
        else if (strncasecmp(name, "sqlite_", 7) != 0)
                need_on_table(r, name, privileges);
        else if (strcasecmp(name, "sqlite_master") != 0 || privileges != PRIVILEGE_SELECT)
                n->database |= privileges;
}

static void note_function(needs *n, const char *name) {
        n->may_reveal |= !allowed_brief_function(name) || strcasecmp(name, "abs") == 0 || strcasecmp(name, "sum") == 0;
        if (strcasecmp(name, "rtreecheck") == 0) /* it reads the table that its argument names */
                n->database |= PRIVILEGE_SELECT;
        if (strcasecmp(name, "optimize") == 0) /* a command of FTS3 */
                n->database |= PRIVILEGE_SCHEMA;
}

static unsigned needed_on_table(int use) {
        switch (use) {
        case USE_READ: return PRIVILEGE_SELECT;
        case USE_INSERT: return PRIVILEGE_INSERT;
        case USE_UPDATE:
        case USE_OVERWRITE: return PRIVILEGE_UPDATE;
        case USE_DELETE: return PRIVILEGE_DELETE;
        case USE_COMMAND:
        case USE_ALTER: return PRIVILEGE_SCHEMA;
        default: return 0;
        }
}

static bool needs_database_schema(int use, int flags) {
        switch (use) {
        /* Even temporary ones can expose or change any table. */
        case SQLITE_CREATE_TRIGGER:
        case SQLITE_CREATE_TEMP_TRIGGER:
        case SQLITE_CREATE_VTABLE:
        case USE_TEMP_TRIGGER:
        case USE_MAINTAIN:
                return true;
        case SQLITE_CREATE_TABLE:
        case SQLITE_CREATE_VIEW:
        case SQLITE_DROP_TABLE:
        case SQLITE_DROP_TRIGGER:
        case SQLITE_DROP_VIEW:
        case SQLITE_DROP_VTABLE:
        case USE_RENAME:
        case USE_FOREIGN_KEY:
                return (flags & USE_IN_TEMP) == 0;
        default:
                return false;
        }
}

bool needs_is_view_read(int use, int flags) {
        return use == USE_READ && (flags & (USE_VIEW | USE_IN_TEMP | USE_INDIRECT)) == USE_VIEW;
}

int needs_note(needs_recorder *r, int use, const char *name, const char *second, int flags) {
        needs *n = &r->seen;
        if (flags & USE_INDIRECT) /* it has the schema's authority */
                return SQLITE_OK;
        if (use == USE_BEGIN)
                needs_recorder_reset(r);
        else if (needs_database_schema(use, flags))
                n->database |= PRIVILEGE_SCHEMA;
        else if (needed_on_table(use) != 0)
                note_table(r, name, needed_on_table(use), flags);
        else if (use == SQLITE_CREATE_INDEX || use == SQLITE_DROP_INDEX)
                note_table(r, second, PRIVILEGE_SCHEMA, flags);
        else if (use == SQLITE_PRAGMA)
                n->database |= needed_by_pragma(r, name, second);
        else if (use == USE_FUNCTION)
                note_function(n, name);
        else if (use == SQLITE_RECURSIVE) /* whether it ends may depend on a value */
                n->may_reveal = true;

        if (!needs_is_view_read(use, flags))
                return SQLITE_OK;
        n->reads_view = true;
        return r->with_barriers ? USE_BARRIER : SQLITE_OK;
}

needs *needs_copy(const needs *n) {
        needs *copy = malloc(sizeof *copy + n->tables.size);
        if (copy == NULL)
                return NULL;
        *copy = *n;
        copy->tables.data = n->tables.size > 0 ? memcpy(copy + 1, n->tables.data, n->tables.size) : NULL;
        return copy;
}

/* --- comparing -------------------------------------------------------------------- */

/* The size of a long name's beginning, which ends between two characters. */
static int shown_bytes(rq_bytes name) {
        size_t size = name.size;
        if (size > SHOWN_NAME_BYTES_MAX)
                for (size = SHOWN_NAME_BYTES_MAX; size > 0 && (name.data[size] & 0xc0) == 0x80;)
                        size--;
        return (int) size;
}

static const char *text_of(rq_bytes name) { return name.size > 0 ? (const char *) name.data : ""; }

/* table: NULL for the database. missing: 0 if any privilege would do. */
static bool deny(const rq_bytes *table, unsigned missing, const rights *r, char denial[static DENIAL_BYTES]) {
        char list[80] = "any privilege", object[SHOWN_NAME_BYTES_MAX + 16] = "this database";
        if (missing & PRIVILEGE_SCHEMA)
                missing &= ~(unsigned) PRIVILEGES_OF_ROWS;
        const bool several = (missing & (missing - 1)) != 0;
        int size = missing == 0 ? 0 : snprintf(list, sizeof list, "the privilege%s", several ? "s" : "");
        for (unsigned p = 1; p <= missing; p <<= 1)
                if (missing & p)
                        size += snprintf(list + size, sizeof list - (size_t) size, "%s %s",
                                         missing & (p - 1) ? "," : "", privilege_name(p));
        if (table != NULL)
                (void) snprintf(object, sizeof object, "table \"%.*s\"", shown_bytes(*table), text_of(*table));
        const rq_bytes user = access_subject_name(r->user);
        (void) snprintf(denial, DENIAL_BYTES, "not authorized: user \"%.*s\" lacks %s on %s", shown_bytes(user),
                        text_of(user), list, object);
        return false;
}

bool need_is_met(const rq_bytes *table, unsigned privileges, const rights *r, char denial[static DENIAL_BYTES]) {
        const unsigned missing = privileges & ~(table != NULL ? rights_on_table(r, *table) : rights_on_database(r));
        return missing == 0 || deny(table, missing, r, denial);
}

bool needs_are_met(const needs *n, const rights *r, char denial[static DENIAL_BYTES]) {
        if (((n->database | n->on_tables) & ~rights_on_database(r)) != 0) {
                if (!need_is_met(NULL, n->database, r, denial))
                        return false;
                for (size_t at = 0; at < n->tables.size; at += element_bytes(n->tables.data + at)) {
                        const rq_bytes table = name_at(n->tables.data + at);
                        if (!need_is_met(&table, n->tables.data[at], r, denial))
                                return false;
                }
        }
        return rights_have_any(r) || deny(NULL, 0, r, denial);
}
