#include "undo/catalog.h"

#include <stdlib.h>
#include <strings.h>

#include "base/checksum.h"
#include "base/sql_scan.h"

/* Result columns of the pragmas. */
enum { TABLE_NAME = 1, TABLE_TYPE = 2, TABLE_WITHOUT_ROWID = 4 };
enum { COLUMN_NAME = 1, COLUMN_TYPE = 2, COLUMN_DEFAULT = 4, COLUMN_KEY = 5, COLUMN_HIDDEN = 6 };
enum { INDEX_NAME = 1, INDEX_ORIGIN = 3 };
enum { INDEXED_COLUMN = 1, INDEXED_COLLATION = 4, INDEXED_IS_KEY = 5 };
enum { LINK_SEQUENCE = 1, LINK_PARENT = 2, LINK_FROM = 3, LINK_TO = 4 };

typedef struct reader {
        sqlite3 *db;
        catalog *catalog;
        catalog_table *table;  /* the one being read */
        rq_buf key_positions;  /* key_position: of all tables */
        bool link_is_broken;   /* the last link names a table or column that doesn't exist */
        bool link_is_partial;  /* it names no columns, and has fewer than its parent's key so far */
} reader;

typedef struct key_position { const catalog_table *table; int position; uint32_t column; } key_position;

typedef int (*row_reader)(reader *r, sqlite3_stmt *row);

static const char *text_of(sqlite3_stmt *row, int column) {
        const char *text = (const char *) sqlite3_column_text(row, column);
        return text != NULL ? text : "";
}

static int run_pragma(reader *r, const char *pragma, const char *argument, row_reader read_row) {
        sqlite3_stmt *stmt = NULL;
        char *sql = argument != NULL ? sqlite3_mprintf("PRAGMA main.%s(%Q)", pragma, argument)
                                     : sqlite3_mprintf("PRAGMA main.%s", pragma);
        int code = sql != NULL ? sqlite3_prepare_v2(r->db, sql, -1, &stmt, NULL) : SQLITE_NOMEM;
        sqlite3_free(sql);
        while (code == SQLITE_OK && (code = sqlite3_step(stmt)) == SQLITE_ROW)
                code = read_row(r, stmt);
        (void) sqlite3_finalize(stmt);
        return code == SQLITE_DONE ? SQLITE_OK : code;
}

/* Makes room for one more element, doubling the capacity. NULL: out of memory. */
static void *grown(void *array, uint32_t count, size_t size) {
        const bool is_full = (count & (count - 1)) == 0;
        return is_full ? reallocarray(array, count == 0 ? 1 : 2 * (size_t) count, size) : array;
}

/* --- tables ------------------------------------------------------------------------------ */

static int read_table(reader *r, sqlite3_stmt *row) {
        catalog *c = r->catalog;
        const char *name = text_of(row, TABLE_NAME), *type = text_of(row, TABLE_TYPE);
        if (strcmp(type, "view") == 0 || sqlite3_strnicmp(name, "sqlite_", 7) == 0)
                return SQLITE_OK;
        catalog_table *tables = grown(c->tables, c->table_count, sizeof *tables);
        if (tables == NULL)
                return SQLITE_NOMEM;
        c->tables = tables;
        catalog_table *t = &tables[c->table_count];
        *t = (catalog_table) { .name = strdup(name), .has_rowid = sqlite3_column_int(row, TABLE_WITHOUT_ROWID) == 0,
                               .kind = strcmp(type, "virtual") == 0  ? CATALOG_VIRTUAL
                                       : strcmp(type, "shadow") == 0 ? CATALOG_SHADOW
                                                                     : CATALOG_ORDINARY };
        for (; *name != '\0'; name++)
                t->hash = rq_hash_mix(t->hash, (uint8_t) *name);
        c->table_count += t->name != NULL;
        return t->name != NULL ? SQLITE_OK : SQLITE_NOMEM;
}

/* sqlite.org/datatype3.html, section 3.1. ANY is taken as in a STRICT table. */
static catalog_affinity affinity_of(const char *type) {
        if (strcasestr(type, "INT") != NULL)
                return AFFINITY_NUMERIC;
        if (strcasestr(type, "CHAR") != NULL || strcasestr(type, "CLOB") != NULL || strcasestr(type, "TEXT") != NULL)
                return AFFINITY_TEXT;
        if (type[0] == '\0' || strcasestr(type, "BLOB") != NULL || strcasecmp(type, "ANY") == 0)
                return AFFINITY_NONE;
        if (strcasestr(type, "REAL") != NULL || strcasestr(type, "FLOA") != NULL || strcasestr(type, "DOUB") != NULL)
                return AFFINITY_REAL;
        return AFFINITY_NUMERIC;
}

static bool is_literal(const char *text) {
        const rq_bytes sql = rq_bytes_text(text);
        const size_t quote = text[0] == 'x' || text[0] == 'X' ? 1 : 0, digits = strspn(text, "+-");
        if (text[quote] == '\'')
                return sql_scan_skip_quoted(sql, quote) == sql.size;
        if (digits <= 1 && strspn(text + digits, "0123456789.") > 0)
                return digits + strspn(text + digits, "0123456789.") == sql.size;
        return sql_word_is(sql, "NULL") || sql_word_is(sql, "TRUE") || sql_word_is(sql, "FALSE");
}

static int read_column(reader *r, sqlite3_stmt *row) {
        catalog_table *t = r->table;
        catalog_column *columns = grown(t->columns, t->column_count, sizeof *columns);
        if (columns == NULL)
                return SQLITE_NOMEM;
        t->columns = columns;
        const key_position key = { t, sqlite3_column_int(row, COLUMN_KEY), t->column_count };
        catalog_column *column = &columns[t->column_count++];
        *column = (catalog_column) { .name = strdup(text_of(row, COLUMN_NAME)), .in_key = key.position > 0,
                                     .affinity = affinity_of(text_of(row, COLUMN_TYPE)),
                                     .generated = sqlite3_column_int(row, COLUMN_HIDDEN) != 0,
                                     .is_virtual = sqlite3_column_int(row, COLUMN_HIDDEN) == 2 };
        t->rowid_is_key |= column->in_key && t->has_rowid; /* unless the key turns out to have an index */
        const char *value = sqlite3_column_type(row, COLUMN_DEFAULT) != SQLITE_NULL ? text_of(row, COLUMN_DEFAULT)
                                                                                    : "NULL";
        if (is_literal(value) && (column->default_literal = strdup(value)) == NULL)
                return SQLITE_NOMEM;
        if (column->name == NULL || (column->in_key && rq_buf_append(&r->key_positions, &key, sizeof key) < 0))
                return SQLITE_NOMEM;
        return SQLITE_OK;
}

static int read_key_collation(reader *r, sqlite3_stmt *row) {
        const int number = sqlite3_column_int(row, INDEXED_COLUMN);
        if (sqlite3_column_int(row, INDEXED_IS_KEY) == 0 || number < 0 || (uint32_t) number >= r->table->column_count)
                return SQLITE_OK;
        catalog_column *column = &r->table->columns[number];
        if (column->key_collation == NULL)
                column->key_collation = strdup(text_of(row, INDEXED_COLLATION));
        return column->key_collation != NULL ? SQLITE_OK : SQLITE_NOMEM;
}

static int read_index(reader *r, sqlite3_stmt *row) {
        if (strcmp(text_of(row, INDEX_ORIGIN), "pk") != 0)
                return SQLITE_OK;
        r->table->rowid_is_key = false;
        return run_pragma(r, "index_xinfo", text_of(row, INDEX_NAME), read_key_collation);
}

static int read_details(reader *r, catalog_table *t) {
        static const char *const rowid_names[] = { "_rowid_", "rowid", "oid" };
        const char *suffix = strrchr(t->name, '_');
        r->table = t;
        if (t->kind == CATALOG_VIRTUAL)
                return SQLITE_OK;
        if (t->kind == CATALOG_SHADOW && suffix != NULL)
                t->owner = catalog_named(r->catalog, rq_bytes_of(t->name, (size_t) (suffix - t->name)));
        if (t->owner == NULL)
                t->kind = CATALOG_ORDINARY;
        const int code = run_pragma(r, "table_xinfo", t->name, read_column);
        for (size_t i = 0; i < 3 && code == SQLITE_OK && t->has_rowid && t->rowid_name == NULL; i++)
                if (catalog_column_of(t, rowid_names[i]) < 0)
                        t->rowid_name = rowid_names[i];
        return code == SQLITE_OK ? run_pragma(r, "index_list", t->name, read_index) : code;
}

/* --- foreign keys -------------------------------------------------------------------------- */

static int key_column(const reader *r, const catalog_table *t, int position) {
        const key_position *keys = (const key_position *) (const void *) r->key_positions.data;
        for (size_t i = 0; i < r->key_positions.size / sizeof *keys; i++)
                if (keys[i].table == t && keys[i].position == position)
                        return (int) keys[i].column;
        return -1;
}

static int read_collation(const reader *r, const catalog_table *parent, catalog_link_column *column) {
        const char *collation = NULL;
        const int code = sqlite3_table_column_metadata(r->db, "main", parent->name,
                                                       parent->columns[column->parent].name, NULL, &collation, NULL,
                                                       NULL, NULL);
        if (code != SQLITE_OK)
                return code;
        column->ignores_case = strcasecmp(collation, "NOCASE") == 0;
        column->ignores_trailing_spaces = strcasecmp(collation, "RTRIM") == 0;
        return SQLITE_OK;
}

static void drop_broken_link(reader *r) {
        if (r->link_is_broken || r->link_is_partial)
                free(r->catalog->links[--r->catalog->link_count].columns);
        r->link_is_broken = r->link_is_partial = false;
}

static int read_link_column(reader *r, sqlite3_stmt *row) {
        catalog *c = r->catalog;
        const int sequence = sqlite3_column_int(row, LINK_SEQUENCE);
        if (sequence == 0) {
                drop_broken_link(r);
                catalog_link *links = grown(c->links, c->link_count, sizeof *links);
                if (links == NULL)
                        return SQLITE_NOMEM;
                c->links = links;
                links[c->link_count++] = (catalog_link) {
                        .child = r->table, .parent = catalog_named(c, rq_bytes_text(text_of(row, LINK_PARENT))),
                };
        }
        catalog_link *link = &c->links[c->link_count - 1];
        const int child = catalog_column_of(link->child, text_of(row, LINK_FROM)),
                  parent = link->parent == NULL ? -1
                           : sqlite3_column_type(row, LINK_TO) == SQLITE_NULL
                                   ? key_column(r, link->parent, sequence + 1)
                                   : catalog_column_of(link->parent, text_of(row, LINK_TO));
        r->link_is_partial = sqlite3_column_type(row, LINK_TO) == SQLITE_NULL &&
                             key_column(r, link->parent, sequence + 2) >= 0;
        r->link_is_broken |= child < 0 || parent < 0;
        if (child < 0 || parent < 0)
                return SQLITE_OK;
        catalog_link_column *columns = grown(link->columns, link->column_count, sizeof *columns);
        if (columns == NULL)
                return SQLITE_NOMEM;
        link->columns = columns;
        uint32_t at = link->column_count++;
        for (; at > 0 && columns[at - 1].parent > (uint32_t) parent; at--)
                columns[at] = columns[at - 1];
        columns[at] = (catalog_link_column) { .child = (uint32_t) child, .parent = (uint32_t) parent };
        return read_collation(r, link->parent, &columns[at]);
}

/* --- the catalog ----------------------------------------------------------------------------- */

static int by_name(const void *a, const void *b) {
        return sqlite3_stricmp(((const catalog_table *) a)->name, ((const catalog_table *) b)->name);
}

int undo_catalog_read(sqlite3 *db, catalog *ret_catalog) {
        catalog *c = ret_catalog;
        reader r = { .db = db, .catalog = c };
        *c = (catalog) {0};
        /* A connection only notices that its copy of the schema is out of date when it runs a statement. */
        int code = sqlite3_exec(db, "SELECT 1 FROM main.sqlite_schema LIMIT 1", NULL, NULL, NULL);
        if (code == SQLITE_OK)
                code = run_pragma(&r, "table_list", NULL, read_table);
        if (c->table_count > 0)
                qsort(c->tables, c->table_count, sizeof *c->tables, by_name);
        for (uint32_t i = 0; i < c->table_count && code == SQLITE_OK; i++)
                code = read_details(&r, &c->tables[i]);
        for (uint32_t i = 0; i < c->table_count && code == SQLITE_OK; i++) {
                r.table = &c->tables[i];
                if (r.table->kind == CATALOG_ORDINARY)
                        code = run_pragma(&r, "foreign_key_list", r.table->name, read_link_column);
                drop_broken_link(&r);
        }
        for (uint32_t i = 0; i < c->link_count && code == SQLITE_OK; i++) {
                c->tables[c->links[i].child - c->tables].is_linked = true;
                c->tables[c->links[i].parent - c->tables].is_linked = true;
        }
        rq_buf_done(&r.key_positions);
        return code;
}

void catalog_clear(catalog *c) {
        for (uint32_t i = 0; i < c->table_count; i++) {
                for (uint32_t k = 0; k < c->tables[i].column_count; k++) {
                        free(c->tables[i].columns[k].name);
                        free(c->tables[i].columns[k].key_collation);
                        free(c->tables[i].columns[k].default_literal);
                }
                free(c->tables[i].columns);
                free(c->tables[i].name);
        }
        for (uint32_t i = 0; i < c->link_count; i++)
                free(c->links[i].columns);
        free(c->tables);
        free(c->links);
        *c = (catalog) {0};
}

static int compare_name(const void *key, const void *element) {
        const rq_bytes *name = key;
        const char *other = ((const catalog_table *) element)->name;
        const size_t size = strlen(other), shared = name->size < size ? name->size : size;
        const int order = shared > 0 ? sqlite3_strnicmp((const char *) name->data, other, (int) shared) : 0;
        return order != 0 ? order : (name->size > size) - (name->size < size);
}

const catalog_table *catalog_named(const catalog *c, rq_bytes name) {
        return c->table_count > 0 ? bsearch(&name, c->tables, c->table_count, sizeof *c->tables, compare_name) : NULL;
}

int catalog_column_of(const catalog_table *t, const char *name) {
        for (uint32_t i = 0; i < t->column_count; i++)
                if (sqlite3_stricmp(t->columns[i].name, name) == 0)
                        return (int) i;
        return -1;
}
