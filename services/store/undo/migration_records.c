#include "undo/migration_records.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/sql_ddl.h"
#include "sqlite/connection.h"

#define TABLE "rq_migrations"

bool is_migration_table(const catalog_table *t) { return t->rowid_is_key && sqlite3_stricmp(t->name, TABLE) == 0; }

static bool changes_schema(const planning *p, uint64_t index) {
        const uint64_t *requests = (const uint64_t *) (const void *) p->schema_requests.data;
        size_t at = p->schema_requests.size / sizeof *requests;
        while (at > 0 && requests[at - 1] > index)
                at--;
        return at > 0 && requests[at - 1] == index;
}

/* The first migration also creates the table itself. */
void migration_records_note_statement(planning *p, const change_item *statement) {
        RQ_CLEANUP(rq_freep) char *table = NULL;
        planning_note(p, sql_ddl_read_subject(statement->text, &table));
        if ((table == NULL || sqlite3_stricmp(table, TABLE) != 0) && !changes_schema(p, statement->index))
                planning_note(p, rq_buf_append(&p->schema_requests, &statement->index, sizeof statement->index));
}

static bool has_later_row(planning *p, sqlite3 *db, const row_change *c) {
        sqlite3_stmt *row = NULL;
        const int code = sqlite3_prepare_v2(db, "SELECT 1 FROM main." TABLE " WHERE _rowid_ > ?", -1, &row, NULL)
                                 ?: sqlite3_bind_int64(row, 1, c->from.rowid);
        const bool is_found = code == SQLITE_OK && sqlite3_step(row) == SQLITE_ROW;
        planning_note(p, connection_error(sqlite3_finalize(row) ?: code));
        return is_found;
}

bool migration_records_keep(planning *p, sqlite3 *db, const crossing *planned, char ret_why[static UNDO_WHY_BYTES]) {
        const row_change *c = &planned->change;
        if (p->is_branch || c->to.cells != NULL || !is_migration_table(c->layout->table))
                return false;
        const char *why = changes_schema(p, planned->index) ? "its schema changes stay"
                          : has_later_row(p, db, c)         ? "a later migration builds on it"
                                                            : NULL;
        if (why != NULL)
                (void) snprintf(ret_why, UNDO_WHY_BYTES, "the migration stays recorded, because %s. rqctl database "
                                "restore NAME --as-of %" PRIu64 " reverts it, and all later writes", why,
                                planned->index - 1);
        return why != NULL;
}
