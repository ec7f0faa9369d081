/* The progress of a long transfer, on stderr: a line that is rewritten on a terminal, and otherwise a new line every
 * ten seconds. */
#ifndef RQ_CLIENT_IO_PROGRESS_H
#define RQ_CLIENT_IO_PROGRESS_H

#include <stdbool.h>
#include <stdint.h>

/* The owner sets is_quiet, and zeroes the rest. */
typedef struct progress {
        bool is_quiet;
        bool is_shown;
        uint64_t due_us;
} progress;

/* total: 0 if it is not known. */
void progress_show(progress *p, const char *verb, const char *name, uint64_t bytes, uint64_t total);
void progress_count(progress *p, const char *verb, uint64_t count, uint64_t total, const char *things);
/* To be called before any other output. */
void progress_clear(progress *p);
/* Prints a line that stays. */
void progress_done(progress *p, const char *verb, const char *name, uint64_t bytes);

#endif
