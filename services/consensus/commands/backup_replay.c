#include "commands/backup_replay.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "backup_log.h"
#include "base/cleanup.h"
#include "base/whole_io.h"
#include "record.h"

typedef struct replay {
        log_draft *draft;
        replay_report report;
        bool has_ended;
} replay;

rq_sibling backup_replay_start(const char *config_file, const rq_uuid *cluster_id, const log_draft *draft) {
        char cluster[RQ_UUID_TEXT_BYTES], index[24];
        (void) snprintf(index, sizeof index, "%" PRIu64, draft->base.index);
        return rq_sibling_start((const char *const[]) { "rq-backup", BACKUP_LOG_COMMAND, config_file,
                                                        rq_uuid_text(cluster_id, cluster), index, NULL });
}

/* The first problem is the cause of the others. */
__attribute__((format(printf, 2, 3))) static void note_problem(replay *x, const char *format, ...) {
        va_list arguments;
        va_start(arguments, format);
        if (x->report.problem[0] == '\0')
                (void) vsnprintf(x->report.problem, sizeof x->report.problem, format, arguments);
        va_end(arguments);
}

static void note_gap(replay *x, uint64_t last_missing) {
        note_problem(x, "it has a gap: entries %" PRIu64 " to %" PRIu64 " are neither there nor on this node",
                     x->draft->last.index + 1, last_missing);
}

static rq_err take_segment(replay *x, rq_bytes records, uint64_t previous_term) {
        while (records.size > 0) {
                record_header header;
                rq_bytes body;
                draft_verdict verdict = DRAFT_MISMATCH;
                const bool is_known = record_decode(records, &header, &body) >= 0 &&
                                      header.feature_level <= RECORD_FEATURE_LEVEL;
                const rq_err r = is_known ? log_draft_offer(x->draft, records.data, previous_term, &verdict) : RQ_OK;
                if (r < 0)
                        return r;
                if (!is_known)
                        note_problem(x, "a newer version of rq wrote its next entries: upgrade this node first");
                else if (verdict == DRAFT_GAP)
                        note_gap(x, record_previous_index(&header));
                else if (verdict == DRAFT_MISMATCH)
                        note_problem(x, "its entry %" PRIu64 " belongs to another history than this node's log",
                                     header.index);
                x->has_ended = verdict != DRAFT_HAS_IT;
                if (x->has_ended)
                        break;
                if (header.index > x->draft->commit)
                        x->draft->commit = header.index;
                previous_term = header.term;
                records = rq_bytes_of(body.data + body.size, records.size - RECORD_HEADER_BYTES - body.size);
        }
        return RQ_OK;
}

static rq_err take_frame(replay *x, int fd, rq_buf *payload) {
        uint8_t head[BACKUP_LOG_HEAD_BYTES] = {0};
        rq_err r = rq_read_whole(fd, head, sizeof head);
        const backup_log_frame frame = backup_log_frame_get(head);
        if (r >= 0)
                r = rq_buf_reserve(payload, frame.bytes + 1);
        if (r >= 0)
                r = rq_read_whole(fd, payload->data, frame.bytes);
        if (r < 0) {
                note_problem(x, "rq-backup could not read it");
                x->has_ended = true;
        } else if (frame.type == BACKUP_LOG_REACH) {
                x->report.reach = frame.number;
        } else if (frame.type == BACKUP_LOG_PROBLEM) {
                note_problem(x, "%.*s", (int) frame.bytes, (const char *) payload->data);
        } else if (frame.type == BACKUP_LOG_SEGMENT) {
                return take_segment(x, rq_bytes_of(payload->data, frame.bytes), frame.number);
        } else {
                x->has_ended = true;
                if (x->report.reach > x->draft->last.index) /* a base backup is later than all segments */
                        note_gap(x, x->report.reach);
                else if (x->report.reach != 0 && x->report.reach <= x->draft->commit)
                        x->report.problem[0] = '\0'; /* another segment had the entries of a damaged one */
        }
        return RQ_OK;
}

rq_err backup_replay(rq_sibling *reader, log_draft *draft, replay_report *ret_report) {
        RQ_CLEANUP(rq_buf_done) rq_buf payload = {0};
        const uint64_t taken_before = draft->taken_count, replaced_before = draft->replaced_count;
        replay x = { .draft = draft };
        rq_err r = RQ_OK;
        while (r >= 0 && !x.has_ended)
                r = take_frame(&x, reader->output_fd, &payload);
        rq_sibling_done(reader);
        x.report.taken_count = draft->taken_count - taken_before;
        x.report.replaced_count = draft->replaced_count - replaced_before;
        *ret_report = x.report;
        return r;
}
