#include "core/holdings.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "base/rng.h"
#include "core/header_lines.h"
#include "core/traffic.h"

static const char *const selecting_fields[] = { "authorization", "x-namespace", "x-forwarded-host" };
enum { FIELD_COUNT = sizeof selecting_fields / sizeof selecting_fields[0] };

void holdings_init(holdings *all, quota *memory) {
        *all = (holdings) { .memory = memory };
        rq_random_bytes(&all->key, sizeof all->key);
        fair_queue_init(&all->unchecked);
}

static void free_credential(credential *c) {
        fair_queue_remove(&c->all->unchecked, &c->turn);
        quota_release(&c->memory);
        rq_buf_done(&c->base);
        if (c->fields.capacity > 0)
                explicit_bzero(c->fields.data, c->fields.capacity);
        rq_buf_done(&c->fields);
        free(c);
}

void holdings_done(holdings *all) {
        size_t cursor = 0;
        for (credential *c; (c = rq_table_next(&all->credentials, &cursor, NULL)) != NULL;)
                free_credential(c);
        rq_table_done(&all->credentials);
        fair_queue_done(&all->unchecked);
}

static void free_if_unused(credential *c) {
        if (rq_list_empty(&c->holdings) && c->check_us == 0)
                free_credential(rq_table_remove(&c->all->credentials, c->key));
}

static uint64_t key_of(const holder *by) {
        uint64_t parts[1 + FIELD_COUNT] = { rq_keyed_hash(&by->all->key, traffic_database_base(by->target)).low };
        for (size_t i = 0; i < FIELD_COUNT; i++)
                parts[1 + i] = rq_keyed_hash(&by->all->key, header_value(by->fields, selecting_fields[i])).low;
        return rq_keyed_hash(&by->all->key, rq_bytes_of(parts, sizeof parts)).low;
}

static credential *add_credential(const holder *by, uint64_t key) {
        credential *c = malloc(sizeof *c);
        if (c == NULL)
                return NULL;
        *c = (credential) { .all = by->all, .key = key, .owner = by->owner, .accepted_us = UINT64_MAX,
                            .expires_us = UINT64_MAX };
        rq_list_init(&c->holdings);
        rq_err r = rq_buf_append_bytes(&c->base, traffic_database_base(by->target));
        rq_bytes rest = by->fields;
        for (header_line line; r >= 0 && header_next(&rest, &line);)
                for (size_t i = 0; i < FIELD_COUNT; i++)
                        if (header_is(&line, selecting_fields[i]))
                                r = rq_buf_append_bytes(&c->fields, line.text);
        if (r < 0 || rq_table_put(&by->all->credentials, key, c) < 0) {
                free_credential(c);
                return NULL;
        }
        quota_charge(by->all->memory, &c->memory, by->owner, sizeof *c + c->base.capacity + c->fields.capacity);
        return c;
}

void holding_take(holding *h, const holding_kind *kind, void *arg, const holder *by) {
        const uint64_t key = key_of(by);
        if (h->kind != NULL && h->of->key == key)
                rq_list_remove(&h->node);
        else
                holding_release(h);
        credential *c = rq_table_get(&by->all->credentials, key);
        if (c == NULL && (c = add_credential(by, key)) == NULL)
                return;
        *h = (holding) { .kind = kind, .arg = arg, .of = c, .accepted_us = by->accepted_us };
        rq_list_append(&c->holdings, &h->node);
        if (by->accepted_us < c->accepted_us)
                c->accepted_us = by->accepted_us;
}

void holding_release(holding *h) {
        if (RQ_TAKE(h->kind, NULL) == NULL)
                return;
        rq_list_remove(&h->node);
        free_if_unused(RQ_TAKE(h->of, NULL));
}

static bool is_concerned(const holding *h, const holding_loss *loss) {
        const bool may_lack_query =
                loss->status == 401 && (loss->error == ERROR_FORBIDDEN ||
                                        header_value(rq_buf_bytes(&h->of->fields), "authorization").size == 0);
        return h->kind->needs_query || !may_lack_query;
}

/* Ending one holding may release or take others. One that is newer than the check needs a check of its own. */
void credential_end_check(credential *c, const holding_loss *loss, uint64_t database) {
        static const holding_loss replaced = { .status = 404, .error = ERROR_NO_DATABASE };
        rq_list end;
        rq_list_append(&c->holdings, &end);
        while (c->holdings.next != &end) {
                holding *h = RQ_LIST_ENTRY(c->holdings.next, holding, node);
                const holding_kind *kind = h->kind;
                const holding_loss *why = h->database != 0 && h->database < database ? &replaced : loss;
                rq_list_remove(&h->node);
                rq_list_append(&c->holdings, &h->node);
                if (why == NULL || !is_concerned(h, why))
                        continue;
                if (h->accepted_us > c->check_us) {
                        c->expires_us = 0;
                        continue;
                }
                holding_release(h);
                kind->end(h, why);
        }
        rq_list_remove(&end);
        c->check_us = 0;
        free_if_unused(c);
}
