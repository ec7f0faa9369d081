/* `rqctl status` shows the cluster at a glance: what one node knows of the members, and what each of them says of
 * itself. */
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/json_text.h"
#include "client/session/other_databases.h"
#include "client/show/text.h"
#include "status/damage.h"
#include "status/disk_use.h"
#include "status/replicas.h"
#include "task/documents.h"
#include "task/tasks.h"

enum { NODE_WAIT_MS = 3000, AGAIN_S = 2, UNENFORCED_IDS_MAX = 10, NAME_BYTES = 64 };

typedef struct view {
        control *c;
        rq_buf rows;      /* as JSON, with commas between them */
        rq_buf critical, warnings; /* what is wrong: a line each, and one with what to do */
        rq_buf silent;    /* likewise, nodes that don't answer. They come last: the others say what follows from it */
        rq_buf notices;   /* likewise, warnings about read replicas and repairs, which don't change the exit status */
        rq_buf restarts;  /* nodes with settings that wait for a restart: a line each */
        rq_buf priorities; /* of the voters, and why the preferred one does not lead */
        rq_buf told;      /* names of the cluster's alarms that were shown already, with a blank behind each */
        bool led;
        char version[64]; /* of the first node; "": none is known */
        bool versions_differ;
        char writes[256]; /* with a witness: on which disks they are, as the leader says; "": there is none */
        bool backs_up;
        char backup[64];  /* when the newest automatic backup was made; "": there is none */
        char verified[64]; /* when a backup last passed verification; "": never */
        uint64_t archived_index, archived_ms; /* the last entry in the continuous backup, and its time; 0: unknown */
        uint64_t unenforced_count; /* databases that declare foreign keys, and don't enforce them */
        uint64_t unenforced_ids[UNENFORCED_IDS_MAX]; /* the first of them */
        uint64_t named_count, dropped_count; /* databases, as the leader has them, or else another node */
        char database[64];  /* the named database that the address selects; "": none */
        name_list switches; /* of the catalog, that are on in the selected database */
        bool has_indirect;  /* a reachable node could not be asked for its own status */
        disk_use disk;
        damage_view damage;
        replicas replicas;
} view;

/* Whether another node has told of this trouble of the cluster. */
static bool is_told(view *v, const json_value *alarm) {
        const json_value *name = json_member(alarm, "name");
        if (!document_is_true(json_member(alarm, "of_cluster")) || name == NULL || name->text.size == 0)
                return false;
        if (v->told.size > 0 && memmem(v->told.data, v->told.size, name->text.data, name->text.size) != NULL)
                return true;
        (void) rq_buf_printf(&v->told, "%.*s ", (int) name->text.size, (const char *) name->text.data);
        return false;
}

static void complain_as_json(rq_buf *to, const char *level, rq_bytes id, rq_bytes text, rq_bytes remedy) {
        (void) rq_buf_append_text(to, "{\"error\":");
        (void) json_text_append(to, text);
        (void) rq_buf_printf(to, ",\"level\":\"%s\",\"node\":", level);
        (void) json_text_append(to, id);
        (void) rq_buf_append_text(to, ",\"remedy\":");
        (void) json_text_append(to, remedy);
        (void) rq_buf_append_text(to, "}\n");
}

/* Records a problem and its remedy in to, one of the lists of v. node: NULL for a problem of the whole cluster. */
static void complain(view *v, rq_buf *to, const json_value *node, rq_bytes text, rq_bytes remedy) {
        const rq_bytes id = node != NULL ? json_member(node, "id")->text : rq_bytes_text("");
        if (v->c->s.json_errors) {
                const bool is_warning = to == &v->warnings || to == &v->notices;
                complain_as_json(to, is_warning ? "warning" : "critical", id, text, remedy);
                return;
        }
        (void) rq_buf_printf(to, "%.*s%s%.*s\n", (int) id.size, (const char *) id.data, node != NULL ? ": " : "",
                             (int) text.size, (const char *) text.data);
        if (remedy.size > 0)
                (void) rq_buf_printf(to, "  -> %.*s\n", (int) remedy.size, (const char *) remedy.data);
}

/* Whether the leader's member_away alarm, whose text starts with a list such as "n2, n3 ", already names the node. */
static bool is_reported_away(const json_value *leaders_view, const json_value *node) {
        const json_value *alarms = json_member(leaders_view, "alarms"), *a = alarms != NULL ? alarms->first : NULL;
        const rq_bytes id = json_member(node, "id")->text;
        while (a != NULL && !document_is(json_member(a, "name"), "member_away"))
                a = a->next;
        const json_value *text = json_member(a, "text");
        for (size_t at = 0; text != NULL && at + id.size < text->text.size; at++) {
                const uint8_t *p = text->text.data + at;
                if ((at == 0 || (at >= 2 && p[-2] == ',')) && memcmp(p, id.data, id.size) == 0 &&
                    (p[id.size] == ',' || p[id.size] == ' '))
                        return true;
        }
        return false;
}

/* Finds what the leader knows of a node; NULL: nothing. */
static const json_value *seen_by_leader(const json_value *leaders_view, const json_value *node) {
        const json_value *nodes = document_find(leaders_view, "store.nodes"), *n = nodes != NULL ? nodes->first : NULL;
        while (n != NULL && !rq_bytes_equal(json_member(n, "id")->text, json_member(node, "id")->text))
                n = n->next;
        return n;
}

static void keep(char to[static 64], const json_value *value) {
        (void) snprintf(to, 64, "%.*s", value != NULL ? (int) value->text.size : 0,
                        value != NULL ? (const char *) value->text.data : "");
}

/* NULL: there is none. */
static const json_value *newest_backup(const json_value *status) {
        const json_value *time = document_find(status, "auto_backups.last_backup_time")
                                         ?: document_find(status, "auto_backups.newest_backup_time"); /* before 0.7 */
        return time == NULL || document_is(time, "0001-01-01T00:00:00Z") ? NULL : time;
}

/* Notes facts that all rows would repeat: they are shown once. */
static void note_common(view *v, const json_value *status) {
        const json_value *version = document_find(status, "build.version"), *backup = newest_backup(status);
        char text[64];
        keep(text, version);
        v->versions_differ = v->versions_differ || (v->version[0] != '\0' && text[0] != '\0' &&
                                                    strcmp(v->version, text) != 0);
        if (v->version[0] == '\0')
                keep(v->version, version);
        v->backs_up = v->backs_up || document_find(status, "auto_backups") != NULL;
        keep(text, backup);
        if (strcmp(text, v->backup) > 0) /* 2026-01-31T12:00:00Z */
                keep(v->backup, backup);
        const json_value *verified = document_find(status, "auto_backups.last_verification_time");
        keep(text, verified);
        if (strcmp(text, v->verified) > 0)
                keep(v->verified, verified);
        const uint64_t index = document_number(document_find(status, "auto_backups.continuous.stored_index"));
        if (index > v->archived_index || (index == v->archived_index && v->archived_ms == 0)) {
                v->archived_index = index;
                v->archived_ms = document_number(document_find(status, "auto_backups.continuous.stored_timestamp"));
        }
}

/* Whose alarms these are. */
typedef enum speaker {
        SPEAKER_VOTER,
        SPEAKER_CURRENT_REPLICA, /* asked directly, and the leader finds nothing wrong with it */
        SPEAKER_OTHER_REPLICA,   /* its link explains why it is not ready, or its alarms have come through the leader */
} speaker;

/* The list for an alarm. NULL: the problem is reported in other words. A read replica may be cut off, so it doesn't
 * speak for the cluster. */
static rq_buf *list_for(view *v, const json_value *alarm, speaker from) {
        const json_value *name = json_member(alarm, "name");
        if (document_is(name, "replica_offline") || document_is(name, "replica_lagging") ||
            (from != SPEAKER_VOTER && document_is_true(json_member(alarm, "of_cluster"))) ||
            (from == SPEAKER_OTHER_REPLICA && document_is(name, "not_ready")))
                return NULL;
        if (document_is(name, "database_repaired"))
                return &v->notices;
        return document_is(json_member(alarm, "level"), "critical") ? &v->critical : &v->warnings;
}

static void note_alarms(view *v, const json_value *node, const json_value *first, speaker from) {
        for (const json_value *a = first; a != NULL; a = a->next) {
                const json_value *text = json_member(a, "text"), *remedy = json_member(a, "remedy");
                rq_buf *list = list_for(v, a, from);
                if (list == NULL || is_told(v, a))
                        continue;
                complain(v, list, document_is_true(json_member(a, "of_cluster")) ? NULL : node,
                         text != NULL ? text->text : (rq_bytes) {0}, remedy != NULL ? remedy->text : (rq_bytes) {0});
        }
}

/* Notes the alarms of a node. A node of version 0.2 has no list of them, and only says whether it is ready. */
static void look_for_problems(view *v, const json_value *node, const json_value *status, speaker from) {
        const json_value *alarms = json_member(status, "alarms");
        const json_value *settings = json_member(status, "settings_for_restart"), *id = json_member(node, "id");
        if (settings != NULL && settings->text.size > 0 && id != NULL)
                (void) rq_buf_printf(&v->restarts, "%.*s needs a restart to apply these settings: %.*s\n",
                                     (int) id->text.size, (const char *) id->text.data, (int) settings->text.size,
                                     (const char *) settings->text.data);
        if (alarms == NULL && !document_is_true(document_find(status, "store.ready")))
                complain(v, &v->critical, node, rq_bytes_text("not ready"), (rq_bytes) {0});
        note_alarms(v, node, document_first(status, "alarms"), from);
        note_alarms(v, node, document_first(status, "notices"), from);
}

/* Puts the names of a node's own alarms, the worst first. otherwise: only the worst, in words, or this text if there
 * is none. */
static void put_alarms(rq_buf *row, const json_value *status, const char *otherwise) {
        const json_value *alarms = json_member(status, "alarms");
        char text[256] = "";
        size_t used = 0;
        for (const json_value *a = alarms != NULL ? alarms->first : NULL; a != NULL && used < sizeof text / 2;
             a = a->next)
                if (!document_is_true(json_member(a, "of_cluster")) && json_member(a, "name") != NULL &&
                    (otherwise == NULL || used == 0))
                        used += (size_t) snprintf(text + used, sizeof text - used, "%s%.*s", used > 0 ? "," : "",
                                                  (int) (json_member(a, "name")->text.size < 64
                                                                 ? json_member(a, "name")->text.size
                                                                 : 64),
                                                  (const char *) json_member(a, "name")->text.data);
        for (char *p = text; otherwise != NULL && (p = strchr(p, '_')) != NULL;)
                *p = ' ';
        cell_put_text(row, otherwise != NULL && text[0] == '\0' ? otherwise : text);
}

static bool catches_up(const json_value *status) {
        return document_is_true(document_find(status, "store.catching_up"));
}

static void put_state(rq_buf *row, const json_value *seen, const json_value *status, const char *unknown, bool all) {
        const char *state = status == NULL                                             ? unknown
                            : document_is_true(document_find(status, "http.draining")) ? "drained"
                            : catches_up(status)                                       ? "not ready"
                            : document_is_true(json_member(seen, "lagging"))           ? "lagging"
                            : document_is_true(document_find(status, "store.ready"))   ? "ready"
                                                                                       : "not ready";
        if (all || status == NULL || strcmp(state, "drained") == 0)
                cell_put_text(row, state);
        else
                put_alarms(row, status, state);
        if (all)
                put_alarms(row, status, NULL);
}

static void put_free(rq_buf *row, const json_value *bytes) {
        char text[32];
        const double gigabytes = (double) document_number(bytes) / 1e9;
        (void) snprintf(text, sizeof text, gigabytes < 10 ? "%.1f GB" : "%.0f GB", gigabytes);
        if (bytes != NULL)
                cell_put_text(row, text);
        else
                cell_put(row, NULL);
}

/* Of all databases together, unless the address selects one. */
static void put_size(rq_buf *row, const json_value *status) {
        const json_value *own = document_find(status, "store.sqlite3.db_size");
        const uint64_t others = document_number(document_find(status, "store.databases.size"));
        char text[SIZE_TEXT_BYTES];
        if (own == NULL || others == 0 || document_find(status, "store.database_name") != NULL)
                cell_put(row, document_find(status, "store.sqlite3.db_size_friendly"));
        else
                cell_put_text(row, size_text(document_number(own) + others, text));
}

static bool is_witness(const json_value *node) { return document_is_true(json_member(node, "witness")); }

/* The node that was asked may not have met this member yet, or be cut off from it. Then the leader's word counts. */
static const json_value *address_of(const json_value *node, const json_value *seen) {
        const json_value *place = json_member(node, "api_addr");
        const bool known = place != NULL && place->text.size > 0;
        return known || !document_is_true(json_member(seen, "reachable")) ? place : json_member(seen, "api_addr");
}

static bool is_witness_there(const json_value *node, const json_value *seen) {
        return is_witness(node) &&
               (document_is_true(json_member(node, "reachable")) || document_is_true(json_member(seen, "reachable")));
}

/* Adds a node. Programs get all that is known, people what fits a window of 80 columns. unknown: its state if status
 * is NULL. */
static void add_row(view *v, const json_value *node, const json_value *seen, const json_value *status,
                    const char *unknown) {
        RQ_CLEANUP(rq_buf_done) rq_buf row = {0};
        const bool leads = document_is_true(json_member(node, "leader")), all = v->c->s.style.form == ROWS_JSON;
        const json_value *place = address_of(node, seen),
                         *free_bytes = document_find(status, "store.raft.log.disk_free_bytes"),
                         *behind = leads ? &(json_value) { .kind = JSON_NUMBER, .text = rq_bytes_text("0") }
                                         : json_member(seen, "lag");
        (void) rq_buf_append_text(&row, "[");
        cell_put(&row, json_member(node, "id"));
        cell_put_text(&row, leads                                         ? "leader"
                            : is_witness(node)                             ? "witness"
                            : document_is_true(json_member(node, "voter")) ? "follower"
                            : all                                          ? "read replica"
                                                                           : "replica");
        cell_put_address(&row, place, all);
        if (all) {
                cell_put(&row, document_find(status, "build.version"));
                cell_put(&row, document_find(status, "store.applied_index"));
        }
        cell_put(&row, catches_up(status) ? document_find(status, "store.raft.fsm_pending") : behind);
        if (all) {
                cell_put(&row, document_find(status, "store.sqlite3.db_size"));
                cell_put(&row, json_member(seen, "outcomes"));
                cell_put(&row, free_bytes);
                cell_put(&row, newest_backup(status));
        } else {
                put_size(&row, status);
                put_free(&row, free_bytes);
        }
        if (is_witness_there(node, seen)) {
                cell_put_text(&row, "ready");
                if (all)
                        cell_put_text(&row, "");
        } else {
                put_state(&row, seen, status, unknown, all);
        }
        if (all) {
                cell_put(&row, document_find(status, "settings_for_restart"));
                const json_value *count = document_find(status, "store.databases.count"),
                                 zero = { .kind = JSON_NUMBER, .text = rq_bytes_text("0") };
                cell_put(&row, count == NULL && status != NULL ? &zero : count);
                damage_put_cells(&row, status);
                cell_put(&row, document_find(status, "auto_backups.last_verification_time"));
        } else if (json_member(node, "id") != NULL) {
                damage_note(&v->damage, json_member(node, "id")->text, status);
        }
        (void) rq_buf_append_text(&row, "]");
        (void) rq_buf_append_text(&v->rows, v->rows.size > 0 ? "," : "");
        (void) rq_buf_append_bytes(&v->rows, rq_buf_bytes(&row));
}

static void report_unresponsive(view *v, const json_value *node, const http_answer *answer) {
        const char *text = answer->status == 401         ? "it requires a user with the status permission (401)"
                           : answer->status != 0         ? "its response is not the status of an rq node"
                           : answer->problem[0] != '\0' ? answer->problem
                                                         : "the other nodes cannot reach it";
        const bool may_be_down = answer->status == 0 && !answer->untrusted;
        complain(v, answer->untrusted ? &v->warnings : &v->silent, node, rq_bytes_text(text),
                 rq_bytes_text(may_be_down ? "start it, or run rqd doctor on its machine to find the cause" : ""));
}

/* A proxy for one database, or a database's host name, is listed as the address of every node. */
static bool is_from_another(const json_value *status, const json_value *node) {
        const json_value *sender = document_find(status, "store.node_id"), *id = json_member(node, "id");
        return sender != NULL && id != NULL && !rq_bytes_equal(sender->text, id->text);
}

static void note_unenforced_keys(view *v, const json_value *status) {
        const json_value *all = document_find(status, "store.all_databases.unenforced_foreign_keys"),
                         *own = document_find(status, "store.foreign_keys"), *id = document_first(all, "ids");
        v->unenforced_count = all != NULL ? document_number(json_member(all, "count"))
                                          : !document_is_true(json_member(own, "enforced")) &&
                                                    document_number(json_member(own, "tables")) > 0;
        for (size_t i = 0; i < UNENFORCED_IDS_MAX && id != NULL; i++, id = id->next)
                v->unenforced_ids[i] = document_number(id);
}

static void note_databases(view *v, const json_value *status, bool leads) {
        const json_value *databases = document_find(status, "store.databases");
        if (v->database[0] == '\0')
                keep(v->database, document_find(status, "store.database_name"));
        if (leads)
                note_unenforced_keys(v, status);
        if (leads || v->switches.count == 0)
                v->switches = switches_in(document_find(status, "store.settings"));
        if (databases != NULL && (v->named_count == 0 || leads)) {
                v->named_count = document_number(json_member(databases, "count"));
                v->dropped_count = document_number(json_member(databases, "dropped"));
        }
}

/* NULL: it has not responded. The status lives as long as answer and tree. */
static const json_value *ask_status(control *c, const json_value *place, unsigned timeout_ms, http_answer *answer,
                                    answer_tree *tree) {
        const json_value *status = NULL;
        RQ_CLEANUP(rq_freep)
        char *address = place != NULL ? strndup((const char *) place->text.data, place->text.size) : NULL;
        if (address == NULL || address[0] == '\0' || timeout_ms == 0)
                return NULL;
        http_client http = http_to_node(&c->s.http, address);
        http.timeout_ms = timeout_ms;
        return document_ask(&http, "GET", "status", answer, tree, &status) ? status : NULL;
}

static bool differs(view *v, const json_value *node, const json_value *seen) {
        if (!document_is(json_member(seen, "outcomes"), "different"))
                return false;
        complain(v, &v->critical, node, rq_bytes_text("its database differs from the other nodes' databases"),
                 rq_bytes_text("see \"When nodes differ\" in the manual"));
        return true;
}

/* Without its own status, its alarms are those that it has lately sent to the leader. */
static void look_at_replica(view *v, const json_value *node, const json_value *leaders_view) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        replicas *r = &v->replicas;
        const json_value *seen = seen_by_leader(leaders_view, node), *id = json_member(node, "id");
        const replica_state state = replica_state_of(node, seen);
        const uint64_t begun_us = rq_clock_mono_us();
        const json_value *status = ask_status(v->c, address_of(node, seen), replicas_timeout_ms(r, seen, state),
                                              &answer, &tree);
        r->spent_us += rq_clock_mono_us() - begun_us;
        if (is_from_another(status, node))
                status = NULL;
        const json_value *said = status != NULL || state == REPLICA_OFFLINE ? status : seen;
        if (status != NULL && id != NULL) {
                note_common(v, status);
                note_databases(v, status, false);
                disk_use_note(&v->disk, id->text, status);
        }
        const bool is_current = status != NULL && leaders_view != NULL && state != REPLICA_LAGGING &&
                                state != REPLICA_OFFLINE;
        if (status != NULL || json_member(said, "alarms") != NULL)
                look_for_problems(v, node, said, is_current ? SPEAKER_CURRENT_REPLICA : SPEAKER_OTHER_REPLICA);
        if (state == REPLICA_LAGGING && id != NULL)
                name_list_add(&r->lagging, id->text);
        if (state == REPLICA_OFFLINE && id != NULL && !is_reported_away(leaders_view, node))
                name_list_add(&r->offline, id->text);
        r->unasked += status == NULL && state != REPLICA_OFFLINE;
        const bool is_notable = differs(v, node, seen) || state == REPLICA_OFFLINE || state == REPLICA_LAGGING ||
                                document_first(said, "alarms") != NULL || document_first(said, "notices") != NULL;
        if (is_notable || r->count <= REPLICAS_LISTED_MAX || v->c->s.style.form == ROWS_JSON)
                add_row(v, node, seen, status, replica_state_text(state));
        else
                r->omitted++;
}

static void report_replicas(view *v, const name_list *names, const char *state, const char *remedy) {
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        if (names->count > 0 && rq_buf_printf(&text, "read replicas are %s: %s", state, names->text) >= 0)
                complain(v, &v->notices, NULL, rq_buf_bytes(&text), rq_bytes_text(remedy));
}

/* Every node lists itself as reachable, so such a list comes from a read replica. */
static bool reaches_no_voter(const json_value *nodes) {
        bool has_voters = false;
        for (const json_value *n = nodes != NULL ? nodes->first : NULL; n != NULL; n = n->next) {
                if (document_is_true(json_member(n, "voter")) && document_is_true(json_member(n, "reachable")))
                        return false;
                has_voters |= document_is_true(json_member(n, "voter"));
        }
        return has_voters;
}

static void report_cluster(view *v, const json_value *nodes) {
        if (reaches_no_voter(nodes)) {
                complain(v, &v->critical, NULL, rq_bytes_text("this node reaches no voter: it serves only local reads"),
                         rq_bytes_text("check its uplink, and that the voters are running. For the state of the "
                                       "cluster, ask a voter (-H)"));
                return;
        }
        report_replicas(v, &v->replicas.offline, "offline",
                        "a replica catches up by itself when it reconnects. If it is permanently lost, run rqctl node "
                        "remove");
        report_replicas(v, &v->replicas.lagging, "lagging",
                        "wait for it to catch up. If this persists, check its link and its disk");
        (void) rq_buf_append_bytes(&v->critical, rq_buf_bytes(&v->silent));
        if (!v->led && (v->told.size == 0 || memmem(v->told.data, v->told.size, "no_leader ", 10) == NULL))
                complain(v, &v->critical, NULL, rq_bytes_text("there is no leader: writes are blocked"),
                         rq_bytes_text("start the members that are down: a majority must be running"));
}

static void look_at_node(view *v, const json_value *node, const json_value *leaders_view) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *seen = seen_by_leader(leaders_view, node),
                         *status = ask_status(v->c, address_of(node, seen), NODE_WAIT_MS, &answer, &tree);
        const bool responds = status != NULL,
                   known = responds && !is_from_another(status, node),
                   is_indirect = responds && !known && document_is_true(json_member(node, "reachable"));
        v->led = v->led || document_is_true(json_member(node, "leader"));
        v->has_indirect = v->has_indirect || is_indirect;
        note_common(v, status);
        note_databases(v, status, document_is_true(json_member(node, "leader")));
        if (known && json_member(node, "id") != NULL)
                disk_use_note(&v->disk, json_member(node, "id")->text, status);
        add_row(v, node, seen, known ? status : NULL, is_indirect ? "reachable" : "?");
        (void) differs(v, node, seen);
        if (known)
                look_for_problems(v, node, status, SPEAKER_VOTER);
        else if (!is_indirect && !is_witness_there(node, seen) && /* a witness has no HTTP */
                 !is_reported_away(leaders_view, node))
                report_unresponsive(v, node, responds ? &(http_answer) {0} : &answer);
}

/* Shows the worst trouble as the first line. */
static void show_verdict(const view *v) {
        const rq_buf *worst = v->critical.size > 0 ? &v->critical : v->warnings.size > 0 ? &v->warnings : &v->notices;
        const uint8_t *end = worst->size > 0 ? memchr(worst->data, '\n', worst->size) : NULL;
        if (end == NULL)
                return;
        (void) fputs(worst == &v->critical ? "CRITICAL - " : "WARNING - ", v->c->s.out);
        text_put_shown(v->c->s.out, rq_bytes_of(worst->data, (size_t) (end - worst->data) + 1), true);
}

static void put_problems(const session *s, const rq_buf *problems) {
        if (!s->json_errors)
                text_put_shown(stderr, rq_buf_bytes(problems), true);
        else if (problems->size > 0)
                (void) fwrite(problems->data, 1, problems->size, stderr);
}

static void show_backups(const view *v) {
        const time_t seconds = (time_t) (v->archived_ms / 1000);
        char when[32] = "";
        struct tm utc;
        if (v->archived_ms > 0 && gmtime_r(&seconds, &utc) != NULL)
                (void) strftime(when, sizeof when, " (%Y-%m-%dT%H:%M:%SZ)", &utc);
        if (v->backs_up)
                (void) fprintf(v->c->s.out, "Last verification of a backup: %s.\n",
                               v->verified[0] != '\0' ? v->verified : "none (rqctl backups verify)");
        if (v->archived_index > 0)
                (void) fprintf(v->c->s.out, "Continuous backup: restorable up to entry %llu%s.\n",
                               (unsigned long long) v->archived_index, when);
}

/* list: of list_databases(). NULL: it has no such live database. */
static const json_value *name_in(const json_value *list, uint64_t id) {
        for (const json_value *d = document_first(list, "databases"); d != NULL; d = d->next)
                if (document_number(json_member(d, "id")) == id)
                        return json_member(d, "name");
        return NULL;
}

static rq_bytes describe_database(const json_value *list, uint64_t id, char text[static NAME_BYTES]) {
        const json_value *name = name_in(list, id);
        (void) snprintf(text, NAME_BYTES, "id %llu", (unsigned long long) id);
        return id == 0 ? rq_bytes_text("the default database") : name != NULL ? name->text : rq_bytes_text(text);
}

static void show_notable_databases(const view *v) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        char text[NAME_BYTES];
        name_list names = {0};
        const json_value *list = list_databases(&v->c->s, &answer, &tree),
                         *only = v->unenforced_count == 1 ? name_in(list, v->unenforced_ids[0]) : NULL;
        for (size_t i = 0; i < v->unenforced_count; i++) /* the list only counts those beyond the ids */
                name_list_add(&names, describe_database(list, i < UNENFORCED_IDS_MAX ? v->unenforced_ids[i] : 0, text));
        const rq_bytes option = only != NULL ? only->text : rq_bytes_text("NAME"),
                       largest = describe_database(list, v->disk.largest_id, text);
        if (names.count > 0)
                (void) fprintf(v->c->s.out, "Foreign keys are declared but not enforced in %s. To enforce them, run "
                                            "rqctl --database %.*s foreign-keys on.\n", names.text, TEXT_OF(option));
        if (v->disk.has_several)
                (void) fprintf(v->c->s.out, "The database that uses most disk space is %.*s.\n", TEXT_OF(largest));
}

static void show_databases(const view *v) {
        FILE *out = v->c->s.out;
        const bool is_named = v->database[0] != '\0', has_others = !is_named && v->named_count + v->dropped_count > 0;
        if (v->has_indirect)
                (void) fputs("Nodes shown as reachable were not checked: another node responds at their listed "
                             "address. Use -H with a node's own address.\n", out);
        if (is_named)
                (void) fprintf(out, "The table shows the size of the database %s.\n", v->database);
        else if (has_others)
                (void) fprintf(out, "Named databases: %llu, and %llu dropped (rqctl database list). The table shows "
                                    "the size of all databases.\n",
                               (unsigned long long) v->named_count, (unsigned long long) v->dropped_count);
        if (v->switches.count > 0)
                (void) fprintf(out, "Settings that are on in the database %s: %s.\n",
                               is_named ? v->database : "default", v->switches.text);
        if (has_others)
                show_notable_databases(v);
        else if (v->unenforced_count > 0)
                (void) fputs("Foreign keys are declared but not enforced. To enforce them, run rqctl foreign-keys "
                             "on.\n", out);
}

static void show(view *v) {
        session *s = &v->c->s;
        const bool all = s->style.form == ROWS_JSON;
        if (!all)
                show_verdict(v);
        table_show(v->c,
                   all ? "[\"node\",\"role\",\"address\",\"version\",\"entry\",\"behind\",\"database\",\"content\","
                         "\"disk_free\",\"last_backup\",\"state\",\"alarms\",\"settings_for_restart\","
                         "\"named_databases\"," DAMAGE_COLUMNS ",\"last_verification\"]"
                       : "[\"node\",\"role\",\"address\",\"behind\",\"database\",\"free\",\"state\"]",
                   rq_buf_bytes(&v->rows));
        if (!all)
                replicas_show(&v->replicas, s->out);
        if (!all && v->version[0] != '\0')
                (void) fprintf(s->out, "%s %s. %s%s.\n", v->versions_differ ? "Versions differ: one is" : "Version",
                               v->version,
                               v->backup[0] != '\0' ? "Newest automatic backup: "
                               : v->backs_up         ? "No automatic backup is known"
                                                     : "No automatic backups",
                               v->backup);
        if (!all)
                show_backups(v);
        damage_show(&v->damage, s->out);
        if (!all)
                show_databases(v);
        if (!all)
                text_put_shown(s->out, rq_bytes_text(v->writes), true);
        if (!all)
                text_put_shown(s->out, rq_buf_bytes(&v->priorities), true);
        if (!all)
                text_put_shown(s->out, rq_buf_bytes(&v->disk.text), true);
        if (!all)
                text_put_shown(s->out, rq_buf_bytes(&v->restarts), true);
        (void) fflush(s->out);
        put_problems(s, &v->critical);
        put_problems(s, &v->warnings);
        put_problems(s, &v->notices);
        s->failed = s->failed || v->critical.size + v->warnings.size > 0;
}

/* Asks the leader for its view of the others: only the leader knows their lag and whether their content differs. */
static const json_value *ask_leader(control *c, const json_value *nodes, http_answer *answer, answer_tree *tree) {
        for (const json_value *n = nodes->first; n != NULL; n = n->next) {
                if (!document_is_true(json_member(n, "leader")))
                        continue;
                const json_value *status = ask_status(c, json_member(n, "api_addr"), NODE_WAIT_MS, answer, tree);
                return is_from_another(status, n) ? NULL : status;
        }
        return NULL;
}

static void note_priorities(rq_buf *text, const json_value *leaders_view) {
        const json_value *preferred = document_find(leaders_view, "store.raft.preferred_leader"),
                         *id = json_member(preferred, "id"), *reason = json_member(preferred, "reason"),
                         *wait = json_member(preferred, "wait_s");
        for (const json_value *n = document_first(json_member(leaders_view, "store"), "nodes"); n != NULL; n = n->next)
                if (json_member(n, "priority") != NULL)
                        (void) rq_buf_printf(text, "%s%.*s has %.*s", text->size > 0 ? ", " : "Priorities: ",
                                             TEXT_OF(json_member(n, "id")->text),
                                             TEXT_OF(json_member(n, "priority")->text));
        if (text->size > 0)
                (void) rq_buf_append_text(text, ".\n");
        if (id == NULL || reason == NULL)
                return;
        (void) rq_buf_printf(text, "Leadership has not returned to %.*s: %.*s", TEXT_OF(id->text),
                             TEXT_OF(reason->text));
        if (wait != NULL)
                (void) rq_buf_printf(text, " (%.*s s left)", TEXT_OF(wait->text));
        (void) rq_buf_append_text(text, ".\n");
}

/* Whether there is nothing to show, because the user may not see it or the node is in no cluster. Then it says so. */
static bool has_nothing_to_show(control *c) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *status = NULL;
        if (!document_ask(&c->s.http, "GET", "status", &answer, &tree, &status)) {
                if (answer.status == 403)
                        session_refused(&c->s, &answer, false);
                return answer.status == 403;
        }
        const json_value *forming = document_find(status, "store.raft.forming"),
                         *why = forming != NULL ? forming : document_find(status, "store.raft.joining");
        const json_value *behind = document_find(status, "store.raft.left_behind");
        const bool removed = document_is_true(document_find(status, "store.raft.removed"));
        if (behind != NULL)
                session_error(&c->s, "%.*s", (int) behind->text.size, (const char *) behind->text.data);
        else if (removed)
                session_error(&c->s,
                              "this node was removed from its cluster: query another one (-H). If another machine now "
                              "has its node ID, disable this one. Otherwise restart it with -join to rejoin with its "
                              "existing data");
        else if (why != NULL)
                session_error(&c->s, "this node has not joined a cluster yet, and keeps retrying: %.*s",
                                     (int) why->text.size,
                              (const char *) why->text.data);
        return removed || why != NULL;
}

static void look(control *c) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0}, leaders = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0}, leaders_tree = {0};
        view v = { .c = c };
        const json_value *root = NULL;
        if (!document_ask(&c->s.http, "GET", "nodes?ver=2&nonvoters", &answer, &tree, &root)) {
                session_refused(&c->s, &answer, false);
                if (answer.status != 0 || answer.not_http || c->s.json_errors)
                        return;
                if (answer.sent) /* a Raft port with TLS just closes the connection */
                        (void) fputs("  -> check that this is the node's HTTP port, not its Raft port\n", stderr);
                (void) fputs("  -> run rqd doctor on its machine to find the cause\n", stderr);
                return;
        }
        const json_value *nodes = json_member(root, "nodes");
        const json_value *leaders_view = nodes != NULL ? ask_leader(c, nodes, &leaders, &leaders_tree) : NULL;
        if (leaders_view == NULL && has_nothing_to_show(c))
                return;
        const json_value *writes = document_find(leaders_view, "store.raft.witness.text");
        if (writes != NULL)
                (void) snprintf(v.writes, sizeof v.writes, "Writes are %.*s.\n", (int) writes->text.size,
                                (const char *) writes->text.data);
        note_priorities(&v.priorities, leaders_view);
        for (const json_value *n = nodes != NULL ? nodes->first : NULL; n != NULL; n = n->next)
                v.replicas.count += replica_is(n, seen_by_leader(leaders_view, n));
        for (const json_value *n = nodes != NULL ? nodes->first : NULL; n != NULL; n = n->next)
                (replica_is(n, seen_by_leader(leaders_view, n)) ? look_at_replica : look_at_node)(&v, n, leaders_view);
        report_cluster(&v, nodes);
        show(&v);
        rq_buf_done(&v.rows);
        rq_buf_done(&v.critical);
        rq_buf_done(&v.warnings);
        rq_buf_done(&v.silent);
        rq_buf_done(&v.notices);
        rq_buf_done(&v.told);
        rq_buf_done(&v.priorities);
        rq_buf_done(&v.restarts);
        rq_buf_done(&v.disk.text);
        damage_done(&v.damage);
}

void control_status(control *c, int count, char **words) {
        (void) count, (void) words;
        look(c);
        while (c->watch && !http_cancelled && nanosleep(&(struct timespec) { .tv_sec = AGAIN_S }, NULL) == 0) {
                (void) fputs(c->s.style.terminal ? "\033[H\033[J" : "", c->s.out);
                c->s.failed = false;
                look(c);
        }
}
