/* Reads the sections of a plan (plan_format.h) from a file, in either direction. */
#ifndef RQ_STORE_PLAN_FILE_H
#define RQ_STORE_PLAN_FILE_H

#include "base/bytes.h"
#include "disk/files_io.h"
#include "undo_released/plan_format.h"

/* The caller sets io and fd, and frees `section`. */
typedef struct plan_file {
        const files_io *io;
        int fd;
        uint64_t size, at;
        bool backward;
        rq_buf section;
} plan_file;

bool plan_file_is_plan(const files_io *io, int fd);

/* Moves to the first section, or to the last one. Errors: RQ_EIO. */
rq_err plan_file_rewind(plan_file *f, bool backward);

/* The body is borrowed until the next call. Errors: RQ_EAGAIN (the end), RQ_EPROTO (damaged), RQ_EIO, RQ_ENOMEM. */
rq_err plan_file_next(plan_file *f, plan_section *ret_kind, rq_bytes *ret_body);

#endif
