#include "commands/recovery_plan.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <time.h>

#include "base/cleanup.h"

static void print_time(uint64_t clock_us) {
        const time_t seconds = (time_t) (clock_us / 1000000);
        struct tm tm;
        char text[64];
        if (clock_us == 0 || gmtime_r(&seconds, &tm) == NULL ||
            strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", &tm) == 0)
                (void) snprintf(text, sizeof text, "unknown");
        printf("%s", text);
}

static void print_members(const membership *members, raft_id self, const roll_answer *roll) {
        static const char *const words[] = {
                [ROLL_ABSENT] = "doesn't answer", [ROLL_PRESENT] = "answers",
                [ROLL_MUTE] = ("somebody answers there, and doesn't say who "
                               "(with TLS between nodes, check this node's certificate)"),
        };
        for (uint32_t i = 0; i < members->count; i++) {
                const member *m = &members->members[i];
                const bool is_self = membership_raft_id(&m->disk_uuid) == self;
                printf("    %s at %s, %s: %s\n", m->node_id, m->raft_addr,
                       m->witness ? "witness" : m->voter ? "voter" : "not a voter",
                       !is_self ? words[roll[i]] : roll[i] == ROLL_ABSENT ? "this node" : "the original of this copy");
        }
}

static void print_witness(const survivor *s, const roll_witness *witness) {
        if (witness->log_last <= s->draft.last.index)
                return;
        printf("  The witness knows of %" PRIu64 " more entries, which were written after ",
               witness->log_last - s->draft.last.index);
        print_time(s->draft.last.clock_us);
        printf("%s\n", witness_is_beyond_reach(s, witness)
                               ? ". It has only the last of them: all are given up."
                               : ". It has all of them: start this node, and it gets them.");
}

/* The lines are those of verify_pages_main() in the store. */
static void print_pages(const survivor *s) {
        RQ_CLEANUP(rq_sibling_done) rq_sibling store =
                rq_sibling_start((const char *const[]) { "rq-store", "verify-pages", s->o.data_dir, NULL });
        FILE *lines = store.output_fd >= 0 ? fdopen(RQ_TAKE(store.output_fd, -1), "r") : NULL;
        for (char line[512]; lines != NULL && fgets(line, sizeof line, lines) != NULL;)
                printf("    %s", line + strcspn(line, " ") + (strchr(line, ' ') != NULL));
        if (lines != NULL)
                (void) fclose(lines);
}

static void print_own(const survivor *s) {
        struct stat db;
        printf("  the log up to index %" PRIu64 ", term %" PRIu64 ", last written at ", s->own.index, s->own.term);
        print_time(s->own.clock_us);
        if (s->why_rebuilt != NULL) {
                printf("\n    The log is rebuilt, because %s.\n    Its old files are quarantined in %s/aside.\n"
                       "  the databases, which are all complete up to index %" PRIu64 "\n",
                       s->why_rebuilt, s->o.dir_path, s->store.floor.index);
                print_pages(s);
                return;
        }
        printf("\n    known to be committed: up to index %" PRIu64 "; what follows is kept, too, acknowledged or not\n",
               s->f.hardstate.commit);
        if (fstatat(s->o.dir_fd, "../store/db.sqlite", &db, 0) == 0)
                printf("  the database file, %lld bytes; it applies the log as it starts\n", (long long) db.st_size);
}

static void print_replayed(const survivor *s) {
        const replay_report *replay = &s->replay;
        if (replay->taken_count == 0)
                return;
        printf("  %" PRIu64 " more entries from the continuous backup, up to index %" PRIu64 ", last written at ",
               replay->taken_count, s->draft.last.index);
        print_time(s->draft.last.clock_us);
        printf("\n");
        if (replay->replaced_count > 0)
                printf("    They replace %" PRIu64 " entries of this node that were never committed.\n",
                       replay->replaced_count);
}

static void print_backup(const survivor *s) {
        const replay_report *replay = &s->replay;
        printf("\nContinuous backup:\n");
        if (s->o.backup_file[0] == '\0')
                printf("  none is configured. If the cluster had one, pass -auto-backup FILE to replay its writes.\n");
        if (replay->reach != 0)
                printf("  It reaches index %" PRIu64 "%s.\n", replay->reach,
                       replay->problem[0] != '\0' ? ""
                       : replay->taken_count > 0  ? ", and all of it is replayed"
                                                  : ", and has nothing that this node lacks");
        if (replay->problem[0] != '\0')
                printf("  WARNING: it cannot be replayed beyond index %" PRIu64 ": %s.\n", s->draft.last.index,
                       replay->problem);
        if (replay->problem[0] != '\0' && replay->reach > s->draft.last.index)
                printf("  Its later writes are lost, unless you restore the backup instead (rqd restore --latest).\n");
        else if (replay->problem[0] != '\0')
                printf("  To replay it later, run this command again before you start the node.\n");
}

static void print_losses(const survivor *s, const roll_witness *witness) {
        const uint64_t last = s->draft.last.index,
                       had = s->found.last_index > s->f.hardstate.commit ? s->found.last_index : s->f.hardstate.commit;
        printf("\nMay be lost:\n");
        if (had > last)
                printf("  WARNING: this node's log reached index %" PRIu64 ", but entry %" PRIu64 " is unusable.\n",
                       had, last + 1);
        if (s->store.furthest_index > last)
                printf("  WARNING: some databases have writes up to index %" PRIu64 ", and keep them. The others end at"
                       "\n  index %" PRIu64 ", and so do users, tokens and the list of databases.\n",
                       s->store.furthest_index, last);
        printf("  what other members have acknowledged and this node never got: everything after index %" PRIu64 ".\n"
               "  That includes revocations of tokens and privileges: repeat the recent ones.\n"
               "  If another member that is left has a higher index (run this there), recover that one instead.\n",
               last);
        print_witness(s, witness);
}

void recovery_plan_print(const survivor *s, const roll_answer *roll, const roll_witness *witness, bool changes) {
        const founding *f = &s->f;
        char uuid[RQ_UUID_TEXT_BYTES];
        const bool has_identity = f->identity.node_id[0] != '\0';
        if (has_identity)
                printf("Node \"%s\" of cluster %s\n\nKept:\n", f->identity.node_id, rq_uuid_text(&f->cluster_id, uuid));
        else
                printf("An unknown node of cluster %s\n\nKept:\n", rq_uuid_text(&f->cluster_id, uuid));
        print_own(s);
        print_replayed(s);
        print_backup(s);
        print_losses(s, witness);
        printf("\nMembers so far:\n");
        print_members(&f->membership, membership_raft_id(&f->identity.disk_uuid), roll);
        if (changes && has_identity)
                printf("\nAfterwards:\n    %s alone, in a cluster of another id. The other members serve no client any "
                       "more, as soon as they hear of it.\n"
                       "    To bring one in, stop it, run \"rqd recover --rejoin\" there, and start it.\n",
                       f->identity.node_id);
        else if (changes)
                printf("\nAfterwards:\n    This node alone, in a new cluster. It cannot tell the other members, so "
                       "keep them stopped.\n    To add one, empty its data directory, and start it with -join.\n");
        (void) fflush(stdout); /* before what is logged */
}

void recovery_result_print(const survivor *s, const rq_uuid *cluster_id) {
        char uuid[RQ_UUID_TEXT_BYTES];
        if (s->f.identity.node_id[0] != '\0')
                printf("\nDone: cluster %s.", rq_uuid_text(cluster_id, uuid));
        else
                printf("\nDone.");
        printf(" Its log ends at index %" PRIu64 ". Start the node as before (its -bootstrap-expect and -join count "
               "for nothing now).\n", s->draft.last.index);
        if (s->replay.problem[0] != '\0') /* again, because a start ends the chance to correct it */
                print_backup(s);
}
