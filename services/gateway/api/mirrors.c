/* GET /mirrors: the mirrors that any node has served lately. Below a base URL, or with X-Namespace, only that
 * database's. */
#include <stdlib.h>

#include "api/management.h"
#include "base/cleanup.h"
#include "cluster/database_names.h"
#include "cluster/roll_call.h"
#include "request/endpoint.h"
#include "request/permit.h"

enum { REPLY_WAIT_US = 3 * 1000 * 1000 };

typedef struct listed {
        mirror_row row;          /* its labels point into encoded */
        const roll_member *node; /* valid until the roll call has ended */
        uint8_t encoded[];
} listed;

typedef struct report {
        rq_table by_key;
        bool is_incomplete; /* memory was short */
} report;

static void on_free(exchange *ex) {
        report *all = exchange_own(ex);
        uint64_t key;
        listed *l;
        for (size_t cursor = 0; (l = rq_table_next(&all->by_key, &cursor, &key)) != NULL;)
                free(l);
        rq_table_done(&all->by_key);
}

/* `backup` is not enough, or each device could list the others. */
static bool may_see(const exchange *ex, const mirror_row *row) {
        enum { OF_OWNER = PRIVILEGE_BACKUP | PRIVILEGE_SCHEMA };
        database_name name = { DEFAULT_DATABASE_NAME };
        if (database_is_dropped(ex->gw, row->database) ||
            (row->database != DEFAULT_DATABASE && !database_name_read(row->labels[LABEL_DATABASE], &name)))
                return false;
        if (ex->identity == NULL || rq_permissions_cover(ex->identity->may, RQ_MAY_STATUS))
                return permit_sees_name(ex, row->database, name.text);
        const database_rights *r = identity_rights(ex->identity, row->database, name.text);
        return r != NULL && (rights_on_database(&r->now) & OF_OWNER) == OF_OWNER;
}

/* A mirror that has moved is shown at the node of its last request. Its earlier node may know more about its lag,
 * unless that still holds a wait which the mirror has given up. */
static void merge_lag(mirror_row *newer, const mirror_row *older) {
        const uint64_t lag_us = older->lag_us > newer->silence_us ? older->lag_us : newer->silence_us;
        if (newer->phase != MIRROR_FIRST_COPY && lag_us < newer->lag_us)
                newer->lag_us = lag_us;
}

static rq_err add(report *all, const roll_member *node, const mirror_row *row, rq_bytes encoded) {
        listed *other = rq_table_get(&all->by_key, row->key);
        if (other != NULL && other->row.silence_us <= row->silence_us) {
                merge_lag(&other->row, row);
                return RQ_OK;
        }
        listed *l = malloc(sizeof *l + encoded.size);
        if (l == NULL || rq_table_put(&all->by_key, row->key, l) < 0) {
                free(l);
                return RQ_ENOMEM;
        }
        rq_bytes copy = rq_bytes_of(memcpy(l->encoded, encoded.data, encoded.size), encoded.size);
        (void) mirror_row_take(&copy, &l->row);
        l->node = node;
        if (other != NULL)
                merge_lag(&l->row, &other->row);
        free(other);
        return RQ_OK;
}

static void on_rows(exchange *ex, const roll_member *node, rq_bytes rows) {
        report *all = exchange_own(ex);
        mirror_row row;
        for (const uint8_t *at = rows.data; mirror_row_take(&rows, &row); at = rows.data)
                if (may_see(ex, &row))
                        all->is_incomplete |= add(all, node, &row, rq_bytes_of(at, (size_t) (rows.data - at))) < 0;
}

static int by_labels(const void *a, const void *b) {
        const mirror_row *x = &(*(const listed *const *) a)->row, *y = &(*(const listed *const *) b)->row;
        int order = 0;
        for (size_t i = 0; i < LABEL_COUNT && order == 0; i++) {
                const rq_bytes p = x->labels[i], q = y->labels[i];
                order = memcmp(p.data, q.data, p.size < q.size ? p.size : q.size) ?: (int) p.size - (int) q.size;
        }
        return order;
}

static json_t *seconds_of(uint64_t us) {
        const uint64_t ms = us / 1000;
        return us != MIRROR_LAG_UNKNOWN ? json_real((double) ms / 1e3) : json_null();
}

/* Appends the members of an object without its braces, between two texts. */
static rq_err put_members(rq_buf *out, const char *before, const json_t *object, const char *after) {
        RQ_CLEANUP(rq_freep) char *text = json_dumps(object, JSON_COMPACT | JSON_EMBED | JSON_REAL_PRECISION(12));
        return text != NULL ? rq_buf_printf(out, "%s%s%s", before, text, after) : RQ_ENOMEM;
}

static rq_err put_mirror(rq_buf *out, const listed *l, bool is_first) {
        static const char *const names[LABEL_COUNT] = { "database", "name", "user", "token_id", "address", "via" };
        const mirror_row *row = &l->row;
        json_auto_t *o = json_object();
        int failed = 0;
        for (size_t i = 0; i < LABEL_COUNT; i++) {
                const rq_bytes label = row->labels[i];
                failed |= json_object_set_new(o, names[i], label.size > 0 ? json_stringn((const char *) label.data,
                                                                                         label.size) : json_null());
        }
        failed |= json_object_set_new(o, "node", json_string(l->node->id));
        failed |= json_object_set_new(o, "state", json_string(mirror_phase_name(row->phase)));
        failed |= json_object_set_new(o, "index", json_integer((json_int_t) (row->index & INT64_MAX)));
        failed |= json_object_set_new(o, "lag_seconds", seconds_of(row->lag_us));
        failed |= json_object_set_new(o, "last_contact_seconds", seconds_of(row->silence_us));
        return failed != 0 ? RQ_ENOMEM : put_members(out, is_first ? "\n{" : ",\n{", o, "}");
}

static rq_err put_nodes(rq_buf *out, const roll *members) {
        json_auto_t *asked = json_array(), *missing = json_array();
        for (const roll_member *m = members->members; m < members->members + members->count; m++)
                if (json_array_append_new(m->is_confirmed ? asked : missing, json_string(m->id)) != 0)
                        return RQ_ENOMEM;
        json_auto_t *both = json_pack("{s:O,s:O}", "nodes", asked, "missing", missing);
        return put_members(out, "{", both, ",\"mirrors\":[");
}

static void on_reported(exchange *ex, const roll *members) {
        const report *all = exchange_own(ex);
        const size_t count = all->by_key.count;
        RQ_CLEANUP(rq_freep) const listed **sorted = calloc(count + 1, sizeof(listed *));
        rq_buf out = {0};
        uint64_t key;
        if (members->count == 0) {
                api_refuse_for_now(ex, ERROR_UNAVAILABLE, "this node cannot ask the other members now: try again");
                return;
        }
        if (sorted == NULL || all->is_incomplete) {
                api_refuse_busy(ex);
                return;
        }
        for (size_t i = 0, cursor = 0; i < count; i++)
                sorted[i] = rq_table_next(&all->by_key, &cursor, &key);
        qsort((void *) sorted, count, sizeof(listed *), by_labels);
        rq_err r = put_nodes(&out, members);
        for (size_t i = 0; i < count && r >= 0; i++)
                r = put_mirror(&out, sorted[i], i == 0);
        api_answer_json(ex, r < 0 ? r : rq_buf_append_text(&out, "]}\n"), &out);
}

static void complete(exchange *ex) {
        const roll_question question = {
                .topic = ROLL_OF_MIRRORS, .wait_us = REPLY_WAIT_US, .skips_unreachable = true, .on_rows = on_rows,
                .first = 1, .last = ex->params.database_name.size > 0 ? ex->params.database : MIRRORS_EVERYWHERE,
        };
        if (!management_check_session(ex))
                return;
        ex->on_free = on_free;
        roll_call_start(ex, question, on_reported);
}

const endpoint_functions mirrors_endpoint = { .complete = complete };
