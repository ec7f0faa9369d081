#include "read/past_job.h"

#include <inttypes.h>
#include <stdio.h>

#include "disk/free_room.h"
#include "request.h"
#include "share/global_quota.h"
#include "size_limit.h"

static rq_err say(past_job *job, rq_err r, const char *before, const char *problem) {
        (void) snprintf(job->problem, sizeof job->problem, "%s%s", before, problem);
        return r;
}

static rq_err say_ended(past_job *job, const char *why) { return say(job, RQ_ENOENT, "no such branch: ", why); }

static rq_bytes id_of(const past_job *job) {
        return rq_bytes_of(job->query->branch->id.data, job->query->branch->id.len);
}

/* NONE: the branch is only read. */
static Rq__BranchOperation__Step step_of(const past_job *job) {
        const Rq__BranchOperation *operation = job->query->branch_operation;
        return operation != NULL ? operation->step : RQ__BRANCH_OPERATION__STEP__NONE;
}

/* Each read has a connection of its own. */
static rq_err read_from(const database *d, past_job *job, past_db *db, uint64_t index, uint64_t changed_index) {
        db_reader *reader;
        const rq_err r = db_reader_new_past(d->files, d->applier, db, index, &reader);
        if (r < 0) {
                const rq_err why = past_db_failure(db);
                return why == RQ_ECANCELED || why == RQ_ECORRUPT
                               ? say(job, RQ_ECANCELED, "", "this node has lost that state: ask another one")
                               : say(job, RQ_EIO, "cannot open the past state: ", rq_err_text(r));
        }
        db_reader_set_changed_index(reader, changed_index);
        job->read(job->arg, reader);
        (void) db_reader_free(reader);
        return RQ_OK;
}

static rq_err refuse_incomplete(past_job *job, past_db *db, uint64_t index) {
        (void) snprintf(job->problem, sizeof job->problem,
                        "this node's history lacks that exact state, after a crash or because writes were applied "
                        "together. Use another node, or one of the nearest states: as_of=%" PRIu64 " or as_of=%" PRIu64,
                        index, past_next_index(past_db_past(db)));
        return RQ_ECANCELED;
}

static rq_err check_complete(const database *d, past_job *job, past_db *db, uint64_t index) {
        if (job->query->as_of == NULL || !job->query->as_of->complete)
                return RQ_OK;
        Rq__Moment needed = *job->query->as_of;
        if (needed.clock_us > needed.tolerance_us)
                needed.clock_us -= needed.tolerance_us;
        return past_ask_is_complete(d->files, d->applier, &needed, db) ? RQ_OK : refuse_incomplete(job, db, index);
}

/* A load saves all pages of the database in its history. Meanwhile the copy is in the log, staged, and in the WAL. */
static rq_err check_reversible(const database *d, past_job *job, past_db *db) {
        history *h = database_history(d);
        files_stats now;
        files_stats_get(d->files, &now);
        const uint64_t used = applier_used_bytes(d->applier),
                       needed = used > now.database_bytes ? used : now.database_bytes,
                       copies = UINT64_C(3) * past_commit(past_db_past(db))->pages * history_files(h)->page_size,
                       spare = free_room_to_spare(d->options.folder_fd), on_disk = spare > copies ? spare - copies : 0,
                       assured = atomic_load(d->options.history_assured);
        if (needed <= on_disk && needed <= assured)
                return RQ_OK;
        (void) snprintf(job->problem, sizeof job->problem,
                        "it could not be reversed: the current state needs %" PRIu64 " KiB in this node's history, "
                        "which can keep %" PRIu64 " KiB. %s, or make a backup and force the restore",
                        needed >> 10, (on_disk < assured ? on_disk : assured) >> 10,
                        on_disk < assured ? "Free disk space" : "Raise -history-limit");
        return RQ_ECANCELED;
}

static rq_err check_backup(const database *d, past_job *job, past_db *db, uint64_t index) {
        const Rq__Backup *backup = job->query->exported->backup;
        if ((backup->exact || backup->without_records) &&
            !past_ask_is_complete(d->files, d->applier, job->query->as_of, db))
                return refuse_incomplete(job, db, index);
        return backup->reversible ? check_reversible(d, job, db) : RQ_OK;
}

static rq_err read_past(const database *d, past_job *job) {
        past_db *db = NULL;
        uint64_t index;
        rq_err r = past_ask_open(d->files, d->applier, job->query->as_of, 0, &db, &index, job->problem);
        if (r >= 0 && request_export_content(job->query) == RQ__EXPORT__CONTENT_BACKUP)
                r = check_backup(d, job, db, index);
        if (r >= 0)
                r = check_complete(d, job, db, index);
        if (r >= 0)
                r = read_from(d, job, db, index, index);
        (void) past_db_close(db);
        return r;
}

static rq_err make_branch(const database *d, past_job *job) {
        char time[PAST_TIME_BYTES], json[256];
        const char *problem;
        past_db *db;
        branch *b;
        uint64_t index;
        rq_err r = past_ask_open(d->files, d->applier, job->query->as_of, BRANCH_OWN_BYTES_MAX, &db, &index,
                                 job->problem);
        if (r < 0)
                return r;
        if ((r = check_complete(d, job, db, index)) < 0) {
                (void) past_db_close(db);
                return r;
        }
        past_ask_time(past_commit(past_db_past(db))->clock_us, time);
        const bool is_complete = past_ask_is_complete(d->files, d->applier, job->query->as_of, db);
        r = branch_new(d->files, d->applier, db, &b);
        if (r < 0)
                return say(job, RQ_EIO, "cannot create a branch: ", rq_err_text(r));
        past_rest(past_db_past(db));
        r = branches_add(d->branches, id_of(job), request_rights(job->query), request_user(job->query), b, &problem);
        if (r < 0)
                return say(job, r, "", problem);
        (void) snprintf(json, sizeof json, "{\"branch\":\"%.*s\",\"as_of\":{\"index\":%" PRIu64 ",\"time\":\"%s\"%s}",
                        (int) id_of(job).size, (const char *) id_of(job).data, index, time,
                        is_complete ? "" : ",\"incomplete\":true");
        job->answer(job->arg, index, rq_bytes_text(json), &(result_status) {0});
        return RQ_OK;
}

/* *ret_why_ended: the branch is to end. */
static rq_err write_to(const database *d, past_job *job, branch *b, const char **ret_why_ended) {
        branch_set_foreign_keys(b, applier_foreign_keys(d->applier));
        switch (branch_write(b, job->query, job->stop, job->send, job->arg)) {
        case BRANCH_DONE:
                job->answer(job->arg, 0, branch_answer(b), branch_status(b));
                return RQ_OK;
        case BRANCH_REFUSED:
                return say(job, RQ_EINVAL, "interrupted, and earlier statements may have been applied: ",
                           branch_problem(b));
        case BRANCH_BROKEN:
                *ret_why_ended = branch_problem(b);
                return say_ended(job, branch_problem(b));
        case BRANCH_FULL:
                return say(job, RQ_EACCES, "", SIZE_LIMIT_EXCEEDED_TEXT);
        case BRANCH_OUTGREW:
                *ret_why_ended = branch_problem(b);
                return say(job, RQ_EACCES, SIZE_LIMIT_EXCEEDED_TEXT, ". The branch grew too large, and was discarded");
        case BRANCH_STOPPED:
                break;
        }
        return RQ_EAGAIN;
}

static rq_err use_branch(const database *d, past_job *job) {
        const Rq__BranchOperation__Step step = step_of(job);
        const char *problem;
        branch *b;
        rq_err r = branches_take(d->branches, id_of(job), request_rights(job->query), job->stop, &b, &problem);
        if (r < 0)
                return r == RQ_ENOENT ? say_ended(job, problem) : say(job, r, "", problem);
        branch_set_size_limit(b, atomic_load(&d->size_limit));
        const bool ends = step == RQ__BRANCH_OPERATION__STEP__END;
        const char *why_ended = ends ? "it was deleted" : branch_wake(b, job->query);
        if (ends)
                job->answer(job->arg, 0, rq_bytes_text("{\"results\":[]"), &(result_status) {0});
        else if (why_ended != NULL)
                r = say_ended(job, why_ended);
        else if (step == RQ__BRANCH_OPERATION__STEP__WRITE)
                r = write_to(d, job, b, &why_ended);
        else
                r = read_from(d, job, branch_db(b), 0, branch_index(b));
        branches_give_back(d->branches, b, why_ended);
        return r;
}

rq_err past_job_run(database *d, past_job *job) {
        const Rq__Branch *asked = job->query->branch;
        if (asked != NULL && step_of(job) != RQ__BRANCH_OPERATION__STEP__MAKE)
                return use_branch(d, job);
        const uint64_t owner = d->options.number;
        quota_hold slot = {0};
        if (!global_quota_take(RESOURCE_PAST_READS, &slot, owner, 1))
                return say(job, RQ_EFULL, "", global_quota_refusal(RESOURCE_PAST_READS, owner, QUOTA_UNNAMED));
        const rq_err r = asked != NULL ? make_branch(d, job) : read_past(d, job);
        global_quota_release(&slot);
        return r;
}
