/* What each database and its users have asked of this node, and which databases have metrics of their own. Pure. */
#ifndef RQ_GATEWAY_USAGE_H
#define RQ_GATEWAY_USAGE_H

#include "base/table.h"
#include "core/database_path.h"

enum {
        USAGE_LISTED_MAX   = 100, /* databases with metrics of their own */
        USAGE_USERS_MAX    = 32,  /* of a database; further ones count together */
        USAGE_HALF_LIFE_S  = 300, /* of the load by which databases are chosen */
};

typedef struct usage_counts {
        uint64_t requests, statements;
        uint64_t writes, refusals; /* requests; none is both */
        uint64_t errors; /* requests in which something failed */
        uint64_t ns;     /* spent in consensus and the store */
} usage_counts;

typedef struct user_usage {
        struct user_usage *next;
        usage_counts counts;
        size_t name_size;
        char name[];     /* with a NUL */
} user_usage;

typedef struct database_usage {
        uint64_t number;
        database_name name;
        usage_counts counts;      /* never reset */
        user_usage *users;
        usage_counts other_users; /* also anonymous clients */
        /* Private. */
        size_t user_count;
        usage_counts ranked;      /* counts, as of the last usage_rank() */
        double load;
        bool is_listed;
} database_usage;

typedef struct usage_table {
        database_usage of_default;
        rq_table named;           /* by number */
        rq_table by_name;         /* the same, by the hash of their name */
        usage_counts unlisted;    /* what databases have counted while they were not listed */
        uint64_t ranked_us;
} usage_table;

void usage_init(usage_table *t);
void usage_done(usage_table *t);

/* Does nothing if it is known, or without memory. Removes an earlier database of that name. */
void usage_add_database(usage_table *t, uint64_t number, const database_name *name);
void usage_remove_database(usage_table *t, uint64_t number);

/* NULL: it isn't known. Valid until it is removed. */
static inline database_usage *usage_of(usage_table *t, uint64_t number) {
        return number == DEFAULT_DATABASE ? &t->of_default : rq_table_get(&t->named, number);
}

/* user: empty if there is none to name. */
void usage_add(database_usage *d, rq_bytes user, const usage_counts *more);
void usage_forget_users(database_usage *d);

/* What a node reports to another: a row for each database, by rising number. */
enum { USAGE_ROW_BYTES = 48 };

/* Writes the rows of the databases from *first to last that fit into out, and returns their size. *first becomes the
 * number to continue with, or 0 at the end. SIZE_MAX: out of memory. */
size_t usage_write_rows(usage_table *t, uint64_t *first, uint64_t last, uint8_t *out, size_t bytes_max);

static inline uint64_t usage_row_database(const uint8_t *row) { return rq_get_u64(row); }
void usage_add_row(usage_counts *to, const uint8_t row[static USAGE_ROW_BYTES]);

/* Chooses the databases with the highest recent load, and brings t->unlisted up to date. One that was chosen last time
 * stays unless another has twice its load. Returns their number; 0: out of memory. */
size_t usage_rank(usage_table *t, uint64_t now_us, const database_usage *ret_listed[static USAGE_LISTED_MAX]);

#endif
