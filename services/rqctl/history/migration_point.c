/* rq_migrations has the second in which a migration was applied, and the history has the requests of that second that
 * inserted into it. Counting back from the last one gives the request, and the state before it confirms that. */
#include "history/migration_point.h"

#include <inttypes.h>

#include "base/cleanup.h"
#include "client/sql/node_sql.h"
#include "history/summary.h"
#include "task/reply.h"

enum { NUMBER_BYTES = 24 };

/* A row of rq_migrations. */
typedef struct record {
        uint64_t id;         /* 0: there is none */
        uint64_t from_last;  /* its position among the rows of that second, from 1 for the last */
        char time[TIME_TEXT_BYTES];
} record;

/* as_of 0: now. *ret_row: the first cell of the first row; NULL: there is no row, or no rq_migrations. */
static bool query(fleet_job *job, uint64_t as_of, const rq_buf *sql, reply *r, const json_value **ret_row) {
        RQ_CLEANUP(rq_buf_done) rq_buf path = {0};
        const rq_err e = as_of != 0 ? rq_buf_printf(&path, "db/query?complete=false&as_of=%" PRIu64 "&q=", as_of)
                                    : rq_buf_append_text(&path, "db/query?q=");
        if (e < 0 || rq_url_escape(&path, rq_buf_bytes(sql)) < 0)
                return fleet_fail(job, ERROR_NONE, "out of memory");
        if (!job_get(job, rq_buf_bytes(&path), &r->answer))
                return false;
        if (answer_tree_read(&r->tree, &r->answer.body, JSON_NO_BLOBS, &r->root) != RQ_OK)
                return fleet_fail(job, ERROR_NONE, "the response is not the expected JSON");
        const json_value *result = document_first(r->root, "results"), *row = document_first(result, "values");
        *ret_row = row != NULL ? row->first : NULL;
        return document_is(json_member(result, "error"), "no such table: rq_migrations") ||
               (fleet_check(job, r->root) && fleet_check(job, result));
}

/* As in file names, leading zeros of a version don't count. */
static bool read_record(fleet_job *job, const char *migration, uint64_t as_of, record *ret_record) {
        RQ_CLEANUP(reply_done) reply r = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf sql = {0};
        const json_value *id = NULL;
        if (rq_buf_append_text(&sql, "SELECT id, applied_at, (SELECT count(*) FROM rq_migrations WHERE id >= m.id AND "
                                     "applied_at = m.applied_at) FROM rq_migrations AS m, (SELECT ") < 0 ||
            node_sql_quote(&sql, rq_bytes_text(migration)) < 0 ||
            rq_buf_append_text(&sql, " AS wanted) WHERE name = wanted OR (version <> '' AND ltrim(version, '0') = "
                                     "ltrim(wanted, '0')) ORDER BY id LIMIT 1") < 0)
                return fleet_fail(job, ERROR_NONE, "out of memory");
        if (!query(job, as_of, &sql, &r, &id))
                return false;
        *ret_record = (record) {0};
        if (id == NULL || id->next == NULL)
                return true;
        *ret_record = (record) { .id = document_number(id), .from_last = document_number(id->next->next) };
        (void) snprintf(ret_record->time, sizeof ret_record->time, "%.*s", TEXT_OF(id->next->text));
        return true;
}

/* The listed request with the highest index below this one, or NULL. */
static const json_value *request_before(const json_value *summary, uint64_t index) {
        const json_value *found = NULL;
        for (const json_value *r = document_first(summary, "largest"); r != NULL; r = r->next)
                if (number_of(r, "index") < index && number_of(r, "index") > number_of(found, "index"))
                        found = r;
        return found;
}

/* A summary lists only so many requests, the later ones first, so the search continues below the last that it has. */
static bool search(fleet_job *job, const char *migration, const record *applied, uint64_t *ret_index) {
        char to[TIME_TEXT_BYTES + NUMBER_BYTES];
        uint64_t inserted = 0, index = UINT64_MAX;
        (void) snprintf(to, sizeof to, "%.*s.999999Z", (int) strcspn(applied->time, "Z"), applied->time);
        for (bool has_more = true; has_more;) {
                RQ_CLEANUP(reply_done) reply r = {0};
                const json_value *summary = summary_ask_for_job(
                        job, (undo_query) { .from = applied->time, .to = to, .tables = "rq_migrations" }, &r.answer,
                        &r.tree);
                if (summary == NULL)
                        return false;
                has_more = false;
                for (const json_value *request; (request = request_before(summary, index)) != NULL;) {
                        record before = { .id = applied->id };
                        has_more = true;
                        index = number_of(request, "index");
                        inserted += number_of(summary_find_table(request, "rq_migrations"), "inserted");
                        if (inserted >= applied->from_last && !read_record(job, migration, index - 1, &before))
                                return false;
                        if (before.id == 0) {
                                *ret_index = index - 1;
                                return true;
                        }
                }
                (void) snprintf(to, sizeof to, "%" PRIu64, index - 1);
        }
        return fleet_fail(job, ERROR_GONE, "the history lacks the request that applied %s at %s. It may be too old, or "
                          "the database was forked or loaded since. Restore a backup", migration, applied->time);
}

bool migration_point_find(fleet_job *job, const char *migration, uint64_t *ret_index) {
        record applied = {0};
        if (!read_record(job, migration, 0, &applied))
                return false;
        if (applied.id != 0)
                return search(job, migration, &applied, ret_index);
        *ret_index = 0;
        return true;
}
