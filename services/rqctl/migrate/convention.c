#include "migrate/convention.h"

#include <ctype.h>
#include <fnmatch.h>
#include <stdio.h>

#define DIGITS "0123456789"
#define BREAKPOINT "--> statement-breakpoint"
#define CHECKED_ROW(key, sum, failed) \
        "SELECT " key " AS key, NULL AS stamp, " sum " AS checksum, " failed " AS failed, "
#define ROW(key, failed) CHECKED_ROW(key, "NULL", failed)
#define ONE_FILE "0 AS through, 0 AS optional "

/* docs/internals/migration-conventions.md names the source of each tool's rules. */
const convention conventions[] = {
        { "drizzle", /* from version 1 */
          { { EVIDENCE_MARKER, "*/snapshot.json", NULL }, { EVIDENCE_ANY, NULL, BREAKPOINT } },
          .files = "*/migration.sql", .order = PART_LABEL, .allows_duplicates = true, .applies_late = true,
          .end_text = BREAKPOINT, .keeps_keys_off = true },
        { "drizzle",
          { { EVIDENCE_MARKER, "meta/_journal.json", NULL }, { EVIDENCE_ANY, NULL, BREAKPOINT } },
          .files = "*.sql", .journal = "meta/_journal.json", .order = PART_VERSION, .allows_duplicates = true,
          .end_text = BREAKPOINT, .keeps_keys_off = true,
          .history = { "__drizzle_migrations", "*,hash,created_at,*", PART_NUMBER,
                       "SELECT strftime('%Y%m%d%H%M%S', created_at / 1000, 'unixepoch') AS key, CAST(created_at AS "
                       "INTEGER) AS stamp, hash AS checksum, 0 AS failed, " ONE_FILE "FROM __drizzle_migrations",
                       .identifies_files = true } },
        { "prisma",
          { { EVIDENCE_MARKER, "migration_lock.toml", NULL }, { EVIDENCE_LAYOUT, NULL, "" } },
          .files = "*/migration.sql", .order = PART_LABEL, .allows_duplicates = true, .applies_late = true,
          .history = { "_prisma_migrations", "*,migration_name,*", PART_NAME,
                       CHECKED_ROW("migration_name", "checksum", "finished_at IS NULL") ONE_FILE
                       "FROM _prisma_migrations WHERE rolled_back_at IS NULL", .identifies_files = true } },
        { "diesel",
          { { EVIDENCE_LAYOUT, NULL, "" } },
          .files = "*/up.sql", .order = PART_PREFIX, .applies_late = true,
          .history = { "__diesel_schema_migrations", "*,version,*", PART_PREFIX,
                       ROW("version", "0") ONE_FILE "FROM __diesel_schema_migrations", .identifies_files = false } },
        { "flyway",
          { { EVIDENCE_LAYOUT, NULL, "" } },
          .files = "@([VB][0-9]*([0-9._])__*|V[0-9]*([0-9.])|R__*).sql", .is_recursive = true,
          .programs = "V[0-9]*([0-9._])__*.@(java|kt|scala|groovy|sh|bash|py|ps1|bat|cmd)",
          .repeatable = "R__*", .checkpoint_name = "B*", .order = PART_VERSION, .placeholders = PLACEHOLDERS_BRACES,
          .history = { "flyway_schema_history", "*,installed_rank,*", PART_VERSION,
                       CHECKED_ROW("version", "checksum", "NOT success")
                       "type LIKE '%BASELINE' AS through, type <> 'SQL' OR version IS NULL AS optional "
                       "FROM flyway_schema_history WHERE type NOT IN ('SCHEMA', 'DELETE') AND type NOT LIKE "
                       "'UNDO%' AND installed_rank IN (SELECT max(installed_rank) FROM flyway_schema_history GROUP BY "
                       "coalesce(version, description))", .identifies_files = false } },
        { "goose",
          { { EVIDENCE_MOST, NULL, "+goose up" } },
          .files = "+([0-9])_*.sql", .order = PART_VERSION, .up = "+gooseup", .down = "+goosedown*",
          .end_comment = "+goosestatementend", .placeholders = PLACEHOLDERS_ENVIRONMENT,
          .history = { "goose_db_version", "*,version_id,is_applied,*", PART_NUMBER,
                       ROW("version_id", "0") ONE_FILE "FROM goose_db_version WHERE is_applied AND version_id > 0 AND "
                       "id IN (SELECT max(id) FROM goose_db_version GROUP BY version_id)",
                       .identifies_files = false } },
        { "dbmate",
          { { EVIDENCE_MOST, NULL, "migrate:up" } },
          .files = "[0-9]*.sql", .order = PART_NAME, .applies_late = true,
          .up = "migrate:up*", .down = "migrate:down*", .has_many_sections = true,
          .history = { "schema_migrations", ",version,!(*dirty*)", PART_NUMBER,
                       ROW("version", "0") ONE_FILE "FROM schema_migrations", .identifies_files = false } },
        { "atlas",
          { { EVIDENCE_MARKER, "atlas.sum", NULL }, { EVIDENCE_ANY, NULL, "-- atlas:" },
            { EVIDENCE_ANY, NULL, "-- down.sql --" } },
          .files = "!(*.up).sql", .checkpoint_text = "-- atlas:checkpoint", .order = PART_NAME,
          .up = "migration.sql", .down = "down.sql", .has_many_sections = true, .has_directives = true,
          .history = { "atlas_schema_revisions", "*,applied,total,*", PART_PREFIX,
                       ROW("version", "applied < total AND NOT type & 4") "type & 1 AS through, 0 AS optional "
                       "FROM atlas_schema_revisions WHERE version NOT LIKE '.%'", .identifies_files = false } },
        { "wrangler",
          { { EVIDENCE_ANY, NULL, "-- Migration number:" }, { EVIDENCE_NEIGHBOR, "wrangler.toml", "d1_databases" },
            { EVIDENCE_NEIGHBOR, "wrangler.json", "d1_databases" },
            { EVIDENCE_NEIGHBOR, "wrangler.jsonc", "d1_databases" } },
          .files = "!(*.up).sql", .order = PART_NUMBER, .allows_duplicates = true, .applies_late = true,
          .history = { "d1_migrations", "*,name,*", PART_NAME, ROW("name", "0") ONE_FILE "FROM d1_migrations",
                       .identifies_files = true } },
        { "sqlx",
          { { EVIDENCE_NEIGHBOR, "Cargo.toml", "sqlx" }, { EVIDENCE_NEIGHBOR, "sqlx.toml", "" },
            { EVIDENCE_ANY, NULL, "-- no-transaction" } },
          .files = "+([0-9])_*.sql", .order = PART_VERSION, .applies_late = true,
          .history = { "_sqlx_migrations", "*,success,*", PART_NUMBER,
                       CHECKED_ROW("version", "lower(hex(checksum))", "NOT success") ONE_FILE
                       "FROM _sqlx_migrations", .identifies_files = false } },
        { "golang-migrate",
          { { EVIDENCE_LAYOUT, NULL, "" } },
          .files = "+([0-9])_*.up.*sql", .order = PART_VERSION,
          .history = { "schema_migrations", ",version,dirty,*", PART_NUMBER,
                       ROW("version", "dirty") "1 AS through, 0 AS optional FROM schema_migrations WHERE version >= 0",
                       .identifies_files = false } },
        { "plain", .files = "@(*.sql|*/migration.sql|*/up.sql)", .order = PART_VERSION },
};

const size_t convention_count = sizeof conventions / sizeof conventions[0];

bool convention_matches(const char *text, const char *pattern) {
        return pattern != NULL && fnmatch(pattern, text, FNM_EXTMATCH | FNM_CASEFOLD | FNM_PATHNAME) == 0;
}

/* Reads numbers with one of the separators between them, and joins them with periods. */
static bool read_numbers(const char *name, const char *separators, char text[static MIGRATION_VERSION_BYTES]) {
        size_t size = 0;
        for (size_t digits; (digits = strspn(name, DIGITS)) > 0; name += digits + 1) {
                for (; digits > 1 && name[0] == '0'; digits--)
                        name++;
                size += (size_t) snprintf(text + size, MIGRATION_VERSION_BYTES - size, "%s%.*s", size > 0 ? "." : "",
                                          (int) digits, name);
                if (size >= MIGRATION_VERSION_BYTES)
                        return false;
                if (name[digits] == '\0' || strchr(separators, name[digits]) == NULL)
                        break;
        }
        return size > 0;
}

/* rq_migrations stores versions, so their form cannot change. */
static bool read_version(const char *name, char text[static MIGRATION_VERSION_BYTES]) {
        const bool has_parts = convention_matches(name, "@(V+([0-9._])__*|20[0-9][0-9][-_][01][0-9][-_][0-3][0-9]*|"
                                                        "20[0-9][0-9][01][0-9][0-3][0-9][-_]*)");
        return read_numbers(name + (name[0] == 'V' || name[0] == 'v'), has_parts ? "._-" : ".", text);
}

static bool read_prefix(const char *name, char text[static MIGRATION_VERSION_BYTES]) {
        size_t size = 0;
        for (; *name != '\0' && *name != '_' && strcasecmp(name, ".sql") != 0; name++)
                if (*name != '-')
                        text[size++] = *name;
        text[size] = '\0';
        return size > 0;
}

bool convention_name_part(const char *name, name_part part, char text[static MIGRATION_VERSION_BYTES]) {
        char first[MIGRATION_VERSION_BYTES];
        (void) snprintf(first, sizeof first, "%.*s", (int) strcspn(name, "/"), name);
        text[0] = '\0';
        switch (part) {
        case PART_VERSION: return read_version(first, text);
        case PART_NUMBER: return read_numbers(first, "", text);
        case PART_PREFIX: return read_prefix(first, text);
        default: return snprintf(text, MIGRATION_VERSION_BYTES, "%s", first) > 0;
        }
}

/* Unicode's collation puts punctuation before digits, and ignores case at first. */
static int weight_of(char c) {
        static const char punctuation[] = " _-,;:!?.'\"()[]{}@*/\\&#%`^+<=>|~$";
        const char *place = strchr(punctuation, c);
        if (c == '\0')
                return -1;
        return place != NULL ? (int) (place - punctuation) : (int) sizeof punctuation + tolower((uint8_t) c);
}

int convention_compare(name_part part, const char *a, const char *b) {
        for (; part == PART_LABEL; a++, b++)
                if (*a == '\0' || weight_of(*a) != weight_of(*b))
                        return weight_of(*a) - weight_of(*b);
        return part == PART_VERSION || part == PART_NUMBER ? strverscmp(a, b) : strcmp(a, b);
}
