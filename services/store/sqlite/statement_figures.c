#include "sqlite/statement_figures.h"

#include <jansson.h>
#include <pthread.h>
#include <sqlite3.h>
#include <stdlib.h>
#include <time.h>

#include "base/checksum.h"
#include "base/clock.h"
#include "base/table.h"
#include "base/utf8.h"
#include "base/sql_shape.h"

enum { DROPPED_AT_ONCE = STATEMENT_FIGURES_MAX / 10 };

static const char others[] = "(others)";

typedef struct shape {
        statement_figure figure;
        uint64_t key, database;
        uint32_t holders;
        char text[];
} shape;

typedef struct statement_table {
        statement_figures of_default;
        pthread_mutex_t mutex;
        rq_table by_text;
        statement_figure others; /* of statements for whose shapes there is no room */
        uint64_t started_us, slow_us;
        rq_table reset_times;    /* by database: a uint64_t, if it was reset */
        bool show_values;
        slow_run slow[SLOW_STATEMENTS_MAX];
        uint64_t slow_databases[SLOW_STATEMENTS_MAX];
        size_t slow_next; /* the place of the next one, which has the oldest */
        _Atomic uint64_t errors[2][ERROR_KINDS]; /* of reads, of writes; since the start */
} statement_table;

rq_err statement_figures_new(uint64_t slow_us, bool show_values, statement_figures **ret) {
        statement_table *table = calloc(1, sizeof *table);
        if (table == NULL)
                return RQ_ENOMEM;
        (void) pthread_mutex_init(&table->mutex, NULL);
        table->slow_us = slow_us > 0 ? slow_us : UINT64_MAX;
        table->show_values = show_values;
        table->others.text = others;
        table->started_us = rq_clock_wall_us();
        table->of_default.table = table;
        *ret = &table->of_default;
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

static void free_values(rq_table *table) {
        void *value;
        for (size_t cursor = 0; (value = rq_table_next(table, &cursor, NULL)) != NULL;)
                free(value);
        rq_table_done(table);
}

statement_figures *statement_figures_free(statement_figures *all) {
        if (all == NULL)
                return NULL;
        statement_table *table = all->table;
        free_values(&table->by_text);
        free_values(&table->reset_times);
        for (size_t i = 0; i < SLOW_STATEMENTS_MAX; i++)
                free((char *) (uintptr_t) table->slow[i].text);
        (void) pthread_mutex_destroy(&table->mutex);
        free(table);
        return NULL;
}

/* --- shapes ------------------------------------------------------------------- */

static int by_time(const void *a, const void *b) {
        const shape *x = *(const shape *const *) a, *y = *(const shape *const *) b;
        const uint64_t of_x = atomic_load(&x->figure.ns), of_y = atomic_load(&y->figure.ns);
        return of_x < of_y ? -1 : of_x > of_y;
}

/* Drops some of the shapes that took least time. What somebody holds stays. */
static void make_room(statement_figures *all) {
        shape *free_ones[STATEMENT_FIGURES_MAX], *s;
        size_t count = 0;
        for (size_t cursor = 0; (s = rq_table_next(&all->table->by_text, &cursor, NULL)) != NULL;)
                if (s->holders == 0)
                        free_ones[count++] = s;
        qsort(free_ones, count, sizeof free_ones[0], by_time);
        for (size_t i = 0; i < count && i < DROPPED_AT_ONCE; i++) {
                (void) rq_table_remove(&all->table->by_text, free_ones[i]->key);
                free(free_ones[i]);
        }
}

static shape *add(statement_figures *all, uint64_t key, const char *text, size_t size, bool writes) {
        if (all->table->by_text.count >= STATEMENT_FIGURES_MAX)
                make_room(all);
        shape *s = all->table->by_text.count < STATEMENT_FIGURES_MAX ? calloc(1, sizeof *s + size + 1) : NULL;
        if (s == NULL)
                return NULL;
        memcpy(s->text, text, size);
        s->figure.text = s->text;
        s->figure.writes = writes;
        s->key = key;
        s->database = all->database;
        if (rq_table_put(&all->table->by_text, key, s) < 0) {
                free(s);
                return NULL;
        }
        return s;
}

statement_figure *statement_figure_take(statement_figures *all, rq_bytes sql, bool writes) {
        char text[SQL_SHAPE_BYTES_MAX];
        if (all == NULL)
                return NULL;
        sql_shape(sql, text);
        const size_t size = utf8_valid_prefix(rq_bytes_of(text, sql_shape_fold(text)));
        text[size] = '\0';
        /* The same text may be run by a reader and by the writer, which count by themselves. */
        const uint64_t key = (uint64_t) rq_crc32c((uint32_t) all->database << 1 | writes, text, size) << 32 |
                             (uint32_t) size << 1 | writes;

        (void) pthread_mutex_lock(&all->table->mutex);
        shape *s = rq_table_get(&all->table->by_text, key);
        if (s == NULL)
                s = add(all, key, text, size, writes);
        else if (s->database != all->database || strcmp(s->text, text) != 0)
                s = NULL; /* another one with the same checksum */
        if (s != NULL)
                s->holders++;
        (void) pthread_mutex_unlock(&all->table->mutex);
        return s != NULL ? &s->figure : &all->table->others;
}

void statement_figure_give_back(statement_figures *all, statement_figure *f) {
        if (f == NULL || f == &all->table->others)
                return;
        (void) pthread_mutex_lock(&all->table->mutex);
        ((shape *) (void *) f)->holders--;
        (void) pthread_mutex_unlock(&all->table->mutex);
}

/* --- slow ones ---------------------------------------------------------------- */

void statement_figures_note_slow(statement_figures *all, const slow_run *run) {
        slow_run kept = *run;
        if (all == NULL || (kept.text = strndup(run->text, utf8_valid_prefix(rq_bytes_text(run->text)))) == NULL)
                return;
        (void) pthread_mutex_lock(&all->table->mutex);
        slow_run *place = &all->table->slow[all->table->slow_next];
        free((char *) (uintptr_t) place->text);
        *place = kept;
        all->table->slow_databases[all->table->slow_next] = all->database;
        all->table->slow_next = (all->table->slow_next + 1) % SLOW_STATEMENTS_MAX;
        (void) pthread_mutex_unlock(&all->table->mutex);
}

/* --- telling ------------------------------------------------------------------ */

static void clear(statement_figure *f) {
        atomic_store(&f->calls, 0);
        atomic_store(&f->errors, 0);
        atomic_store(&f->rows, 0);
        atomic_store(&f->ns, 0);
        atomic_store(&f->max_ns, 0);
}

static void note_reset(statement_table *table, uint64_t database) {
        uint64_t *time_us = rq_table_get(&table->reset_times, database);
        if (time_us == NULL &&
            ((time_us = malloc(sizeof *time_us)) == NULL || rq_table_put(&table->reset_times, database, time_us) < 0))
                free(time_us);
        else
                *time_us = rq_clock_wall_us();
}

void statement_figures_reset(statement_figures *all) {
        statement_table *table = all->table;
        shape *s;
        (void) pthread_mutex_lock(&table->mutex);
        for (size_t cursor = 0; (s = rq_table_next(&table->by_text, &cursor, NULL)) != NULL;)
                if (s->database == all->database)
                        clear(&s->figure);
        if (all->database == 0)
                clear(&table->others);
        for (size_t i = 0; i < SLOW_STATEMENTS_MAX; i++) {
                if (table->slow_databases[i] == all->database) {
                        free((char *) (uintptr_t) table->slow[i].text);
                        table->slow[i].text = NULL;
                }
        }
        note_reset(table, all->database);
        (void) pthread_mutex_unlock(&table->mutex);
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

static json_t *describe_all(const statement_figures *all) {
        const shape *sorted[STATEMENT_FIGURES_MAX], *s;
        size_t count = 0;
        json_t *list = json_array();
        for (size_t cursor = 0; (s = rq_table_next(&all->table->by_text, &cursor, NULL)) != NULL;)
                if (s->database == all->database && atomic_load(&s->figure.calls) > 0)
                        sorted[count++] = s;
        qsort(sorted, count, sizeof sorted[0], by_time);
        while (count > 0)
                (void) json_array_append_new(list, describe(&sorted[--count]->figure));
        if (all->database == 0 && atomic_load(&all->table->others.calls) > 0)
                (void) json_array_append_new(list, describe(&all->table->others));
        return list;
}

static json_t *describe_slow(const statement_figures *all) {
        json_t *list = json_array();
        for (size_t i = 1; i <= SLOW_STATEMENTS_MAX; i++) { /* the newest first */
                const size_t place = (all->table->slow_next + SLOW_STATEMENTS_MAX - i) % SLOW_STATEMENTS_MAX;
                const slow_run *r = &all->table->slow[place];
                if (r->text == NULL || all->table->slow_databases[place] != all->database)
                        continue;
                json_t *o = json_pack("{s:s, s:b, s:o, s:o, s:o, s:o}", "sql", r->text, "writes", r->index != 0,
                                      "ended", moment(r->at_us), "seconds", seconds(r->took_us), "waited_seconds",
                                      seconds(r->waited_us), "rows", number(r->rows));
                if (r->index != 0)
                        (void) json_object_set_new(o, "index", number(r->index));
                (void) json_array_append_new(list, o);
        }
        return list;
}

char *statement_figures_json(statement_figures *all) {
        (void) pthread_mutex_lock(&all->table->mutex);
        const uint64_t *reset_us = rq_table_get(&all->table->reset_times, all->database);
        json_t *o = json_pack("{s:o, s:o, s:o}", "since", moment(reset_us != NULL ? *reset_us : all->table->started_us),
                              "statements", describe_all(all), "slow", describe_slow(all));
        (void) pthread_mutex_unlock(&all->table->mutex);
        char *text = json_dumps(o, JSON_COMPACT);
        json_decref(o);
        return text;
}
