#include "request/exchange.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "log/log_fields.h"
#include "request/parsing.h"

enum {
        SLOT_BITS        = 20,
        DEADLINE_TICK_US = 20 * 1000,
        KEEP_BYTES_MAX   = 16 * 1024, /* of buffers of an unused slot */
};

_Static_assert(EXCHANGES_MAX == 1 << SLOT_BITS, "a slot fits its bits");

#define TO(state) (1u << EX_##state)

/* The states that may follow each state. */
static const unsigned transitions[EX_STATES] = {
        [EX_FREE]   = TO(ACTIVE),
        [EX_ACTIVE] = TO(HELD) | TO(SENT) | TO(FREE),
        [EX_HELD]   = TO(HELD) | TO(ACTIVE) | TO(FREE),
        [EX_SENT]   = TO(ACTIVE) | TO(FREE),
};

static void move_to(exchange *ex, exchange_state next) {
        rq_assert((transitions[ex->state] & 1u << next) != 0);
        ex->state = next;
}

void exchange_trim(rq_buf *buf) {
        buf->size = 0;
        if (buf->capacity > KEEP_BYTES_MAX)
                rq_buf_done(buf);
}

static rq_err grow(exchange_pool *pool) {
        uint32_t count = pool->slot_count == 0 ? 64 : pool->slot_count * 2;
        if (count > EXCHANGES_MAX)
                return RQ_EFULL;
        exchange **slots = reallocarray(pool->slots, count, sizeof(exchange *));
        if (slots == NULL)
                return RQ_ENOMEM;
        pool->slots = slots;
        uint32_t *free_slots = reallocarray(pool->free_slots, count, sizeof *free_slots);
        if (free_slots == NULL)
                return RQ_ENOMEM;
        pool->free_slots = free_slots;
        for (uint32_t i = count; i-- > pool->slot_count;) {
                slots[i] = NULL;
                free_slots[pool->free_count++] = i;
        }
        pool->slot_count = count;
        return RQ_OK;
}

static exchange *new_slot(const exchange_pool *pool, uint32_t slot) {
        exchange *ex = calloc(1, sizeof *ex + pool->hooks->operation_bytes);
        if (ex == NULL)
                return NULL;
        ex->slot = slot;
        ex->op = (operation *) (ex + 1);
        pool->hooks->init(ex->op);
        rq_list_init(&ex->waiting);
        rq_list_init(&ex->arriving);
        return ex;
}

exchange *exchange_open(gateway *gw, http_conn *conn, uint64_t started_ns, uint64_t timeout_us) {
        exchange_pool *pool = &gw->exchanges;
        if (pool->free_count == 0 && grow(pool) < 0)
                return NULL;
        const uint32_t slot = pool->free_slots[pool->free_count - 1];
        if (pool->slots[slot] == NULL && (pool->slots[slot] = new_slot(pool, slot)) == NULL)
                return NULL;
        exchange *ex = pool->slots[slot];
        pool->free_count--;
        gw->metrics.gateway.requests_in_flight = ++pool->used_count;
        move_to(ex, EX_ACTIVE);
        ex->gw = gw;
        ex->conn = conn;
        ex->started_ns = started_ns;
        ex->deadline_us = started_ns / 1000 + timeout_us;
        exchange_renew_id(ex);
        return ex;
}

exchange *exchange_open_internal(gateway *gw, uint64_t timeout_us) {
        return exchange_open(gw, NULL, rq_clock_mono_ns(), timeout_us);
}

void exchange_renew_id(exchange *ex) {
        ex->uses++;
        ex->id = (uint64_t) ex->uses << SLOT_BITS | ex->slot;
}

uint64_t exchange_time_left_us(const exchange *ex) {
        const uint64_t now_us = rq_clock_mono_us();
        return ex->deadline_us > now_us ? ex->deadline_us - now_us : 0;
}

static void set_tick(exchange_pool *pool) {
        if (pool->tick_set || pool->deadlines.count == 0)
                return;
        pool->tick_set = true;
        rq_timer_set(&pool->tick, DEADLINE_TICK_US);
}

static void on_tick(void *arg) {
        exchange_pool *pool = arg;
        const uint64_t now_us = rq_clock_mono_us();
        pool->tick_set = false;
        for (wheel_entry *entry; (entry = wheel_expired(&pool->deadlines, now_us)) != NULL;) {
                exchange *ex = RQ_LIST_ENTRY(entry, exchange, deadline);
                (ex->state == EX_HELD ? ex->wait->on_deadline : pool->hooks->on_deadline)(ex);
        }
        set_tick(pool);
}

void exchange_set_deadline(exchange *ex, uint64_t after_us) {
        rq_assert(ex->state == EX_HELD || ex->state == EX_SENT);
        wheel_set(&ex->gw->exchanges.deadlines, &ex->deadline, rq_clock_mono_us() + after_us);
        set_tick(&ex->gw->exchanges);
}

void exchange_hold(exchange *ex, const exchange_wait *wait, uint64_t after_us) {
        move_to(ex, EX_HELD);
        ex->wait = wait;
        if (wait->on_node_state != NULL)
                rq_list_append(&ex->gw->node_waits, &ex->waiting);
        exchange_set_deadline(ex, after_us);
}

static void activate(exchange *ex, exchange_state from) {
        rq_assert(ex->state == from);
        wheel_cancel(&ex->gw->exchanges.deadlines, &ex->deadline);
        move_to(ex, EX_ACTIVE);
}

void exchange_end_wait(exchange *ex) {
        rq_list_remove(&ex->waiting);
        activate(ex, EX_HELD);
}

void exchange_enter_sent(exchange *ex) { move_to(ex, EX_SENT); }
void exchange_leave_sent(exchange *ex) { activate(ex, EX_SENT); }

void exchange_go_on(exchange *ex) {
        exchange_end_wait(ex);
        ex->go_on(ex);
}

void exchange_move_all(rq_list *from, rq_list *to) {
        while (!rq_list_empty(from)) {
                rq_list *node = from->next;
                rq_list_remove(node);
                rq_list_append(to, node);
        }
}

void exchange_tell_node_state(gateway *gw) {
        rq_list now;
        rq_list_init(&now);
        exchange_move_all(&gw->node_waits, &now);
        while (!rq_list_empty(&now)) {
                exchange *ex = RQ_LIST_ENTRY(now.next, exchange, waiting);
                rq_list_remove(&ex->waiting);
                rq_list_append(&gw->node_waits, &ex->waiting);
                ex->wait->on_node_state(ex);
        }
}

void exchange_free(exchange *ex) {
        rq_assert(ex->state != EX_FREE);
        gateway *gw = ex->gw;
        exchange_pool *pool = &gw->exchanges;

        if (ex->conn != NULL)
                http_conn_set_data(ex->conn, NULL);
        wheel_cancel(&pool->deadlines, &ex->deadline);
        rq_list_remove(&ex->waiting);
        rq_list_remove(&ex->arriving);
        if (ex->parsing != NULL)
                parsing_abandon(ex->parsing);
        if (ex->on_free != NULL)
                ex->on_free(ex);
        pool->hooks->reset(ex);
        if (ex->identity != NULL)
                exchange_set_identity(ex, NULL, NULL);
        quota_release(&ex->holds.slot);
        quota_release(&ex->holds.body);
        quota_release(&ex->holds.read);
        exchange_trim(&ex->body);
        exchange_trim(&ex->location);
        ex->user.size = 0;

        move_to(ex, EX_FREE);
        *ex = (exchange) { .slot = ex->slot, .uses = ex->uses, .op = ex->op, .body = ex->body,
                           .location = ex->location, .user = ex->user };
        rq_list_init(&ex->waiting);
        rq_list_init(&ex->arriving);
        pool->free_slots[pool->free_count++] = ex->slot;
        gw->metrics.gateway.requests_in_flight = --pool->used_count;
}

rq_err exchange_pool_init(gateway *gw, const exchange_hooks *hooks) {
        exchange_pool *pool = &gw->exchanges;
        pool->hooks = hooks;
        wheel_init(&pool->deadlines, DEADLINE_TICK_US, gw->started_mono_us);
        return rq_timer_init(&pool->tick, gw->loop, on_tick, pool);
}

void exchange_pool_done(exchange_pool *pool) {
        exchange *ex;
        for (uint32_t cursor = 0; (ex = exchange_next(pool, &cursor)) != NULL;)
                exchange_free(ex);
        for (uint32_t i = 0; i < pool->slot_count; i++) {
                ex = pool->slots[i];
                if (ex == NULL)
                        continue;
                pool->hooks->destroy(ex->op);
                rq_buf_done(&ex->body);
                rq_buf_done(&ex->location);
                rq_buf_done(&ex->user);
                free(ex);
        }
        free(pool->slots);
        free(pool->free_slots);
        rq_timer_done(&pool->tick);
}

exchange *exchange_find(const exchange_pool *pool, uint64_t id) {
        uint32_t slot = (uint32_t) (id & (EXCHANGES_MAX - 1));
        exchange *ex = slot < pool->slot_count ? pool->slots[slot] : NULL;
        return ex != NULL && ex->state != EX_FREE && ex->id == id ? ex : NULL;
}

exchange *exchange_next(const exchange_pool *pool, uint32_t *cursor) {
        while (*cursor < pool->slot_count) {
                exchange *ex = pool->slots[(*cursor)++];
                if (ex != NULL && ex->state != EX_FREE)
                        return ex;
        }
        return NULL;
}

rq_bytes exchange_path_after(const exchange *ex, const char *prefix) {
        const http_request *request = http_conn_request(ex->conn);
        const size_t base = ex->params.base_bytes, end = ex->params.path_bytes;
        const char *at = memmem(request->target + base, end - base, prefix, strlen(prefix));
        if (at == NULL)
                return (rq_bytes) {0};
        at += strlen(prefix);
        return rq_bytes_of(at, end - (size_t) (at - request->target));
}

rq_err exchange_put_base_url(const exchange *ex, rq_buf *out) {
        const rq_bytes name = ex->params.database_name;
        const char *url = ex->gw->config->self_url;
        if (name.size == 0)
                return rq_buf_printf(out, "%s/", url);
        return rq_buf_printf(out, "%s" DATABASES_PATH "%.*s/", url, (int) name.size, (const char *) name.data);
}

static void set_user(exchange *ex, rq_bytes user) {
        ex->user.size = 0;
        if (user.size > 0)
                (void) rq_buf_append_bytes(&ex->user, user);
}

void exchange_set_identity(exchange *ex, identity *who, database_rights *rights_there) {
        identity *before = RQ_TAKE(ex->identity, who != NULL ? identity_ref(who) : NULL);
        if (rights_there != NULL)
                rights_there->holders++;
        if (ex->rights != NULL)
                ex->rights->holders--;
        ex->rights = rights_there;
        (void) identity_unref(before);
}

void exchange_permit_as(exchange *ex, const exchange *client) {
        if (ex->identity != NULL || client->identity != NULL)
                exchange_set_identity(ex, client->identity, client->rights);
        ex->database_name = client->database_name;
        ex->admitted_id = client->admitted_id;
        ex->rule = client->rule;
        ex->is_unchecked = client->is_unchecked;
        ex->may = client->may;
        set_user(ex, rq_buf_bytes(&client->user));
        ex->may_write = client->may_write;
        ex->may_read_answers = client->may_read_answers;
}

void exchange_permit(exchange *ex, rq_bytes user, rq_permissions may) {
        set_user(ex, user);
        ex->may = may;
        ex->may_write = rq_permissions_cover(may, RQ_MAY_EXECUTE);
        ex->may_read_answers = rq_permissions_cover(may, RQ_MAY_BACKUP);
}

void exchange_log_error(const exchange *ex, const char *text) {
        char request[48], id[sizeof RQ_FIELD_REQUEST_ID + HTTP_REQUEST_ID_BYTES_MAX + 1];
        const rq_bytes given = ex->conn != NULL ? http_conn_request(ex->conn)->request_id : (rq_bytes) {0};
        (void) snprintf(id, sizeof id, RQ_FIELD_REQUEST_ID "=%.*s", (int) given.size,
                        given.size > 0 ? (const char *) given.data : "");
        const char *fields[] = { rq_log_field_u64(request, sizeof request, RQ_FIELD_REQUEST, ex->id),
                                 given.size > 0 ? id : NULL, NULL };
        gateway_log_fields(ex->gw, fields, text);
}
