#include "session/named.h"

#include <stdlib.h>

#include "auth/access.h"
#include "base/clock.h"
#include "base/hex.h"
#include "base/table.h"
#include "request/holding.h"
#include "request/shares.h"
#include "routing_hint.h"
#include "state/gateway.h"

struct named_session {
        rq_list node;            /* of all, the longest unused first */
        rq_uuid name;
        rq_hash128 owner;
        uint64_t database;
        quota_hold slot;
        uint64_t used_us;
        holding holding;
        session session;
        named_lock *holder;      /* NULL: the lock is free */
        rq_list waiting;         /* locks, in their order */
        uint32_t waiting_count, held;
        enum {
                OWNER_NONE,      /* there is no transaction, or it is shared */
                OWNER_IDLE,      /* its stream is between two requests */
                OWNER_AT_WORK,
        } stream;                /* that owns the transaction */
        rq_timer abandoned;      /* set during OWNER_IDLE */
        rq_uuid shared;          /* the shared transaction when the lock was granted; zero: none */
        struct session outside;  /* for a request that runs outside of the owner's transaction */
        bool ended;              /* only those who are here already still know it */
};

struct named_sessions {
        rq_table by_name;
        rq_list all;
        rq_list ready;           /* granted locks; their requests start from the loop, not within another's end */
        rq_timer wake;
};

static named_lock *lock_of(rq_list *node) { return RQ_LIST_ENTRY(node, named_lock, node); }

static void on_wake(void *arg) {
        named_sessions *all = arg;
        while (!rq_list_empty(&all->ready)) {
                named_lock *lock = lock_of(all->ready.next);
                rq_list_remove(&lock->node);
                lock->is_waiting = false;
                exchange_end_wait(lock->work->client);
                lock->granted(lock->work, NULL);
        }
}

rq_err named_sessions_new(rq_loop *loop, named_sessions **ret_all) {
        named_sessions *all = calloc(1, sizeof *all);
        if (all == NULL)
                return RQ_ENOMEM;
        rq_list_init(&all->all);
        rq_list_init(&all->ready);
        const rq_err r = rq_timer_init(&all->wake, loop, on_wake, all);
        if (r < 0)
                free(all);
        else
                *ret_all = all;
        return r;
}

static uint64_t place_of(const rq_uuid *name) {
        uint64_t place;
        memcpy(&place, name->bytes + SESSION_ID_NODE_BYTES, sizeof place);
        return place;
}

static bool is_used(const named_session *n) { return n->holder != NULL || n->waiting_count > 0 || n->held > 0; }

static void free_unused(named_session *n) {
        if (!n->ended || is_used(n))
                return;
        session_end(&n->session);
        session_end(&n->outside);
        rq_timer_done(&n->abandoned);
        free(n);
}

void named_end(gateway *gw, named_session *n) {
        static const failure_answer ended = { .status = 500, .error = ERROR_CANCELED,
                                              .text = "the session has ended, and its transaction was rolled back" };
        if (n->ended)
                return;
        const session_work *work = n->holder != NULL && !gw->stopping ? n->holder->work : NULL;
        if (work != NULL && work->waiting && call_is_step(work->kind)) /* first: its request may release the lock */
                (void) call_end(work->client, &ended);
        holding_return(&n->holding);
        (void) rq_table_remove(&gw->named->by_name, place_of(&n->name));
        rq_list_remove(&n->node);
        quota_release(&n->slot);
        n->ended = true;
        /* A WebSocket, or a request that is not in a step, keeps the session. Its next statement finds the transaction
         * lost. */
        if (is_used(n) && n->session.phase == PHASE_OPEN)
                call_discard(gw, n->session.database, &n->session.transaction);
        free_unused(n);
}

named_sessions *named_sessions_free(named_sessions *all) {
        if (all == NULL)
                return NULL;
        while (!rq_list_empty(&all->all)) {
                named_session *n = RQ_LIST_ENTRY(all->all.next, named_session, node);
                named_end(n->session.gw, n);
        }
        rq_table_done(&all->by_name);
        rq_timer_done(&all->wake);
        free(all);
        return NULL;
}

rq_bytes named_take_from_path(char **path, size_t *size) {
        enum { PREFIX = sizeof NAMED_PATH - 1, WHOLE = PREFIX + NAMED_BYTES };
        if (*size < PREFIX || memcmp(*path, NAMED_PATH, PREFIX) != 0)
                return (rq_bytes) {0};
        const char *name = *path + PREFIX, *end = memchr(name, '/', *size - PREFIX);
        if (end == NULL || end == name)
                return (rq_bytes) {0};
        const rq_bytes found = rq_bytes_of(name, (size_t) (end - name));
        *size -= PREFIX + found.size;
        *path += PREFIX + found.size;
        return found;
}

/* Those that nobody has asked for in a long time end. */
static void look_through(gateway *gw) {
        const uint64_t now_us = rq_clock_mono_us();
        for (rq_list *node = gw->named->all.next, *next; node != &gw->named->all; node = next) {
                named_session *n = RQ_LIST_ENTRY(node, named_session, node);
                next = node->next;
                if (now_us - n->used_us < NAMED_IDLE_S * UINT64_C(1000000))
                        return;
                if (!is_used(n))
                        named_end(gw, n);
        }
}

static void note_use(named_session *n) {
        n->used_us = rq_clock_mono_us();
        if (n->ended)
                return;
        rq_list_remove(&n->node);
        rq_list_append(&n->session.gw->named->all, &n->node);
}

static void on_abandoned(void *arg);

/* Requests that wait for a stream's transaction continue, and are refused. */
static void on_client_lost(gateway *gw, holding *h) {
        named_session *n = RQ_LIST_ENTRY(h, named_session, holding);
        if (n->stream == OWNER_IDLE)
                on_abandoned(n);
        named_end(gw, n);
}

static const holding_kind of_session = { .end = on_client_lost, .outlives_jwt = true };

static rq_hash128 user_of(const exchange *ex) {
        if (ex->identity != NULL)
                return (rq_hash128) { .low = ex->identity->owner };
        return access_identity(ex->gw->access, http_conn_request(ex->conn)->authorization);
}

bool named_new(const exchange *ex, char ret_name[static NAMED_BYTES + 1]) {
        gateway *gw = ex->gw;
        look_through(gw);
        named_session *n = calloc(1, sizeof *n);
        if (n == NULL)
                return false;
        n->name = session_id_new(gw);
        n->owner = user_of(ex);
        n->database = ex->params.database;
        n->session.gw = gw;
        rq_list_init(&n->waiting);
        rq_list_init(&n->node);
        if (rq_timer_init(&n->abandoned, gw->loop, on_abandoned, n) < 0 ||
            !share_take(ex, RESOURCE_SESSION_URLS, &n->slot, 1) ||
            rq_table_put(&gw->named->by_name, place_of(&n->name), n) < 0) {
                quota_release(&n->slot);
                rq_timer_done(&n->abandoned);
                free(n);
                return false;
        }
        note_use(n);
        holding_acquire(&n->holding, &of_session, ex);
        rq_hex_write(n->name.bytes, RQ_UUID_BYTES, ret_name);
        return true;
}

static const named_session *find_any(const gateway *gw, rq_bytes text) {
        rq_uuid name;
        return session_id_parse(text, &name) ? rq_table_get(&gw->named->by_name, place_of(&name)) : NULL;
}

uint64_t named_database(const gateway *gw, rq_bytes name) {
        const named_session *n = find_any(gw, name);
        return n != NULL ? n->database : DEFAULT_DATABASE;
}

named_session *named_find(const exchange *ex, rq_bytes text, rq_hash128 owner, named_refusal *ret_refusal) {
        gateway *gw = ex->gw;
        rq_uuid name;
        look_through(gw);
        const bool readable = session_id_parse(text, &name);
        named_session *n = readable ? rq_table_get(&gw->named->by_name, place_of(&name)) : NULL;
        if (n != NULL && rq_uuid_equal(&n->name, &name) && memcmp(&n->owner, &owner, sizeof owner) == 0) {
                if (n->database == ex->params.database)
                        return n;
                *ret_refusal = (named_refusal) { 404, ERROR_SESSION_EXPIRED, DATABASE_TOKEN_IS_FOREIGN("session") };
                return NULL;
        }
        const bool is_elsewhere = readable && session_id_is_foreign(gw, &name);
        *ret_refusal = (named_refusal) {
                .status = is_elsewhere ? 421 : 404,
                .error = is_elsewhere ? ERROR_WRONG_NODE : ERROR_SESSION_EXPIRED,
                .text = is_elsewhere ? "this session is at another node: send its requests to the one that named it. "
                                       ROUTING_HINT_WITH_URL
                                     : "no such session: it was ended, nothing came for 10 minutes, or its node was "
                                       "restarted. Nothing was done. POST /session begins a new one",
        };
        return NULL;
}

named_session *named_find_for(const exchange *ex, rq_bytes name, named_refusal *ret_refusal) {
        return named_find(ex, name, user_of(ex), ret_refusal);
}

bool named_in_transaction(const named_session *n) { return phase_is_active(n->session.phase); }

bool named_transaction(const gateway *gw, rq_bytes text, rq_uuid *ret_id) {
        const named_session *n = find_any(gw, text);
        if (n != NULL && ret_id != NULL)
                *ret_id = n->session.transaction;
        return n != NULL && named_in_transaction(n);
}

bool named_has_private_state(const named_session *n) {
        return session_in_transaction(&n->session) || session_has_temporary(rq_bytes_text(n->session.state));
}

void named_hold(named_session *n) { n->held++; }

void named_release(named_session *n) {
        n->held--;
        note_use(n);
        free_unused(n);
}

/* --- the lock ------------------------------------------------------------------------ */

static void stop_waiting(named_lock *lock) {
        exchange *client = lock->work->client;
        rq_list_remove(&lock->node);
        lock->named->waiting_count--;
        wheel_cancel(&client->gw->exchanges.deadlines, &client->deadline);
}

static void on_late(exchange *client) {
        named_lock *lock = RQ_LIST_ENTRY(client->wait, named_lock, wait);
        const char *text = lock->named->stream != OWNER_NONE
                                   ? "database is locked: another stream of this session URL has an open transaction. "
                                     "Nothing was done. Try again, or give concurrent clients the node's own URL"
                                   : "other requests of this session are still under way: nothing was done, try again";
        named_unlock(lock);
        exchange_end_wait(client);
        lock->granted(lock->work, &(named_refusal) { 503, ERROR_TIMEOUT, text });
}

static bool may_run(const named_session *n, named_need need) {
        return n->holder == NULL && (n->stream == OWNER_NONE || need != NAMED_MAY_WRITE);
}

static void grant(named_session *n, named_lock *lock) {
        const bool is_owned = n->stream != OWNER_NONE;
        n->holder = lock;
        n->shared = !is_owned && session_in_transaction(&n->session) ? n->session.transaction : (rq_uuid) {0};
        lock->work->session = is_owned ? &n->outside : &n->session;
        lock->work->has_url = true;
        if (is_owned)
                session_copy_settings(&n->outside, &n->session);
}

/* Grants the lock to the first waiting request that may run. */
static void advance(named_session *n) {
        named_sessions *all = n->session.gw->named;
        for (rq_list *at = n->waiting.next; n->holder == NULL && at != &n->waiting; at = at->next) {
                named_lock *next = lock_of(at);
                if (!may_run(n, next->need))
                        continue;
                stop_waiting(next);
                grant(n, next);
                rq_list_append(&all->ready, &next->node);
                rq_timer_set(&all->wake, 0);
        }
}

void named_acquire(named_session *n, named_lock *lock, session_work *work, named_need need, named_granted *granted) {
        const bool waits = !may_run(n, need);
        if (!n->ended)
                holding_acquire(&n->holding, &of_session, work->client);
        if (waits && n->waiting_count >= NAMED_WAITING_MAX && need != NAMED_CONTINUES) {
                granted(work, &(named_refusal) { 503, ERROR_OVERLOADED,
                                                 "100 requests wait for this session: nothing was done, try again" });
                return;
        }
        *lock = (named_lock) { .named = n, .is_waiting = waits, .work = work, .need = need, .granted = granted,
                               .wait = { .on_deadline = on_late } };
        rq_list_init(&lock->node);
        if (!waits) {
                grant(n, lock);
                granted(work, NULL);
                return;
        }
        n->waiting_count++;
        rq_list_append(&n->waiting, &lock->node);
        exchange_hold(work->client, &lock->wait, exchange_time_left_us(work->client));
}

static void end_ownership(named_session *n, bool roll_back) {
        if (roll_back)
                (void) session_fire(&n->session, ON_RESET);
        n->stream = OWNER_NONE;
        rq_timer_cancel(&n->abandoned);
}

void named_unlock(named_lock *lock) {
        named_session *n = lock->named;
        if (n == NULL)
                return;
        if (n->holder != lock) {
                stop_waiting(lock);
        } else {
                rq_list_remove(&lock->node); /* its request may not have started yet */
                n->holder = NULL;
                if (n->stream == OWNER_AT_WORK) /* it was not suspended, so no client can continue it */
                        end_ownership(n, true);
                note_use(n);
        }
        lock->named = NULL;
        lock->is_waiting = false;
        advance(n);
        free_unused(n);
}

/* --- streams that own the transaction -------------------------------------------------- */

static bool is_owner(const named_session *n, const session *own) {
        return n->stream == OWNER_IDLE && session_in_transaction(own) &&
               rq_uuid_equal(&own->transaction, &n->session.transaction);
}

/* Whether the holder runs in a transaction that its own stream has begun. */
static bool has_own_transaction(const named_lock *lock) {
        const named_session *n = lock->named;
        return lock->work->session == &n->session && session_in_transaction(&n->session) &&
               !rq_uuid_equal(&n->session.transaction, &n->shared);
}

static void on_abandoned(void *arg) {
        end_ownership(arg, true);
        advance(arg);
}

void named_resume_stream(named_lock *lock, session *own) {
        named_session *n = lock->named;
        if (is_owner(n, own) && own->phase != PHASE_IN_DOUBT) {
                session_end(own);
                rq_timer_cancel(&n->abandoned);
                n->stream = OWNER_AT_WORK;
                lock->work->session = &n->session;
                return;
        }
        if (is_owner(n, own)) /* the client has missed a response */
                end_ownership(n, true);
        if (session_in_transaction(own))
                lock->work->session = own;
}

rq_err named_suspend_stream(named_lock *lock, session *own) {
        named_session *n = lock->named;
        if (!has_own_transaction(lock))
                return RQ_OK;
        const rq_err r = session_copy_as_lost(own, &n->session);
        /* The transaction of a failed script is lost, but stands for one that SQLite would have left open. */
        const bool awaits_rollback = n->session.phase == PHASE_ABORTED && !call_is_step(lock->work->kind);
        if (r < 0 || (!named_in_transaction(n) && !awaits_rollback)) {
                end_ownership(n, true);
                return r;
        }
        n->stream = OWNER_IDLE;
        rq_timer_set(&n->abandoned, n->session.gw->config->transaction_idle_us);
        return RQ_OK;
}

void named_close_stream(named_lock *lock, bool share) {
        if (has_own_transaction(lock))
                end_ownership(lock->named, !share);
}

void named_drop_stream(named_session *n, const session *own, bool share) {
        if (!is_owner(n, own))
                return;
        end_ownership(n, !share);
        advance(n);
}
