/* What is known to be wrong with the files of one open database (docs/internals/repair.md#damage). Whoever finds damage
 * reports it here. The loop polls the record, logs it and starts the repair. Thread-safe. */
#ifndef RQ_STORE_DAMAGE_H
#define RQ_STORE_DAMAGE_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>

/* By rising certainty. The numbers are stored in the file `repairs`. */
typedef enum damage_kind {
        DAMAGE_NONE,
        DAMAGE_SUSPECTED, /* SQLite has returned SQLITE_CORRUPT, which SQL can cause too. The scrub decides */
        DAMAGE_STRUCTURE, /* the integrity check fails. SQL can cause that on all nodes alike */
        DAMAGE_PAGE,      /* a page doesn't match its checksum, or the disk cannot read it */
        DAMAGE_FILES,     /* the database cannot be opened */
        DAMAGE_DIVERGED,  /* a majority of the nodes has other rows or outcomes */
        DAMAGE_KINDS,
} damage_kind;

enum { DAMAGE_TEXT_BYTES = 200 };

typedef struct damage_record {
        pthread_mutex_t mutex;
        _Atomic damage_kind kind;
        char text[DAMAGE_TEXT_BYTES];
} damage_record;

#define DAMAGE_RECORD_INIT ((damage_record) { .mutex = PTHREAD_MUTEX_INITIALIZER })

/* Keeps the first report of the highest kind. The text is a clause without row values, such as "page 7 doesn't match
 * its checksum". DAMAGE_PAGE also marks the calling thread. */
__attribute__((format(printf, 3, 4))) void damage_report(damage_record *d, damage_kind kind, const char *format, ...);
/* Withdraws DAMAGE_SUSPECTED or DAMAGE_STRUCTURE, after a check has passed. */
void damage_dismiss(damage_record *d);
/* Withdraws any report, after all pages have passed too. */
void damage_clear(damage_record *d);

/* ret_text may be NULL, and is untouched for DAMAGE_NONE. */
damage_kind damage_get(damage_record *d, char ret_text[DAMAGE_TEXT_BYTES]);

/* Whether the calling thread has met a damaged page since its last call with clear. Virtual tables change or swallow
 * SQLite's error codes, so this decides whether a result is valid. */
bool damage_was_met(bool clear);

#endif
