#include "gateway/database.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/checksum.h"
#include "clash.h"
#include "load_chunk.h"
#include "world.h"

typedef struct staged_load {
        sql_statement statement; /* the first chunk has the only one */
        uint32_t chunks, crc;
        bool has_ended;
} staged_load;

void database_done(sim_database *d) {
        uint64_t key;
        void *value;
        for (size_t cursor = 0; (value = rq_table_next(&d->results, &cursor, &key)) != NULL; free(value))
                rq_buf_done(&((entry_result *) value)->payload);
        for (size_t cursor = 0; (value = rq_table_next(&d->loads, &cursor, &key)) != NULL;)
                free(value);
        rq_table_done(&d->results);
        rq_table_done(&d->records);
        rq_table_done(&d->loads);
        for (unsigned i = 0; i < TABLES; i++)
                rq_buf_done(&d->rows[i]);
}

/* --- statements -------------------------------------------------------------- */

#define INSERT_FORMAT "INSERT INTO t%u VALUES(%" PRIu64 ")"
#define COUNT_FORMAT  "SELECT count(*) FROM t%u"

sql_statement statement_parse(rq_bytes sql) {
        char text[2 * SQL_BYTES] = "", *end;
        if (sql.size > 0)
                memcpy(text, sql.data, sql.size < sizeof text ? sql.size : sizeof text - 1);
        const char *into = strstr(text, "INTO t"), *from = strstr(text, "FROM t");
        if (into == NULL && from == NULL)
                return (sql_statement) { .kind = SQL_CONSTANT };
        const unsigned table = (unsigned) strtoul((into != NULL ? into : from) + strlen("INTO t"), &end, 10);
        rq_assert(table < TABLES);
        if (into == NULL)
                return (sql_statement) { .kind = SQL_COUNT, .table = table };
        return (sql_statement) { SQL_INSERT, table, strtoull(end + strlen(" VALUES("), NULL, 10) };
}

void statement_format(sql_statement s, char sql[static SQL_BYTES]) {
        if (s.kind == SQL_INSERT)
                (void) snprintf(sql, SQL_BYTES, INSERT_FORMAT, s.table, s.request);
        else if (s.kind == SQL_COUNT)
                (void) snprintf(sql, SQL_BYTES, COUNT_FORMAT, s.table);
        else
                (void) snprintf(sql, SQL_BYTES, "SELECT 1");
}

database_view database_view_at(const sim_database *d, uint64_t index) {
        database_view view = {0};
        for (unsigned i = 0; i < TABLES; i++) {
                const table_row *rows = (const table_row *) (const void *) d->rows[i].data;
                size_t count = d->rows[i].size / sizeof *rows;
                while (count > 0 && rows[count - 1].index > index)
                        count--;
                view.count[i] = (int64_t) count;
                view.last_id[i] = count > 0 ? rows[count - 1].id : 0;
        }
        return view;
}

int64_t database_view_run(database_view *view, sql_statement s, int64_t floor) {
        if (s.kind != SQL_INSERT)
                return s.kind == SQL_COUNT ? view->count[s.table] : 1;
        int64_t *id = &view->last_id[s.table];
        view->count[s.table]++;
        return *id = floor > *id ? floor : *id + 1;
}

void database_put_result(rq_buf *out, sql_statement s, int64_t value) {
        rq_assert(rq_buf_printf(out, s.kind == SQL_INSERT ? "{\"results\":[{\"last_insert_id\":%" PRId64 "}]"
                                                          : "{\"results\":[{\"values\":[[%" PRId64 "]]}]",
                                value) >= 0);
}

/* --- entries ----------------------------------------------------------------- */

static sql_statement statement_at(const Rq__SqlEntry *entry, size_t i) {
        return statement_parse(rq_bytes_of(entry->statements[i]->sql.data, entry->statements[i]->sql.len));
}

static int64_t run(world *w, uint64_t index, sql_statement s, int64_t floor) {
        sim_database *d = &w->gateways.database;
        database_view view = database_view_at(d, index);
        const table_row row = { index, database_view_run(&view, s, floor), s.request };
        if (s.kind == SQL_INSERT) {
                rq_assert(rq_buf_append(&d->rows[s.table], &row, sizeof row) >= 0);
                check_row_added(w, &row, view.count[s.table]);
        }
        return row.id;
}

static void put_text(entry_result *result, const char *text) {
        rq_assert(rq_buf_append_text(&result->payload, text) >= 0);
}

static void fail(entry_result *result, error_code error, const char *text) {
        result->error = error;
        rq_assert(rq_buf_printf(&result->payload, "{\"results\":[],\"error\":\"%s\"", text) >= 0);
}

static uint64_t hash_of(rq_bytes key) {
        uint64_t hash = 0;
        for (size_t i = 0; i < key.size; i++)
                hash = rq_hash_mix(hash + 1, key.data[i]);
        return hash;
}

static const entry_result *find_record(const sim_database *d, rq_bytes key) {
        return key.size > 0 ? rq_table_get(&d->records, hash_of(key)) : NULL;
}

static void keep_record(sim_database *d, rq_bytes key, entry_result *result) {
        rq_assert(key.size == 0 || rq_table_put(&d->records, hash_of(key), result) >= 0);
}

/* False: the key is new. */
static bool replay(const sim_database *d, rq_bytes key, entry_result *result) {
        const entry_result *first = find_record(d, key);
        if (first == NULL)
                return false;
        result->error = first->error;
        rq_assert(rq_buf_append_bytes(&result->payload, rq_buf_bytes(&first->payload)) >= 0);
        return true;
}

static void run_groups(world *w, uint64_t index, const Rq__SqlEntry *entry, entry_result *result) {
        sim_database *d = &w->gateways.database;
        rq_assert(entry->n_groups == entry->n_statements);
        for (size_t i = 0; i < entry->n_groups; i++) {
                const rq_bytes key = rq_bytes_of(entry->groups[i]->key.data, entry->groups[i]->key.len);
                put_text(result, i == 0 ? "{\"results\":[{}" : ",{}");
                if (find_record(d, key) != NULL)
                        continue;
                (void) run(w, index, statement_at(entry, i), 0);
                keep_record(d, key, result);
        }
        put_text(result, "]");
}

static int64_t floor_of(const Rq__TransactionStep *step) { return step->n_floors > 0 ? step->floors[0]->id : 0; }

/* A step has one statement, and its digest is that statement's value. */
static void run_steps(world *w, uint64_t index, const Rq__SqlEntry *entry, entry_result *result) {
        sim_database *d = &w->gateways.database;
        database_view view = database_view_at(d, index);
        rq_assert(entry->n_steps == entry->n_statements);
        for (size_t i = 0; i < entry->n_steps; i++) {
                const sql_statement s = statement_at(entry, i);
                if ((uint64_t) database_view_run(&view, s, floor_of(entry->steps[i])) == entry->steps[i]->answers)
                        continue;
                if (s.kind == SQL_INSERT && d->contended_since[s.table] == 0)
                        d->contended_since[s.table] = index;
                fail(result, ERROR_TRANSACTION_CONFLICT, CLASH_TEXT);
                return;
        }
        for (size_t i = 0; i < entry->n_steps; i++)
                (void) run(w, index, statement_at(entry, i), floor_of(entry->steps[i]));
        put_text(result, "{\"results\":[{}]");
}

static void run_entry(world *w, uint64_t index, const Rq__SqlEntry *entry, entry_result *result) {
        sim_database *d = &w->gateways.database;
        const Rq__IdempotencyKey *field = entry->idempotency;
        const rq_bytes key = field != NULL ? rq_bytes_of(field->session.data, field->session.len) : (rq_bytes) {0};
        rq_assert(entry->origin != NULL && entry->origin->incarnation.len == RQ_UUID_BYTES);
        memcpy(result->gateway.bytes, entry->origin->incarnation.data, RQ_UUID_BYTES);
        result->request_id = entry->origin->request_id;
        if (replay(d, key, result))
                return;
        if (entry->n_groups > 0)
                run_groups(w, index, entry, result);
        else if (entry->n_steps > 0)
                run_steps(w, index, entry, result);
        else if (entry->n_statements == 0) /* it asks for the outcome of a commit, and prevents a later one */
                fail(result, ERROR_NOT_COMMITTED, "nothing was done");
        else
                database_put_result(&result->payload, statement_at(entry, 0), run(w, index, statement_at(entry, 0), 0));
        keep_record(d, key, result);
}

static void run_chunk(world *w, const record_header *header, rq_bytes body, entry_result *result) {
        sim_database *d = &w->gateways.database;
        load_chunk chunk;
        rq_bytes data;
        rq_assert(load_chunk_decode(body, &chunk, &data) >= 0);
        result->gateway = chunk.incarnation;
        result->request_id = chunk.request_id;
        staged_load *load = rq_table_get(&d->loads, chunk.group);
        if (load == NULL) {
                load = calloc(1, sizeof *load);
                rq_assert(load != NULL && rq_table_put(&d->loads, chunk.group, load) >= 0);
                load->statement = statement_parse(data);
        }
        load->has_ended |= header->kind == RECORD_ABORT_GROUP || replay(d, chunk.key, result);
        load->crc = rq_crc32c(load->crc, data.data, data.size);
        if (header->kind == RECORD_ABORT_GROUP || result->payload.size > 0)
                return;
        if (load->has_ended || load->chunks++ != chunk.number) {
                put_text(result, "Ra chunk is missing");
        } else if (chunk.last && load->crc != chunk.hash) {
                put_text(result, "Bits checksum is wrong");
        } else if (chunk.last) {
                put_text(result, "J");
                database_put_result(&result->payload, load->statement, run(w, header->index, load->statement, 0));
                keep_record(d, chunk.key, result);
        }
        load->has_ended |= result->payload.size > 0;
}

const entry_result *database_apply(world *w, const record_header *header, rq_bytes body) {
        sim_database *d = &w->gateways.database;
        entry_result *result = rq_table_get(&d->results, header->index);
        if (result != NULL ||
            (header->kind != RECORD_SQL && header->kind != RECORD_LOAD_CHUNK && header->kind != RECORD_ABORT_GROUP))
                return result;
        result = calloc(1, sizeof *result);
        rq_assert(result != NULL && rq_table_put(&d->results, header->index, result) >= 0);
        if (header->kind != RECORD_SQL) {
                run_chunk(w, header, body, result);
                return result;
        }
        Rq__SqlEntry *entry = rq__sql_entry__unpack(NULL, body.size, body.data);
        rq_assert(entry != NULL);
        run_entry(w, header->index, entry, result);
        rq__sql_entry__free_unpacked(entry, NULL);
        return result;
}
