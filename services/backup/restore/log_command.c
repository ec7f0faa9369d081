#include "restore/log_command.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "backup_log.h"
#include "base/cleanup.h"
#include "base/whole_io.h"
#include "chain/chain_read.h"
#include "config/backup_file.h"
#include "config/config.h"
#include "log/log.h"

enum { LISTING_SECONDS = 60 };
#define SILENT_TEXT "the object store did not respond within 60 s"

static void restore_freep(restore_config **config) { *config = restore_config_free(*config); }
static void store_freep(object_store **store) { *store = object_store_free(*store); }

static rq_err send_frame(backup_log_type type, uint64_t number, rq_bytes payload) {
        uint8_t head[BACKUP_LOG_HEAD_BYTES];
        backup_log_frame_put(head, (backup_log_frame) { type, (uint32_t) payload.size, number });
        const rq_err r = rq_write_whole(STDOUT_FILENO, rq_bytes_of(head, sizeof head));
        return r < 0 ? r : rq_write_whole(STDOUT_FILENO, payload);
}

static struct { uint8_t head[BACKUP_LOG_HEAD_BYTES]; char text[sizeof SILENT_TEXT]; } silence = { .text = SILENT_TEXT };

static void on_alarm(int number) {
        (void) number;
        (void) !write(STDOUT_FILENO, &silence, sizeof silence);
        _exit(RQ_EXIT_FAILURE);
}

/* The object store's client has more patience than an operator in an outage. */
static void limit_listing(void) {
        backup_log_frame_put(silence.head, (backup_log_frame) { BACKUP_LOG_PROBLEM, sizeof silence.text, 0 });
        (void) signal(SIGALRM, on_alarm);
        (void) alarm(LISTING_SECONDS);
}

/* Lists the segments of the cluster's chain. A base backup may be later than all of them. */
static rq_err list(const chain_source *source, const char *cluster, rq_buf *segments, uint64_t *ret_reach,
                   rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf bases = {0};
        char key_part[CHAIN_ID_BYTES] = "", chain[2 * CHAIN_ID_BYTES];
        bool has_other_key = false;
        size_t count;
        rq_err r = chain_id_key_part_of_file(source->key_file, key_part, problem);
        (void) snprintf(chain, sizeof chain, "%s%s", cluster, key_part);
        if (r >= 0)
                r = chain_list_bases(source, &bases, problem);
        if (r >= 0)
                r = chain_list_segments(source, chain, 0, segments, problem);
        if (r < 0)
                return r;
        const chain_name *names = chain_names_of(&bases, &count);
        for (size_t i = 0; i < count; i++)
                if (strcmp(names[i].chain, chain) != 0)
                        has_other_key |= chain_id_is_of(names[i].chain, cluster);
                else if (names[i].last > *ret_reach)
                        *ret_reach = names[i].last;
        names = chain_names_of(segments, &count);
        for (size_t i = 0; i < count; i++)
                if (names[i].last > *ret_reach)
                        *ret_reach = names[i].last;
        if (*ret_reach != 0)
                return RQ_OK;
        (void) rq_buf_printf(problem, has_other_key ? "the backup of cluster %s needs another \"encryption_key_file\""
                                                    : "the location has no continuous backup of cluster %s", cluster);
        return RQ_ENOENT;
}

/* A damaged segment doesn't end it: two leaders may have stored the same entries. */
static rq_err send_segments(const chain_source *source, const rq_buf *segments, uint64_t index) {
        size_t count;
        const chain_name *names = chain_names_of(segments, &count);
        for (size_t i = 0; i < count; i++) {
                RQ_CLEANUP(rq_buf_done) rq_buf records = {0}, cause = {0}, problem = {0};
                segment_facts facts;
                if (names[i].last <= index)
                        continue;
                rq_err r = chain_fetch_segment(source, &names[i], &facts, &records, &cause, &problem);
                if (r >= 0) {
                        index = facts.last_index;
                        r = send_frame(BACKUP_LOG_SEGMENT, facts.previous_term, rq_buf_bytes(&records));
                } else {
                        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
                        const rq_buf *why = cause.size > 0 ? &cause : &problem;
                        (void) rq_buf_append_text(&text, "cannot read ");
                        (void) chain_segment_key(source->key, &names[i], &text);
                        (void) rq_buf_printf(&text, ": %s", why->size > 0 ? (const char *) why->data : rq_err_text(r));
                        r = send_frame(BACKUP_LOG_PROBLEM, 0, rq_buf_bytes(&text));
                        if (cause.size == 0) /* the store has failed, not the segment */
                                return r;
                }
                if (r < 0)
                        return r;
        }
        return RQ_OK;
}

static rq_err send_log(const char *file, const char *cluster, uint64_t index, rq_buf *problem) {
        RQ_CLEANUP(restore_freep) restore_config *config = NULL;
        RQ_CLEANUP(store_freep) object_store *store = NULL;
        RQ_CLEANUP(rq_buf_done) rq_buf segments = {0};
        uint64_t reach = 0;
        rq_err r = restore_config_read("-auto-backup", file, &config, problem);
        if (r >= 0)
                r = object_store_open(&config->target.place, &store, problem);
        if (r < 0)
                return r;
        const chain_source source = { store, config->target.key, config->target.encryption_key_file };
        limit_listing();
        r = list(&source, cluster, &segments, &reach, problem);
        (void) alarm(0);
        if (r >= 0)
                r = send_frame(BACKUP_LOG_REACH, reach, (rq_bytes) {0});
        return r < 0 ? r : send_segments(&source, &segments, index);
}

int log_command(int argc, char **argv) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        rq_log_open("rqd recover", RQ_LOG_PLAIN, LOG_ERR);
        if (argc != 4) {
                (void) fprintf(stderr, "rq-backup " BACKUP_LOG_COMMAND " is called by rqd recover\n");
                return RQ_EXIT_CONFIG;
        }
        const rq_err r = send_log(argv[1], argv[2], strtoull(argv[3], NULL, 10), &problem);
        if (r < 0)
                (void) send_frame(BACKUP_LOG_PROBLEM, 0,
                                  problem.size > 0 ? rq_buf_bytes(&problem) : rq_bytes_text(rq_err_text(r)));
        return send_frame(BACKUP_LOG_END, 0, (rq_bytes) {0}) < 0 || r < 0 ? RQ_EXIT_FAILURE : RQ_EXIT_OK;
}
