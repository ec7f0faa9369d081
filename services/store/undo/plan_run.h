/* Executes a plan (plan_format.h) in the current transaction. It decides nothing: it makes every step of the script, or
 * fails. The outcome is a function of the file and the database, and must never change. */
#ifndef RQ_STORE_PLAN_RUN_H
#define RQ_STORE_PLAN_RUN_H

#include "changes/capture.h"
#include "disk/files_io.h"
#include "sqlite/writer_functions.h"
#include "undo/undo_outcome.h"

#define PLAN_MISMATCH_TEXT "a row lacks its expected values"
#define PLAN_VECTOR_ADVICE ". Drop the vector index to write these rows"

typedef struct plan_input {
        writer_functions *functions;
        capture *capture;    /* or NULL */
        const files_io *io;
        int fd;
        uint64_t last_write; /* the last entry that changed the database */
        bool foreign_keys;   /* they are enforced, so the end result is checked */
} plan_input;

bool plan_is_in(const files_io *io, int fd);
void plan_run(const plan_input *input, undo_outcome *ret_outcome);

#endif
