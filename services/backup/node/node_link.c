#include "node/node_link.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "compat_0_3.h"
#include "consensus.pb-c.h"
#include "ipc/ipc_dealer.h"
#include "request.h"

enum {
        SMALL_BODY_BYTES  = 2048,
        STATUS_BYTES_MAX  = 16 * 1024 * 1024,
        PIECE_BYTES_MAX   = 4 * 1024 * 1024,
        INDEX_WAIT_US     = 30 * 1000 * 1000,
        KEEP_BYTES        = 4096,
        CREDIT_BATCHES    = 4,  /* per ahead_bytes: each message wakes three threads */
};

struct node_link {
        steady_clock clock;
        ipc_dealer *consensus, *store;
        node_link_events events;
        uint64_t last_id, copy_id; /* copy_id 0: none is under way */
        uint64_t ahead_bytes, unsent_credit; /* of that copy */
        uint64_t database_bytes;
        bool has_catalog;
        object_keys keys;
        const char *store_fault;
        uint64_t interval_us;
        last_backups said, heard;
        bool is_maker, closing, comes; /* comes: a piece of the copy has */
        bool announced;            /* the interval, on this connection to rq-consensus */
        char cluster[RQ_UUID_TEXT_BYTES];
};

static void copy_failed(node_link *n, const char *why, bool is_of_database) {
        if (n->copy_id == 0)
                return;
        n->copy_id = 0;
        n->events.on_copy_failed(n->events.arg, why, is_of_database);
}

static void cancel_copy(const node_link *n) {
        if (n->copy_id != 0)
                (void) ipc_dealer_send(n->store, IPC_CANCEL, n->copy_id, (rq_bytes) {0}, (rq_bytes) {0});
}

static void say_state(const node_link *n, bool made) {
        uint8_t body[48];
        Rq__BackupState state = RQ__BACKUP_STATE__INIT;
        state.interval_us = n->interval_us;
        state.made = made;
        state.last_backup_us = n->said.made_us;
        state.last_verified_us = n->said.verified_us;
        if (ipc_dealer_protocol_minor(n->consensus) >= IPC_MINOR_BACKUP_STATE)
                (void) ipc_dealer_send(n->consensus, IPC_BACKUP_STATE, 0,
                                       rq_bytes_of(body, rq__backup_state__pack(&state, body)), (rq_bytes) {0});
}

/* --- what comes ------------------------------------------------------------------- */

static rq_err on_node_state(void *arg, const ipc_frame *frame) {
        node_link *n = arg;
        Rq__NodeState *m = rq__node_state__unpack(NULL, frame->body.size, frame->body.data);
        if (m == NULL)
                return RQ_EPROTO;
        n->is_maker = (m->role == RQ__NODE_STATE__ROLE__LEADER || m->makes_backups) && m->ready;
        n->heard = (last_backups) { m->last_backup_us, m->last_verified_us };
        rq_uuid cluster = {0};
        if (m->cluster_id.len == RQ_UUID_BYTES)
                memcpy(cluster.bytes, m->cluster_id.data, RQ_UUID_BYTES);
        if (rq_uuid_is_zero(&cluster))
                n->cluster[0] = '\0';
        else
                (void) rq_uuid_text(&cluster, n->cluster);
        if (!steady_clock_decode(rq_bytes_of(m->clock.data, m->clock.len), &n->clock))
                n->clock = (steady_clock) {0};
        rq__node_state__free_unpacked(m, NULL);
        if (!RQ_TAKE(n->announced, true)) /* not in on_up(): the peer's version is known only now */
                say_state(n, false);
        n->events.on_state(n->events.arg);
        return RQ_OK;
}

static rq_err on_failed(void *arg, const ipc_frame *frame) {
        node_link *n = arg;
        Rq__RequestFailed *m = rq__request_failed__unpack(NULL, frame->body.size, frame->body.data);
        if (m == NULL)
                return RQ_EPROTO;
        if (frame->request_id != 0 && frame->request_id == n->copy_id)
                copy_failed(n, m->text[0] != '\0' ? m->text : "the node refused to copy its database",
                            m->reason == RQ__REQUEST_FAILED__REASON__STORE_FAILED ||
                                    m->reason == RQ__REQUEST_FAILED__REASON__DATABASE_DAMAGED);
        rq__request_failed__free_unpacked(m, NULL);
        return RQ_OK;
}

static rq_err take_result(node_link *n, uint64_t id, const Rq__Result *m, rq_bytes piece) {
        if (m->window || m->window_bytes > 0)
                return RQ_EPROTO; /* it was not asked for */
        if (id != n->copy_id || n->copy_id == 0)
                return RQ_OK; /* it was given up */
        if (m->last)
                n->copy_id = 0;
        n->comes = true;
        n->events.on_piece(n->events.arg, m->index, piece, m->last);
        return RQ_OK;
}

static rq_err on_result(void *arg, const ipc_frame *frame) {
        Rq__Result *m = rq__result__unpack(NULL, frame->body.size, frame->body.data);
        const rq_err r = m != NULL ? take_result(arg, frame->request_id, m, frame->payload) : RQ_EPROTO;
        rq__result__free_unpacked(m, NULL);
        return r;
}

static const char *fault_of(const json_t *alarms) {
        if (json_is_true(json_object_get(alarms, "database_disk_full")))
                return "the disk is full";
        if (json_is_true(json_object_get(alarms, "apply_stopped")))
                return "a log entry cannot be applied";
        return json_is_true(json_object_get(alarms, "database_refused")) ? "the database does not match the log" : NULL;
}

uint64_t node_link_named_bytes(const json_t *status) {
        const json_t *named = json_object_get(status, "databases");
        return (uint64_t) json_integer_value(json_object_get(named, "file_size") ?: json_object_get(named, "size"));
}

static rq_err on_status(void *arg, const ipc_frame *frame) {
        node_link *n = arg;
        json_auto_t *status = json_loadb((const char *) frame->payload.data, frame->payload.size, JSON_ALLOW_NUL, NULL);
        const json_t *changed = json_object_get(status, "changed_index"),
                     *applied = json_object_get(status, "applied_index"), *files = json_object_get(status, "sqlite3");
        if (!json_is_integer(applied))
                return RQ_EPROTO;
        const json_t *named = json_object_get(status, "databases");
        const json_t *enforced = json_object_get(json_object_get(status, "foreign_keys"), "enforced");
        n->has_catalog = named != NULL;
        n->keys = enforced == NULL ? OBJECT_KEYS_UNKNOWN : json_is_true(enforced) ? OBJECT_KEYS_ON : OBJECT_KEYS_OFF;
        n->database_bytes = node_link_named_bytes(status) +
                            (uint64_t) json_integer_value(json_object_get(files, "db_size")) +
                            (uint64_t) json_integer_value(json_object_get(files, "wal_size"));
        n->store_fault = json_integer_value(json_object_get(named, "damaged")) > 0
                                 ? "a named database is damaged"
                                 : fault_of(json_object_get(status, "alarms"));
        /* A store of an older version, while the node is upgraded: each entry may be a change. */
        n->events.on_changed(n->events.arg, (uint64_t) json_integer_value(json_is_integer(changed) ? changed : applied),
                             (uint64_t) json_integer_value(applied));
        return RQ_OK;
}

static void on_up(void *arg, ipc_role peer) {
        node_link *n = arg;
        if (peer == IPC_CONSENSUS)
                n->announced = false;
}

static void on_down(void *arg, ipc_role peer) {
        node_link *n = arg;
        if (n->closing)
                return;
        if (peer == IPC_CONSENSUS) {
                n->is_maker = false;
                n->events.on_state(n->events.arg);
                if (n->copy_id == 0 || n->comes)
                        return;
                /* The node that had the request may have forgotten it. */
                cancel_copy(n);
                copy_failed(n, "rq-consensus disconnected before the copy began", false);
        } else {
                copy_failed(n, "rq-store disconnected", false);
        }
}

/* --- what is asked ---------------------------------------------------------------- */

bool node_link_is_maker(const node_link *n) { return n->is_maker; }

void node_link_say_made(const node_link *n) { say_state(n, true); }

void node_link_say_times(node_link *n, last_backups times) {
        n->said = times;
        if (n->announced)
                say_state(n, false);
}

last_backups node_link_times(const node_link *n) { return n->heard; }

const steady_clock *node_link_clock(const node_link *n) { return &n->clock; }
const char *node_link_cluster(const node_link *n) { return n->cluster; }

uint64_t node_link_database_bytes(const node_link *n) { return n->database_bytes; }

object_keys node_link_keys(const node_link *n) { return n->keys; }

bool node_link_has_catalog(const node_link *n) { return n->has_catalog; }

bool node_link_knows_archives(const node_link *n) {
        return ipc_dealer_protocol_minor(n->store) >= IPC_MINOR_ARCHIVES;
}

const char *node_link_store_fault(const node_link *n) { return n->store_fault; }

bool node_link_is_up(const node_link *n) {
        return ipc_dealer_is_up(n->consensus) && ipc_dealer_is_up(n->store);
}

bool node_link_ask_changed(node_link *n) {
        return ipc_dealer_send(n->store, IPC_STATUS_GET, ++n->last_id, (rq_bytes) {0}, (rq_bytes) {0}) >= 0;
}

bool node_link_copy(node_link *n, const node_copy *what) {
        uint8_t body[64], payload[192];
        Rq__Backup backup = RQ__BACKUP__INIT;
        Rq__Archive archive = RQ__ARCHIVE__INIT;
        Rq__ForeignKeys keys = RQ__FOREIGN_KEYS__INIT;
        Rq__CatalogQuery catalog = RQ__CATALOG_QUERY__INIT;
        Rq__Export export = RQ__EXPORT__INIT;
        Rq__Request query = RQ__REQUEST__INIT;
        Rq__Read read = RQ__READ__INIT;
        const bool is_simple = what->database == DEFAULT_DATABASE && what->content == COPY_FILE;
        if (!node_link_is_up(n) || (!is_simple && !node_link_knows_archives(n)))
                return false;
        backup.format = what->vacuum ? RQ__BACKUP__FORMAT__VACUUM : RQ__BACKUP__FORMAT__DELETE;
        export.content_case = RQ__EXPORT__CONTENT_BACKUP;
        export.backup = &backup;
        if (what->content == COPY_FOREIGN_KEYS) {
                export.content_case = RQ__EXPORT__CONTENT_FOREIGN_KEYS;
                export.foreign_keys = &keys;
        } else if (what->content == COPY_ARCHIVE || what->content == COPY_BACKUP) {
                archive.vacuum = what->vacuum;
                archive.skips_failed = what->skips_failed;
                archive.plain_if_alone = what->content == COPY_BACKUP;
                archive.with_access = what->only == NULL;
                archive.database = (char *) (uintptr_t) (what->only ?: "");
                export.content_case = RQ__EXPORT__CONTENT_ARCHIVE;
                export.archive = &archive;
        }
        query.kind = what->content == COPY_CATALOG ? RQ__REQUEST__KIND__CATALOG : RQ__REQUEST__KIND__EXPORT;
        query.exported = what->content == COPY_CATALOG ? NULL : &export;
        query.catalog = what->content == COPY_CATALOG ? &catalog : NULL;
        query.database = what->database;
        query.credit_bytes = what->ahead_bytes;
        read.level = RQ__READ_LEVEL__LEVEL_LINEARIZABLE;
        read.timeout_us = INDEX_WAIT_US;
        size_t body_bytes = rq__read__pack(&read, body), payload_bytes = rq__request__pack(&query, payload);
        /* Also while the version is still unknown: every store accepts the older form. */
        if (ipc_dealer_protocol_minor(n->store) < IPC_MINOR_TYPED_REQUESTS &&
            compat_0_3_downgrade(payload, &payload_bytes) < 0)
                return false;
        const uint64_t id = ++n->last_id;
        if (ipc_dealer_send(n->consensus, IPC_READ, id, rq_bytes_of(body, body_bytes),
                            rq_bytes_of(payload, payload_bytes)) < 0)
                return false;
        n->copy_id = id;
        n->comes = false;
        n->ahead_bytes = what->ahead_bytes;
        n->unsent_credit = 0;
        return true;
}

static void send_credit(node_link *n) {
        uint8_t body[16];
        Rq__Credit credit = RQ__CREDIT__INIT;
        if (n->copy_id == 0)
                return;
        credit.bytes = RQ_TAKE(n->unsent_credit, 0);
        (void) ipc_dealer_send(n->store, IPC_CREDIT, n->copy_id, rq_bytes_of(body, rq__credit__pack(&credit, body)),
                               (rq_bytes) {0});
}

void node_link_credit(node_link *n, uint64_t bytes) {
        n->unsent_credit += bytes;
        if (n->unsent_credit >= n->ahead_bytes / CREDIT_BATCHES)
                send_credit(n);
}

void node_link_keep(node_link *n) {
        n->unsent_credit += KEEP_BYTES;
        send_credit(n);
}

void node_link_give_up(node_link *n) {
        cancel_copy(n);
        n->copy_id = 0;
}

/* --- life ------------------------------------------------------------------------- */

node_link *node_link_free(node_link *n) {
        if (n == NULL)
                return NULL;
        n->closing = true;
        (void) ipc_dealer_free(n->consensus);
        (void) ipc_dealer_free(n->store);
        free(n);
        return NULL;
}

rq_err node_link_new(rq_loop *loop, int run_dir_fd, uint64_t interval_us, const node_link_events *events,
                     node_link **ret_link) {
        static const ipc_dealer_rule of_consensus[] = {
                { IPC_NODE_STATE, IPC_CONSENSUS, SMALL_BODY_BYTES, 0, on_node_state },
                { IPC_REQUEST_FAILED, IPC_CONSENSUS, SMALL_BODY_BYTES, 0, on_failed },
        };
        static const ipc_dealer_rule of_store[] = {
                { IPC_RESULT, IPC_STORE, SMALL_BODY_BYTES, PIECE_BYTES_MAX, on_result },
                { IPC_REQUEST_FAILED, IPC_STORE, SMALL_BODY_BYTES, 0, on_failed },
                { IPC_STATUS, IPC_STORE, 0, STATUS_BYTES_MAX, on_status },
        };
        node_link *n = calloc(1, sizeof *n);
        if (n == NULL)
                return RQ_ENOMEM;
        n->events = *events;
        n->interval_us = interval_us;
        /* Its own: answers go to whom they are for by this number, and this process has other links. */
        const ipc_identity self = { .role = IPC_BACKUP, .incarnation = rq_uuid_random() };
        ipc_dealer_handlers handlers = {
                .rules = of_consensus, .rule_count = sizeof of_consensus / sizeof of_consensus[0],
                .on_up = on_up, .on_down = on_down, .arg = n,
        };
        rq_err r = ipc_dealer_new(loop, run_dir_fd, IPC_CONSENSUS, &self, &handlers, &n->consensus);
        handlers.rules = of_store;
        handlers.rule_count = sizeof of_store / sizeof of_store[0];
        if (r >= 0)
                r = ipc_dealer_new(loop, run_dir_fd, IPC_STORE, &self, &handlers, &n->store);
        if (r < 0) {
                (void) node_link_free(n);
                return r;
        }
        *ret_link = n;
        return RQ_OK;
}
