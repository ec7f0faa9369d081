#include "disk/room_loan.h"

#include <pthread.h>

#include "base/clock.h"
#include "disk/free_room.h"

enum {
        SAMPLE_US = 100 * 1000,       /* so that small writes need no system call */
        LONG_US   = 50 * 1000,        /* more than a batch of small writes takes */
        LINGER_US = 10 * 1000 * 1000, /* longer than the writer's pause between two attempts */
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static rq_list loans = { &loans, &loans };
static struct { uint64_t free_bytes, until_us; } sample;
static struct { int folder_fd; uint64_t free_bytes, until_us; } failed;

void room_loan_begin(room_loan *loan, int folder_fd) {
        const uint64_t now_us = rq_clock_mono_us();
        (void) pthread_mutex_lock(&mutex);
        if (now_us >= sample.until_us) {
                sample.free_bytes = free_room(folder_fd);
                sample.until_us = now_us + SAMPLE_US;
        }
        *loan = (room_loan) { .folder_fd = folder_fd, .began_us = now_us, .free_bytes = sample.free_bytes };
        rq_list_append(&loans, &loan->link);
        (void) pthread_mutex_unlock(&mutex);
}

void room_loan_end(room_loan *loan, bool has_failed) {
        const uint64_t now_us = has_failed ? rq_clock_mono_us() : 0;
        (void) pthread_mutex_lock(&mutex);
        rq_list_remove(&loan->link);
        if (has_failed)
                sample.until_us = 0;
        if (has_failed && (now_us >= failed.until_us || loan->free_bytes >= failed.free_bytes ||
                           loan->folder_fd == failed.folder_fd)) {
                failed.folder_fd = loan->folder_fd;
                failed.free_bytes = loan->free_bytes;
                failed.until_us = now_us + LINGER_US;
        }
        (void) pthread_mutex_unlock(&mutex);
}

uint64_t room_loan_bytes_to_leave(const room_loan *loan) {
        enum { OWN_BYTES = 64 * 1024 * 1024, LEFT_BYTES = FREE_ROOM_RESERVE_BYTES + FREE_ROOM_LOG_BYTES };
        return loan->free_bytes > OWN_BYTES + LEFT_BYTES ? LEFT_BYTES : 0;
}

static void add(room_loans *all, uint64_t free_bytes, bool is_large) {
        all->free_bytes = free_bytes > all->free_bytes ? free_bytes : all->free_bytes;
        all->may_fill_disk |= is_large && free_bytes >= FREE_ROOM_RESERVE_BYTES;
}

room_loans room_loans_of_others(int folder_fd) {
        const uint64_t now_us = rq_clock_mono_us();
        room_loans all = {0};
        (void) pthread_mutex_lock(&mutex);
        if (now_us < failed.until_us && failed.folder_fd != folder_fd)
                add(&all, failed.free_bytes, true);
        for (rq_list *at = loans.next; at != &loans; at = at->next) {
                const room_loan *loan = RQ_LIST_ENTRY(at, room_loan, link);
                if (loan->folder_fd != folder_fd)
                        add(&all, loan->free_bytes, now_us >= loan->began_us + LONG_US);
        }
        (void) pthread_mutex_unlock(&mutex);
        return all;
}
