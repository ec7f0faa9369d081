#include "read/foreign_key_report.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/json_text.h"
#include "database/declared_keys.h"

enum {
        LISTED_BYTES_MAX = 20 * 1024, /* of each list; it ends with the item that reaches this size */
        LISTED_MAX       = 100,
        NAME_BYTES_MAX   = 256,       /* longer names and messages are cut */
        ITEM_BYTES_MAX   = 6 * 1024,  /* about; a key's further columns are left out */
        ROWIDS_MAX       = 5,
};

typedef struct list {
        rq_buf json;
        uint64_t count; /* including the items that were left out */
} list;

typedef struct report {
        sqlite3 *db;
        uint64_t tables, violations;
        list violated, malformed;
        bool no_memory;
} report;

/* The rows of a table that violate one of its foreign keys. */
typedef struct key_tally {
        uint64_t rows;
        size_t rowid_count;
        int64_t rowids[ROWIDS_MAX];
} key_tally;

static void report_done(report *r) {
        rq_buf_done(&r->violated.json);
        rq_buf_done(&r->malformed.json);
}

static void finalize(sqlite3_stmt **stmt) { (void) sqlite3_finalize(*stmt); }

static void note(report *r, rq_err result) { r->no_memory |= result < 0; }

static void put_text(report *r, list *l, const char *before, const void *text) {
        r->no_memory |= text == NULL;
        note(r, rq_buf_append_text(&l->json, before));
        if (text != NULL)
                note(r, json_text_append(&l->json, rq_bytes_of(text, strnlen(text, NAME_BYTES_MAX))));
}

/* Counts an item, and begins its object. False: the list is full. */
static bool begin_item(report *r, list *l, const char *table) {
        if (l->count++ >= LISTED_MAX || l->json.size >= LISTED_BYTES_MAX)
                return false;
        put_text(r, l, l->count > 1 ? ",{\"table\":" : "{\"table\":", table);
        return true;
}

/* Prepares a PRAGMA about a table. */
static int prepare(const report *r, const char *pragma, const char *table, sqlite3_stmt **ret_stmt) {
        char *sql = sqlite3_mprintf("PRAGMA main.%s(%Q)", pragma, table);
        const int code = sql != NULL ? sqlite3_prepare_v2(r->db, sql, -1, ret_stmt, NULL) : SQLITE_NOMEM;
        sqlite3_free(sql);
        return code & 0xff;
}

/* The columns of PRAGMA foreign_key_list, which has a row for each column of each key, and of foreign_key_check. */
enum { LIST_ID = 0, LIST_SEQUENCE = 1, LIST_PARENT = 2, LIST_COLUMN = 3, CHECK_ROWID = 1, CHECK_ID = 3 };

/* Lists the key on whose first row `keys` stands, and steps past its last row. Returns the code of that step. */
static int list_key(report *r, const char *table, sqlite3_stmt *keys, const key_tally *tally) {
        list *l = &r->violated;
        const bool listed = tally->rows > 0 && begin_item(r, l, table);
        const char *before = ",\"columns\":[";
        int code = SQLITE_ROW;
        if (listed)
                put_text(r, l, ",\"parent\":", sqlite3_column_text(keys, LIST_PARENT));
        do {
                if (listed && l->json.size < LISTED_BYTES_MAX + ITEM_BYTES_MAX)
                        put_text(r, l, before, sqlite3_column_text(keys, LIST_COLUMN));
                before = ",";
                code = sqlite3_step(keys);
        } while (code == SQLITE_ROW && sqlite3_column_int(keys, LIST_SEQUENCE) > 0);
        r->violations += tally->rows;
        if (!listed)
                return code;
        note(r, rq_buf_printf(&l->json, "],\"rows\":%" PRIu64 ",\"rowids\":[", tally->rows));
        for (size_t i = 0; i < tally->rowid_count; i++)
                note(r, rq_buf_printf(&l->json, "%s%" PRId64, i > 0 ? "," : "", tally->rowids[i]));
        note(r, rq_buf_append_text(&l->json, "]}"));
        return code;
}

static int count_violations(sqlite3_stmt *check, key_tally *tallies, size_t key_count) {
        int code = SQLITE_OK;
        while ((code = sqlite3_step(check)) == SQLITE_ROW) {
                const size_t id = (size_t) sqlite3_column_int(check, CHECK_ID);
                if (id >= key_count)
                        return SQLITE_INTERNAL;
                key_tally *tally = &tallies[id];
                tally->rows++;
                if (tally->rowid_count < ROWIDS_MAX && sqlite3_column_type(check, CHECK_ROWID) != SQLITE_NULL)
                        tally->rowids[tally->rowid_count++] = sqlite3_column_int64(check, CHECK_ROWID);
        }
        return code;
}

static int list_violations(report *r, const char *table, sqlite3_stmt *check) {
        RQ_CLEANUP(finalize) sqlite3_stmt *keys = NULL;
        size_t key_count = 0;
        int code = prepare(r, "foreign_key_list", table, &keys);
        if (code != SQLITE_OK)
                return code;
        while ((code = sqlite3_step(keys)) == SQLITE_ROW)
                key_count += sqlite3_column_int(keys, LIST_SEQUENCE) == 0;
        RQ_CLEANUP(rq_freep) key_tally *tallies = calloc(key_count + 1, sizeof *tallies);
        if (tallies == NULL)
                return SQLITE_NOMEM;
        if (code == SQLITE_DONE)
                code = count_violations(check, tallies, key_count);
        if (code == SQLITE_DONE)
                code = sqlite3_step(keys); /* from the start */
        for (size_t id = 0; code == SQLITE_ROW && id < key_count; id++)
                code = list_key(r, table, keys, &tallies[id]);
        return code == SQLITE_DONE ? SQLITE_OK : code & 0xff;
}

/* SQLite doesn't prepare the check of a table that has a key whose parent columns are missing or not unique. */
static int check_table(report *r, const char *table) {
        RQ_CLEANUP(finalize) sqlite3_stmt *check = NULL;
        char fault[DECLARED_KEYS_TEXT_BYTES];
        int code = declared_keys_find_fault(r->db, table, fault);
        if (code == SQLITE_OK)
                code = prepare(r, "foreign_key_check", table, &check);
        if (code != SQLITE_OK && code != SQLITE_ERROR)
                return code;
        if ((fault[0] != '\0' || code == SQLITE_ERROR) && begin_item(r, &r->malformed, table)) {
                put_text(r, &r->malformed, ",\"error\":", fault[0] != '\0' ? fault : sqlite3_errmsg(r->db));
                note(r, rq_buf_append_text(&r->malformed.json, "}"));
        }
        return code == SQLITE_OK ? list_violations(r, table, check) : SQLITE_OK;
}

static int visit_tables(report *r, bool check) {
        RQ_CLEANUP(finalize) sqlite3_stmt *tables = NULL;
        int code = sqlite3_prepare_v2(r->db, DECLARED_KEYS_TABLES_SQL " ORDER BY 1", -1, &tables, NULL);
        while (code == SQLITE_OK && (code = sqlite3_step(tables)) == SQLITE_ROW) {
                const char *table = (const char *) sqlite3_column_text(tables, 0);
                r->tables++;
                code = table == NULL ? SQLITE_NOMEM : check ? check_table(r, table) : SQLITE_OK;
        }
        return code == SQLITE_DONE ? SQLITE_OK : code & 0xff;
}

static void put_list(report *r, const char *name, const list *l, rq_buf *out) {
        note(r, rq_buf_printf(out, ",\"%s_count\":%" PRIu64 ",\"%s\":[", name, l->count, name));
        note(r, rq_buf_append_bytes(out, rq_buf_bytes(&l->json)));
        note(r, rq_buf_append_text(out, "]"));
}

int foreign_key_report(sqlite3 *db, const foreign_key_question *question, rq_buf *out) {
        RQ_CLEANUP(report_done) report r = { .db = db };
        const int code = visit_tables(&r, question->check);
        if (code != SQLITE_OK)
                return code;
        note(&r, rq_buf_printf(out, "{\"enforced\":%s,\"tables\":%" PRIu64 ",\"index\":%" PRIu64,
                               question->enforced ? "true" : "false", r.tables, question->index));
        if (question->check) {
                note(&r, rq_buf_printf(out, ",\"violations\":%" PRIu64, r.violations));
                put_list(&r, "violated_keys", &r.violated, out);
                put_list(&r, "malformed_tables", &r.malformed, out);
        }
        note(&r, rq_buf_append_text(out, "}\n"));
        return r.no_memory ? SQLITE_NOMEM : SQLITE_OK;
}
