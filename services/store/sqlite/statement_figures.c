#include "sqlite/statement_figures.h"

#include <inttypes.h>
#include <jansson.h>
#include <pthread.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/checksum.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/list.h"
#include "base/sql_shape.h"
#include "base/table.h"
#include "base/utf8.h"
#include "catalog_names.h"
#include "core/slabs.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "log/log_flood.h"
#include "log/log_record.h"

enum { DROPPED_PART = 10 }; /* of a limit that is reached */

typedef struct shape {
        statement_figure figure; /* the first member */
        rq_list node;
        statement_figures *database;
        uint64_t key;
        uint32_t holders;
        char text[];
} shape;
_Static_assert(sizeof(shape) + SQL_SHAPE_BYTES_MAX <= SLAB_OBJECT_BYTES_MAX, "shapes are in slabs");

typedef struct kept_slow {
        rq_list node;
        slow_run run;
        char texts[];
} kept_slow;

struct statement_figures {
        struct statement_table *table;
        uint64_t number;
        char name[DATABASE_NAME_BYTES_MAX + 1];
        /* Under the table's mutex: */
        uint32_t open_count, shape_count, slow_count;
        bool is_purged;
        uint64_t since_us;
        rq_list shapes, slow;    /* slow: the oldest first */
        rq_log_limit slow_log;
        statement_figure others;
};

typedef struct statement_table {
        pthread_mutex_t mutex;
        rq_table databases, by_text;
        slabs memory;                  /* of the entries of both */
        size_t idle_count, slow_count; /* idle: shapes without holders */
        uint64_t started_us, slow_us;
        uint64_t catalog_version;      /* of the last statement_figures_forget_purged() */
        bool show_values;
        _Atomic uint64_t errors[2][ERROR_KINDS]; /* of reads, of writes; since the start */
} statement_table;

static statement_figures *add_database(statement_table *table, uint64_t number, const char *name) {
        statement_figures *d = slabs_allocate(&table->memory, sizeof *d);
        if (d == NULL || rq_table_put(&table->databases, number, d) < 0) {
                slabs_free(d);
                return NULL;
        }
        d->table = table;
        d->number = number;
        (void) snprintf(d->name, sizeof d->name, "%s", name);
        d->since_us = table->started_us;
        rq_list_init(&d->shapes);
        rq_list_init(&d->slow);
        d->slow_log = (rq_log_limit) { .interval_ms = LOG_FLOOD_WINDOW_US / 1000, .burst = LOG_FLOOD_BURST };
        d->others.text = "(others)";
        return d;
}

rq_err statement_figures_new(uint64_t slow_us, bool show_values, statement_figures **ret) {
        statement_table *table = calloc(1, sizeof *table);
        if (table == NULL)
                return RQ_ENOMEM;
        table->slow_us = slow_us > 0 ? slow_us : UINT64_MAX;
        table->show_values = show_values;
        slabs_init(&table->memory);
        table->started_us = rq_clock_wall_us();
        statement_figures *of_default = add_database(table, DEFAULT_DATABASE, DEFAULT_DATABASE_NAME);
        if (of_default == NULL) {
                free(table);
                return RQ_ENOMEM;
        }
        (void) pthread_mutex_init(&table->mutex, NULL);
        *ret = of_default;
        return RQ_OK;
}

uint64_t statement_figures_slow_us(const statement_figures *all) { return all->table->slow_us; }
bool statement_figures_show_values(const statement_figures *all) { return all->table->show_values; }

static error_kind kind_of(int code) {
        switch (code & 0xff) {
        case SQLITE_CONSTRAINT: return ERROR_OF_CONSTRAINT;
        case SQLITE_BUSY:
        case SQLITE_LOCKED: return ERROR_OF_LOCK;
        case SQLITE_INTERRUPT:
        case SQLITE_NOMEM:
        case SQLITE_TOOBIG: return ERROR_OF_LIMIT;
        case SQLITE_AUTH:
        case SQLITE_PERM:
        case SQLITE_READONLY: return ERROR_OF_PERMISSION;
        case SQLITE_CANTOPEN:
        case SQLITE_CORRUPT:
        case SQLITE_FULL:
        case SQLITE_IOERR:
        case SQLITE_NOTADB: return ERROR_OF_DISK;
        default: return ERROR_OF_SQL;
        }
}

void statement_figures_note_error(statement_figures *all, bool of_write, int code) {
        if (all != NULL)
                atomic_fetch_add_explicit(&all->table->errors[of_write][kind_of(code)], 1, memory_order_relaxed);
}

const char *statement_figures_errors(const statement_figures *all, bool of_writes, error_kind kind,
                                     uint64_t *ret_count) {
        static const char *const names[ERROR_KINDS] = { "sql", "constraint", "lock", "limit", "permission", "disk" };
        *ret_count = all != NULL ? atomic_load_explicit(&all->table->errors[of_writes][kind], memory_order_relaxed) : 0;
        return names[kind];
}

/* --- databases ---------------------------------------------------------------- */

static void free_shape(shape *s) {
        statement_table *table = s->database->table;
        (void) rq_table_remove(&table->by_text, s->key);
        rq_list_remove(&s->node);
        table->idle_count -= s->holders == 0;
        s->database->shape_count--;
        slabs_free(s);
}

static void drop_oldest_slow(statement_figures *d) {
        kept_slow *oldest = RQ_LIST_ENTRY(d->slow.next, kept_slow, node);
        rq_list_remove(&oldest->node);
        d->slow_count--;
        d->table->slow_count--;
        free(oldest);
}

/* The caller removes it from table->databases. */
static void free_database(statement_figures *d) {
        while (d->shape_count > 0)
                free_shape(RQ_LIST_ENTRY(d->shapes.next, shape, node));
        while (d->slow_count > 0)
                drop_oldest_slow(d);
        slabs_free(d);
}

statement_figures *statement_figures_free(statement_figures *all) {
        if (all == NULL)
                return NULL;
        statement_table *table = all->table;
        statement_figures *d;
        for (size_t cursor = 0; (d = rq_table_next(&table->databases, &cursor, NULL)) != NULL;)
                free_database(d);
        rq_table_done(&table->databases);
        rq_table_done(&table->by_text);
        (void) pthread_mutex_destroy(&table->mutex);
        free(table);
        return NULL;
}

statement_figures *statement_figures_open(statement_figures *all, uint64_t number, const char *name) {
        statement_table *table = all->table;
        (void) pthread_mutex_lock(&table->mutex);
        statement_figures *d = rq_table_get(&table->databases, number) ?: add_database(table, number, name);
        if (d != NULL)
                d->open_count++;
        (void) pthread_mutex_unlock(&table->mutex);
        return d;
}

static void free_if_purged(statement_figures *d) {
        if (d->is_purged && d->open_count == 0)
                free_database(rq_table_remove(&d->table->databases, d->number));
}

void statement_figures_close(statement_figures *of_database) {
        if (of_database == NULL)
                return;
        statement_table *table = of_database->table;
        (void) pthread_mutex_lock(&table->mutex);
        of_database->open_count--;
        free_if_purged(of_database);
        (void) pthread_mutex_unlock(&table->mutex);
}

void statement_figures_forget_purged(statement_figures *all, const database_catalog *catalog) {
        RQ_CLEANUP(rq_buf_done) rq_buf purged = {0}; /* their numbers */
        statement_table *table = all->table;
        statement_figures *d;
        (void) pthread_mutex_lock(&table->mutex);
        const uint64_t version = catalog_names_version(catalog);
        const bool has_changed = RQ_TAKE(table->catalog_version, version) != version || catalog->count == 0;
        for (size_t cursor = 0; has_changed && (d = rq_table_next(&table->databases, &cursor, NULL)) != NULL;) {
                d->is_purged = d->number != DEFAULT_DATABASE && d->number <= catalog->index &&
                               catalog_find(catalog, d->number) == NULL;
                if (d->is_purged)
                        (void) rq_buf_append(&purged, &d->number, sizeof d->number); /* else at the next change */
        }
        for (size_t at = 0; at < purged.size; at += sizeof(uint64_t)) {
                uint64_t number;
                memcpy(&number, purged.data + at, sizeof number);
                free_if_purged(rq_table_get(&table->databases, number));
        }
        (void) pthread_mutex_unlock(&table->mutex);
}

/* --- shapes ------------------------------------------------------------------- */

/* A shape with a copy of its time, which other threads change during a sort. */
typedef struct ranked {
        shape *shape;
        uint64_t ns;
        size_t rank; /* in its database; 0: the most expensive */
} ranked;

static int by_falling_time(const void *a, const void *b) {
        const ranked *x = a, *y = b;
        return (x->ns < y->ns) - (x->ns > y->ns);
}

static int by_rank(const void *a, const void *b) {
        const ranked *x = a, *y = b;
        return x->rank != y->rank ? (x->rank > y->rank) - (x->rank < y->rank) : by_falling_time(a, b);
}

/* Writes the database's shapes, the most expensive first. Returns their number. */
static size_t rank_shapes(statement_figures *d, bool only_idle, ranked *out) {
        size_t count = 0;
        for (rq_list *node = d->shapes.next; node != &d->shapes; node = node->next) {
                shape *s = RQ_LIST_ENTRY(node, shape, node);
                if (!only_idle || s->holders == 0)
                        out[count++] = (ranked) { .shape = s, .ns = atomic_load(&s->figure.ns) };
        }
        qsort(out, count, sizeof *out, by_falling_time);
        for (size_t i = 0; i < count; i++)
                out[i].rank = i;
        return count;
}

static void drop_last(const ranked *shapes, size_t count, size_t dropped) {
        for (size_t i = count > dropped ? count - dropped : 0; i < count; i++) {
                const statement_figure *f = &shapes[i].shape->figure;
                statement_figure *others = &shapes[i].shape->database->others;
                others->calls += f->calls;
                others->errors += f->errors;
                others->rows += f->rows;
                others->ns += f->ns;
                if (f->max_ns > others->max_ns)
                        others->max_ns = f->max_ns;
                free_shape(shapes[i].shape);
        }
}

static void trim_database(statement_figures *d) {
        ranked idle[STATEMENT_FIGURES_MAX];
        drop_last(idle, rank_shapes(d, true, idle), STATEMENT_FIGURES_MAX / DROPPED_PART);
}

static void trim_node(statement_table *table) {
        RQ_CLEANUP(rq_freep) ranked *idle = calloc(table->idle_count, sizeof *idle);
        statement_figures *d;
        size_t count = 0;
        if (idle == NULL)
                return;
        for (size_t cursor = 0; (d = rq_table_next(&table->databases, &cursor, NULL)) != NULL;)
                count += rank_shapes(d, true, idle + count);
        qsort(idle, count, sizeof *idle, by_rank);
        drop_last(idle, count, count - STATEMENT_FIGURES_IDLE_MAX + STATEMENT_FIGURES_IDLE_MAX / DROPPED_PART);
}

/* The new shape is idle. NULL: the database has no room for it. */
static shape *add(statement_figures *d, uint64_t key, const char *text, size_t size, bool writes) {
        statement_table *table = d->table;
        if (d->shape_count >= STATEMENT_FIGURES_MAX)
                trim_database(d);
        if (table->idle_count >= STATEMENT_FIGURES_IDLE_MAX)
                trim_node(table);
        shape *s = d->shape_count < STATEMENT_FIGURES_MAX ? slabs_allocate(&table->memory, sizeof *s + size + 1) : NULL;
        if (s == NULL || rq_table_put(&table->by_text, key, s) < 0) {
                slabs_free(s);
                return NULL;
        }
        memcpy(s->text, text, size);
        s->figure.text = s->text;
        s->figure.writes = writes;
        s->key = key;
        s->database = d;
        rq_list_append(&d->shapes, &s->node);
        d->shape_count++;
        table->idle_count++;
        return s;
}

statement_figure *statement_figure_take(statement_figures *all, rq_bytes sql, bool writes) {
        char text[SQL_SHAPE_BYTES_MAX];
        if (all == NULL)
                return NULL;
        sql_shape(sql, text);
        const size_t size = utf8_valid_prefix(rq_bytes_of(text, sql_shape_fold(text)));
        text[size] = '\0';
        /* The number is part of the key, so that no database can take the keys of another. */
        const uint64_t key = (uint64_t) rq_crc32c((uint32_t) size, text, size) << 32 | (uint32_t) all->number << 1 |
                             writes;

        (void) pthread_mutex_lock(&all->table->mutex);
        shape *s = rq_table_get(&all->table->by_text, key);
        if (s == NULL)
                s = add(all, key, text, size, writes);
        else if (s->database != all || strcmp(s->text, text) != 0)
                s = NULL; /* another one with the same checksum */
        if (s != NULL)
                all->table->idle_count -= s->holders++ == 0;
        (void) pthread_mutex_unlock(&all->table->mutex);
        return s != NULL ? &s->figure : &all->others;
}

void statement_figure_give_back(statement_figures *all, statement_figure *f) {
        if (f == NULL || f == &all->others)
                return;
        (void) pthread_mutex_lock(&all->table->mutex);
        all->table->idle_count += --((shape *) (void *) f)->holders == 0;
        (void) pthread_mutex_unlock(&all->table->mutex);
}

/* --- slow ones ---------------------------------------------------------------- */

static statement_figures *with_most_slow(const statement_table *table) {
        statement_figures *d, *found = NULL;
        for (size_t cursor = 0; (d = rq_table_next(&table->databases, &cursor, NULL)) != NULL;)
                if (found == NULL || d->slow_count > found->slow_count)
                        found = d;
        return found;
}

static void keep_slow(statement_figures *d, const slow_run *run) {
        const size_t text_size = utf8_valid_prefix(rq_bytes_text(run->text)),
                     user_size = utf8_valid_prefix(rq_bytes_text(run->user));
        kept_slow *kept = calloc(1, sizeof *kept + text_size + user_size + 2);
        if (kept == NULL)
                return;
        kept->run = *run;
        kept->run.text = memcpy(kept->texts, run->text, text_size);
        kept->run.user = memcpy(kept->texts + text_size + 1, run->user, user_size);
        if (d->slow_count >= SLOW_STATEMENTS_MAX)
                drop_oldest_slow(d);
        else if (d->table->slow_count >= SLOW_STATEMENTS_NODE_MAX)
                drop_oldest_slow(with_most_slow(d->table));
        rq_list_append(&d->slow, &kept->node);
        d->slow_count++;
        d->table->slow_count++;
}

static void log_slow(const statement_figures *d, const slow_run *run, uint32_t suppressed) {
        rq_log_fields fields;
        rq_log_fields_begin(&fields, RQ_MSG_SLOW_STATEMENT);
        rq_log_fields_number(&fields, RQ_FIELD_DURATION, run->took_us / 1000);
        rq_log_fields_number(&fields, RQ_FIELD_WAITED, run->waited_us / 1000);
        rq_log_fields_number(&fields, RQ_FIELD_ROWS, run->rows);
        rq_log_fields_number(&fields, RQ_FIELD_DATABASE_ID, d->number);
        rq_log_fields_text(&fields, RQ_FIELD_DATABASE, rq_bytes_text(d->name));
        rq_log_fields_text(&fields, RQ_FIELD_USER, rq_bytes_text(run->user));
        rq_log_fields_text(&fields, RQ_FIELD_STATEMENT, rq_bytes_text(run->text));
        if (run->index != 0)
                rq_log_fields_number(&fields, RQ_FIELD_INDEX, run->index);
        if (suppressed > 0)
                rq_log_fields_number(&fields, RQ_FIELD_SUPPRESSED, suppressed);
        rq_log_always(LOG_WARNING, fields.list, "%s %" PRIu64 " ms", run->writes ? "A write took" : "A read took",
                      run->took_us / 1000);
}

void statement_figures_note_slow(statement_figures *all, const slow_run *run) {
        uint32_t suppressed = 0;
        (void) pthread_mutex_lock(&all->table->mutex);
        keep_slow(all, run);
        const bool is_logged = rq_log_is_shown(LOG_WARNING) && rq_log_allowed(&all->slow_log, &suppressed);
        (void) pthread_mutex_unlock(&all->table->mutex);
        if (is_logged)
                log_slow(all, run, suppressed);
}

/* --- telling ------------------------------------------------------------------ */

static void clear(statement_figure *f) {
        atomic_store(&f->calls, 0);
        atomic_store(&f->errors, 0);
        atomic_store(&f->rows, 0);
        atomic_store(&f->ns, 0);
        atomic_store(&f->max_ns, 0);
}

void statement_figures_reset(statement_figures *all) {
        (void) pthread_mutex_lock(&all->table->mutex);
        for (rq_list *node = all->shapes.next; node != &all->shapes; node = node->next)
                clear(&RQ_LIST_ENTRY(node, shape, node)->figure);
        clear(&all->others);
        while (all->slow_count > 0)
                drop_oldest_slow(all);
        all->since_us = rq_clock_wall_us();
        (void) pthread_mutex_unlock(&all->table->mutex);
}

static json_t *number(uint64_t value) { return json_integer((json_int_t) value); }
static json_t *seconds(uint64_t us) { return json_real((double) us / 1e6); }

static json_t *moment(uint64_t wall_us) {
        char text[40];
        const time_t at = (time_t) (wall_us / 1000000);
        struct tm utc;
        (void) gmtime_r(&at, &utc);
        return json_stringn(text, strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", &utc));
}

static json_t *describe(const statement_figure *f) {
        return json_pack("{s:s, s:b, s:o, s:o, s:o, s:o, s:o}", "sql", f->text, "writes", (int) f->writes, "calls",
                         number(atomic_load(&f->calls)), "errors", number(atomic_load(&f->errors)), "rows",
                         number(atomic_load(&f->rows)), "seconds", json_real((double) atomic_load(&f->ns) / 1e9),
                         "max_seconds", json_real((double) atomic_load(&f->max_ns) / 1e9));
}

static json_t *describe_all(statement_figures *d) {
        ranked sorted[STATEMENT_FIGURES_MAX];
        const size_t count = rank_shapes(d, false, sorted);
        json_t *list = json_array();
        for (size_t i = 0; i < count; i++)
                if (atomic_load(&sorted[i].shape->figure.calls) > 0)
                        (void) json_array_append_new(list, describe(&sorted[i].shape->figure));
        if (atomic_load(&d->others.calls) > 0)
                (void) json_array_append_new(list, describe(&d->others));
        return list;
}

static json_t *describe_slow(const statement_figures *d) {
        json_t *list = json_array();
        for (rq_list *node = d->slow.prev; node != &d->slow; node = node->prev) {
                const slow_run *r = &RQ_LIST_ENTRY(node, kept_slow, node)->run;
                json_t *o = json_pack("{s:s, s:b, s:o, s:o, s:o, s:o, s:o*, s:s*}", "sql", r->text, "writes",
                                      (int) r->writes, "ended", moment(r->at_us), "seconds", seconds(r->took_us),
                                      "waited_seconds", seconds(r->waited_us), "rows", number(r->rows), "index",
                                      r->index != 0 ? number(r->index) : NULL, "user",
                                      r->user[0] != '\0' ? r->user : NULL);
                (void) json_array_append_new(list, o);
        }
        return list;
}

char *statement_figures_json(statement_figures *all) {
        (void) pthread_mutex_lock(&all->table->mutex);
        json_t *o = json_pack("{s:s, s:o, s:o, s:o}", "database", all->name, "since", moment(all->since_us),
                              "statements", describe_all(all), "slow", describe_slow(all));
        (void) pthread_mutex_unlock(&all->table->mutex);
        char *text = json_dumps(o, JSON_COMPACT);
        json_decref(o);
        return text;
}
