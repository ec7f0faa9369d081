#include "cluster/access_order.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "request/answers.h"

void *access_order_alloc(access_order *o, size_t size) {
        void *memory = rq_arena_alloc(o->arena, size + 1);
        o->lacks_memory |= memory == NULL;
        return memory;
}

static char *copy_bytes(access_order *o, rq_bytes text) {
        char *copy = access_order_alloc(o, text.size + 1);
        if (copy == NULL)
                return (char *) protobuf_c_empty_string;
        if (text.size > 0)
                memcpy(copy, text.data, text.size);
        copy[text.size] = '\0';
        return copy;
}

char *access_order_text(access_order *o, const char *text) { return copy_bytes(o, rq_bytes_text(text)); }

access_order *access_order_new(const exchange *client) {
        access_order *o = calloc(1, sizeof *o);
        if (o == NULL || (o->arena = rq_arena_new()) == NULL)
                return access_order_free(o);
        rq__access_change__init(&o->change);
        o->date_us = gateway_date_us(client->gw);
        o->feature_level = client->gw->node.feature_level;
        o->change.author = copy_bytes(o, client->identity != NULL ? rq_bytes_text(client->identity->label)
                                                                  : rq_buf_bytes(&client->user));
        return o;
}

access_order *access_order_free(access_order *o) {
        if (o != NULL) {
                explicit_bzero(o->token, sizeof o->token);
                (void) rq_arena_free(o->arena);
                free(o->change.operations);
                free(o->effect);
        }
        free(o);
        return NULL;
}

void access_order_complain(access_order *o, const char *format, ...) {
        if (access_order_failed(o))
                return;
        const size_t used = (size_t) snprintf(o->problem, sizeof o->problem, "%s", o->place);
        va_list args;
        va_start(args, format);
        (void) vsnprintf(o->problem + used, sizeof o->problem - used, format, args);
        va_end(args);
}

void access_order_refuse(const access_order *o, exchange *client) {
        char text[sizeof o->problem]; /* the order may end with the exchange */
        memcpy(text, o->problem, sizeof text);
        if (text[0] != '\0')
                api_refuse_invalid(client, text);
        else
                api_refuse_busy(client);
}

Rq__AccessOperation *access_order_add(access_order *o, Rq__AccessOperation__Kind kind, const char *name) {
        Rq__AccessChange *change = &o->change;
        if (change->n_operations == o->capacity) {
                Rq__AccessOperation **larger = reallocarray(change->operations, 2 * o->capacity + 4,
                                                            sizeof(Rq__AccessOperation *));
                change->operations = larger != NULL ? larger : change->operations;
                o->capacity = larger != NULL ? 2 * o->capacity + 4 : o->capacity;
        }
        Rq__AccessOperation *op = change->n_operations < o->capacity ? access_order_alloc(o, sizeof *op) : NULL;
        if (op != NULL) {
                change->operations[change->n_operations++] = op;
        } else {
                op = &o->spare;
                o->lacks_memory = true;
        }
        rq__access_operation__init(op);
        op->kind = kind;
        op->name = access_order_text(o, name);
        return op;
}

Rq__AccessOperation *access_order_add_token(access_order *o, const char *user, uint64_t expires_us) {
        token_digest digest = {0};
        o->lacks_memory |= token_text_new(o->feature_level, o->token, &digest) < 0;
        Rq__AccessOperation *op = access_order_add(o, ACCESS_KIND(CREATE_TOKEN), digest.id);
        op->user = access_order_text(o, user);
        op->sha256.data = (uint8_t *) copy_bytes(o, rq_bytes_of(digest.sha256, sizeof digest.sha256));
        op->sha256.len = sizeof digest.sha256;
        op->created_us = o->date_us;
        op->expires_us = expires_us;
        return op;
}

void access_order_refuse_repeated(exchange *client, const char *token_id) {
        char text[FAILURE_TEXT_BYTES];
        (void) snprintf(text, sizeof text, "an earlier attempt has succeeded, and created the token %.64s. Its secret "
                        "cannot be shown again: revoke that token, and create another", token_id);
        api_refuse(client, 409, ERROR_ALREADY_APPLIED, text);
}
