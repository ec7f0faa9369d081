#include "io/progress.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"

enum { TERMINAL_US = 200 * 1000, LOG_US = 10 * 1000 * 1000, KIB = 1024, MIB = 1024 * 1024 };

static bool is_due(progress *p) {
        const uint64_t now_us = rq_clock_mono_us();
        if (p->is_quiet || now_us < p->due_us)
                return false;
        const bool is_first = p->due_us == 0;
        p->is_shown = isatty(STDERR_FILENO);
        p->due_us = now_us + (p->is_shown ? TERMINAL_US : LOG_US);
        return p->is_shown || !is_first;
}

void progress_count(progress *p, const char *verb, uint64_t count, uint64_t total, const char *things) {
        if (is_due(p))
                (void) fprintf(stderr, "%s%s %" PRIu64 " of %" PRIu64 " %s%s", p->is_shown ? "\r" : "", verb, count,
                               total, things, p->is_shown ? "\033[K" : "\n");
}

void progress_show(progress *p, const char *verb, const char *name, uint64_t bytes, uint64_t total) {
        if (!is_due(p))
                return;
        (void) fprintf(stderr, "%s%s %s: %" PRIu64, p->is_shown ? "\r" : "", verb, name, bytes / MIB);
        if (total > 0)
                (void) fprintf(stderr, " of %" PRIu64 " MiB, %" PRIu64 " %%", total / MIB, bytes * 100 / total);
        (void) fprintf(stderr, "%s%s", total > 0 ? "" : " MiB", p->is_shown ? "\033[K" : "\n");
}

void progress_clear(progress *p) {
        if (p->is_shown)
                (void) fputs("\r\033[K", stderr);
        p->is_shown = false;
}

void progress_done(progress *p, const char *verb, const char *name, uint64_t bytes) {
        const bool is_large = bytes / MIB >= 10;
        progress_clear(p);
        if (!p->is_quiet)
                (void) fprintf(stderr, "%s %s (%" PRIu64 " %s)\n", verb, name, bytes / (is_large ? MIB : KIB),
                               is_large ? "MiB" : "KiB");
}
