#include "undo/step_runner.h"

#include "base/cleanup.h"

void step_runner_done(step_runner *r) {
        for (size_t i = 0; i < PLAN_SLOTS; i++)
                (void) sqlite3_finalize(RQ_TAKE(r->shapes[i].statement, NULL));
}

static void put_name(sqlite3_str *sql, const char *before, rq_bytes name) {
        sqlite3_str_appendf(sql, "%s\"%.*w\"", before, (int) name.size, (const char *) name.data);
}

/* Columns to compare form a row value, because SQLite limits the depth of an expression. The plus sign keeps it from
 * searching by them, and from converting the parameter. */
static bool put_statement(sqlite3_str *sql, change_reader *in, bool inserts) {
        static const char *const openers[] = { " SET ", " WHERE ", " AND (+" }, *const joints[] = { ", ", " AND ",
                                                                                                    ", +" };
        unsigned counts[PLAN_USES] = {0};
        rq_bytes column, collation;
        for (uint8_t use; change_get_byte(in, &use); counts[use]++) {
                if (use >= PLAN_USES || !change_get_bytes(in, &column) || !change_get_bytes(in, &collation))
                        return false;
                put_name(sql, counts[use] > 0 ? joints[use] : inserts ? "(" : openers[use], column);
                sqlite3_str_appendall(sql, inserts || use == PLAN_SAME ? "" : " = ?");
                if (collation.size > 0)
                        put_name(sql, " COLLATE ", collation);
        }
        for (unsigned i = 0, count = counts[inserts ? PLAN_SET : PLAN_SAME]; i < count; i++)
                sqlite3_str_appendf(sql, "%s?%s", i > 0 ? ", " : inserts ? ") VALUES(" : ") IS (",
                                    i + 1 == count ? ")" : "");
        return inserts || counts[PLAN_KEY] > 0;
}

/* A client can send a plan, so it must not reach SQLite's own tables, or those that are not in the schema. */
static int check_table(sqlite3 *db, rq_bytes table) {
        char *name = sqlite3_mprintf("%.*s", (int) table.size, (const char *) table.data);
        const int code = name == NULL ? SQLITE_NOMEM
                         : sqlite3_strnicmp(name, "sqlite_", 7) == 0
                                 ? SQLITE_FORMAT
                                 : sqlite3_table_column_metadata(db, "main", name, NULL, NULL, NULL, NULL, NULL, NULL);
        sqlite3_free(name);
        return code;
}

static int take_shape(step_runner *r, uint64_t slot, change_reader *in) {
        static const char *const verbs[] = { "INSERT OR ABORT INTO main.", "UPDATE OR ABORT main.",
                                             "DELETE FROM main." };
        rq_bytes table;
        uint8_t kind;
        if (!change_get_byte(in, &kind) || kind < CHANGE_INSERT || kind > CHANGE_DELETE ||
            !change_get_bytes(in, &table))
                return SQLITE_FORMAT;
        sqlite3_str *sql = sqlite3_str_new(NULL);
        put_name(sql, verbs[kind - CHANGE_INSERT], table);
        const bool is_whole = put_statement(sql, in, kind == CHANGE_INSERT);
        char *text = sqlite3_str_finish(sql);
        (void) sqlite3_finalize(RQ_TAKE(r->shapes[slot].statement, NULL));
        r->shapes[slot].inserts = kind == CHANGE_INSERT;
        int code = !is_whole ? SQLITE_FORMAT : text == NULL ? SQLITE_NOMEM : check_table(r->functions->db, table);
        if (code == SQLITE_OK)
                code = sqlite3_prepare_v3(r->functions->db, text, -1, SQLITE_PREPARE_PERSISTENT,
                                          &r->shapes[slot].statement, NULL);
        sqlite3_free(text);
        return code;
}

int step_bind(sqlite3_stmt *stmt, int number, change_cell cell) {
        const void *data = cell.bytes.size > 0 ? (const void *) cell.bytes.data : "";
        switch (cell.kind) {
        case VALUE_INTEGER: return sqlite3_bind_int64(stmt, number, cell.integer);
        case VALUE_REAL: return sqlite3_bind_double(stmt, number, cell.real);
        case VALUE_TEXT: return sqlite3_bind_text64(stmt, number, data, cell.bytes.size, SQLITE_STATIC, SQLITE_UTF8);
        case VALUE_BLOB: return sqlite3_bind_blob64(stmt, number, data, cell.bytes.size, SQLITE_STATIC);
        default: return sqlite3_bind_null(stmt, number);
        }
}

static int take_step(step_runner *r, uint64_t slot, change_reader *in) {
        sqlite3_stmt *stmt = r->shapes[slot].statement;
        change_cell cell;
        uint64_t name;
        int code = stmt != NULL && change_get_word(in, &name) ? SQLITE_OK : SQLITE_FORMAT;
        for (int i = 1, count = sqlite3_bind_parameter_count(stmt); code == SQLITE_OK && i <= count; i++)
                code = change_get_cell(in, NULL, &cell) ? step_bind(stmt, i, cell) : SQLITE_FORMAT;
        if (code != SQLITE_OK)
                return code;
        if (r->capture != NULL)
                capture_crossing(r->capture, name);
        r->functions->steps = 0; /* each row has the whole step budget */
        writer_functions_begin_statement(r->functions, stmt, false);
        (void) sqlite3_step(stmt);
        writer_functions_end_statement(r->functions);
        if (sqlite3_reset(stmt) != SQLITE_OK)
                return sqlite3_extended_errcode(r->functions->db);
        return r->shapes[slot].inserts || sqlite3_changes64(r->functions->db) == 1 ? SQLITE_OK : SQLITE_NOTFOUND;
}

int step_runner_take(step_runner *r, rq_bytes record) {
        change_reader in = { .bytes = record, .at = 1 };
        uint64_t slot;
        if (!change_get_number(&in, &slot) || slot >= PLAN_SLOTS)
                return SQLITE_FORMAT;
        return record.data[0] == PLAN_SHAPE  ? take_shape(r, slot, &in)
               : record.data[0] == PLAN_STEP ? take_step(r, slot, &in)
                                             : SQLITE_FORMAT;
}
