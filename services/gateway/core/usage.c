#include "core/usage.h"

#include <math.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/keyed_hash.h"

enum { REQUEST_NS = 10 * 1000 }; /* the load of a request that reaches no other service */

static void add_counts(usage_counts *to, const usage_counts *more) {
        to->requests += more->requests;
        to->statements += more->statements;
        to->writes += more->writes;
        to->refusals += more->refusals;
        to->errors += more->errors;
        to->ns += more->ns;
}

static usage_counts since_ranked(const database_usage *d) {
        const usage_counts *now = &d->counts, *then = &d->ranked;
        return (usage_counts) { now->requests - then->requests, now->statements - then->statements,
                                now->writes - then->writes, now->refusals - then->refusals,
                                now->errors - then->errors, now->ns - then->ns };
}

void usage_init(usage_table *t) { *t = (usage_table) { .of_default = { .name = { DEFAULT_DATABASE_NAME } } }; }

void usage_forget_users(database_usage *d) {
        while (d->users != NULL)
                free(RQ_TAKE(d->users, d->users->next));
        d->user_count = 0;
        d->other_users = (usage_counts) {0};
}

void usage_done(usage_table *t) {
        database_usage *d;
        usage_forget_users(&t->of_default);
        for (size_t cursor = 0; (d = rq_table_next(&t->named, &cursor, NULL)) != NULL;) {
                usage_forget_users(d);
                free(d);
        }
        rq_table_done(&t->named);
        rq_table_done(&t->by_name);
}

static uint64_t hash_of(const database_name *name) {
        return rq_keyed_hash(&(rq_hash_key) {0}, rq_bytes_text(name->text)).low;
}

void usage_remove_database(usage_table *t, uint64_t number) {
        database_usage *d = rq_table_remove(&t->named, number);
        if (d == NULL)
                return;
        (void) rq_table_remove(&t->by_name, hash_of(&d->name));
        const usage_counts rest = since_ranked(d);
        add_counts(&t->unlisted, &rest);
        usage_forget_users(d);
        free(d);
}

void usage_add_database(usage_table *t, uint64_t number, const database_name *name) {
        if (number == DEFAULT_DATABASE || rq_table_get(&t->named, number) != NULL)
                return;
        database_usage *d = rq_table_get(&t->by_name, hash_of(name));
        if (d != NULL && strcmp(d->name.text, name->text) == 0)
                usage_remove_database(t, d->number);
        d = calloc(1, sizeof *d);
        if (d == NULL || rq_table_put(&t->named, number, d) < 0) {
                free(d);
                return;
        }
        *d = (database_usage) { .number = number, .name = *name };
        if (rq_table_put(&t->by_name, hash_of(name), d) < 0)
                usage_remove_database(t, number);
}

static usage_counts *counts_of_user(database_usage *d, rq_bytes name) {
        user_usage *u = d->users;
        while (u != NULL && !rq_bytes_equal(rq_bytes_of(u->name, u->name_size), name))
                u = u->next;
        if (u == NULL && d->user_count < USAGE_USERS_MAX && (u = calloc(1, sizeof *u + name.size + 1)) != NULL) {
                memcpy(u->name, name.data, name.size);
                u->name_size = name.size;
                u->next = RQ_TAKE(d->users, u);
                d->user_count++;
        }
        return u != NULL ? &u->counts : &d->other_users;
}

void usage_add(database_usage *d, rq_bytes user, const usage_counts *more) {
        add_counts(&d->counts, more);
        add_counts(user.size > 0 ? counts_of_user(d, user) : &d->other_users, more);
}

static int by_number(const void *a, const void *b) {
        const uint64_t x = *(const uint64_t *) a, y = *(const uint64_t *) b;
        return (x > y) - (x < y);
}

size_t usage_write_rows(usage_table *t, uint64_t *first, uint64_t last, uint8_t *out, size_t bytes_max) {
        RQ_CLEANUP(rq_freep) uint64_t *numbers = calloc(t->named.count + 1, sizeof *numbers);
        size_t count = *first == DEFAULT_DATABASE, written = 0;
        uint64_t number;
        if (numbers == NULL)
                return SIZE_MAX;
        for (size_t cursor = 0; rq_table_next(&t->named, &cursor, &number) != NULL;)
                if (number >= *first && number <= last)
                        numbers[count++] = number;
        qsort(numbers, count, sizeof *numbers, by_number);
        for (; written < count && written < bytes_max / USAGE_ROW_BYTES; written++) {
                const usage_counts *c = &usage_of(t, numbers[written])->counts;
                const uint64_t row[] = { numbers[written], c->requests, c->writes, c->refusals, c->errors, c->ns };
                for (size_t i = 0; i < USAGE_ROW_BYTES / 8; i++)
                        rq_put_u64(out + written * USAGE_ROW_BYTES + i * 8, row[i]);
        }
        *first = written < count ? numbers[written] : 0;
        return written * USAGE_ROW_BYTES;
}

void usage_add_row(usage_counts *to, const uint8_t row[static USAGE_ROW_BYTES]) {
        add_counts(to, &(usage_counts) { .requests = rq_get_u64(row + 8), .writes = rq_get_u64(row + 16),
                                         .refusals = rq_get_u64(row + 24), .errors = rq_get_u64(row + 32),
                                         .ns = rq_get_u64(row + 40) });
}

static int by_falling_load(const void *a, const void *b) {
        const database_usage *x = *(database_usage *const *) a, *y = *(database_usage *const *) b;
        const double of_x = x->is_listed ? 2 * x->load : x->load, of_y = y->is_listed ? 2 * y->load : y->load;
        if (of_x < of_y || of_x > of_y)
                return of_x < of_y ? 1 : -1;
        return x->is_listed != y->is_listed ? y->is_listed - x->is_listed
                                            : (x->number > y->number) - (x->number < y->number);
}

size_t usage_rank(usage_table *t, uint64_t now_us, const database_usage *ret_listed[static USAGE_LISTED_MAX]) {
        const size_t count = t->named.count + 1;
        RQ_CLEANUP(rq_freep) database_usage **all = calloc(count, sizeof(database_usage *));
        if (all == NULL)
                return 0;
        const double decay = exp2(-(double) (now_us - RQ_TAKE(t->ranked_us, now_us)) / 1e6 /
                                  (double) USAGE_HALF_LIFE_S);
        for (size_t i = 0, cursor = 0; i < count; i++) {
                all[i] = i == 0 ? &t->of_default : rq_table_next(&t->named, &cursor, NULL);
                const usage_counts recent = since_ranked(all[i]);
                all[i]->load = all[i]->load * decay + (double) (recent.ns + recent.requests * REQUEST_NS);
        }
        qsort(all, count, sizeof(database_usage *), by_falling_load);
        for (size_t i = 0; i < count; i++) {
                database_usage *d = all[i];
                const usage_counts recent = since_ranked(d);
                /* A series counts toward a rate only between two scrapes that have it. */
                if (!d->is_listed || i >= USAGE_LISTED_MAX)
                        add_counts(&t->unlisted, &recent);
                d->is_listed = i < USAGE_LISTED_MAX;
                d->ranked = d->counts;
                if (d->is_listed)
                        ret_listed[i] = d;
        }
        return count < USAGE_LISTED_MAX ? count : USAGE_LISTED_MAX;
}
