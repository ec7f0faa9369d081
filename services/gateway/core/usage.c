#include "core/usage.h"

#include <math.h>
#include <stdlib.h>

#include "base/cleanup.h"

enum { REQUEST_NS = 10 * 1000 }; /* the load of a request that reaches no other service */

static void add_counts(usage_counts *to, const usage_counts *more) {
        to->requests += more->requests;
        to->statements += more->statements;
        to->errors += more->errors;
        to->ns += more->ns;
}

static usage_counts since_ranked(const database_usage *d) {
        const usage_counts *now = &d->counts, *then = &d->ranked;
        return (usage_counts) { now->requests - then->requests, now->statements - then->statements,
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
}

void usage_remove_database(usage_table *t, uint64_t number) {
        database_usage *d = rq_table_remove(&t->named, number);
        if (d == NULL)
                return;
        const usage_counts rest = since_ranked(d);
        add_counts(&t->unlisted, &rest);
        usage_forget_users(d);
        free(d);
}

void usage_add_database(usage_table *t, uint64_t number, const database_name *name) {
        database_usage *d;
        if (number == DEFAULT_DATABASE || rq_table_get(&t->named, number) != NULL)
                return;
        for (size_t cursor = 0; (d = rq_table_next(&t->named, &cursor, NULL)) != NULL;) {
                if (strcmp(d->name.text, name->text) == 0) {
                        usage_remove_database(t, d->number);
                        break;
                }
        }
        d = calloc(1, sizeof *d);
        if (d == NULL || rq_table_put(&t->named, number, d) < 0)
                free(d);
        else
                *d = (database_usage) { .number = number, .name = *name };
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
        const double decay = exp2(-(double) (now_us - RQ_TAKE(t->ranked_us, now_us)) / 1e6 / USAGE_HALF_LIFE_S);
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
