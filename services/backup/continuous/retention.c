#include "continuous/retention.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "time/log_order.h"

typedef struct removal {
        object_store *store;
        const chain_name *copies; /* of the cluster, up to the good one, in log order */
        uint64_t kept_index;      /* of the first copy that stays */
        size_t limit, deleted;
        rq_buf *problem;
} removal;

size_t retention_first_kept(const stamped_rule *rule, uint64_t *dates_us, size_t count, retention_time time) {
        size_t first = 0;
        log_order_settle_dates(dates_us, count, time.now_us);
        while (first + 1 < count && stamped_may_go(rule, count - 1 - first, dates_us[first + 1], time.cutoff_us))
                first++;
        return first;
}

/* Lists the cluster's copies that precede the good one, and then that. Copies of the same entry with other encryption
 * keys count as earlier. Leaves names empty if the good copy is gone. */
static rq_err list_copies(const chain_source *source, const chain_name *good, rq_buf *names, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf all = {0};
        const chain_name *found = NULL;
        size_t count;
        rq_err r = chain_list_bases(source, &all, problem);
        const chain_name *bases = chain_names_of(&all, &count);
        for (size_t i = 0; r >= 0 && i < count; i++) {
                const bool is_equal = bases[i].last == good->last && strcmp(bases[i].time, good->time) == 0;
                if (is_equal && strcmp(bases[i].chain, good->chain) == 0)
                        found = &bases[i];
                else if (chain_id_is_of(bases[i].chain, good->chain) && (found == NULL || is_equal))
                        r = rq_buf_append(names, &bases[i], sizeof *bases);
        }
        if (r >= 0 && found != NULL)
                return rq_buf_append(names, found, sizeof *found);
        names->size = 0;
        return r;
}

/* They come by time, which need not be log order. An error ends the list. */
static rq_err on_segment(void *arg, const char *key, const object_meta *meta) {
        removal *x = arg;
        chain_name name;
        (void) meta;
        if (x->deleted == x->limit)
                return RQ_ECANCELED;
        if (!chain_parse_segment(key, &name) || name.last > x->kept_index)
                return RQ_OK;
        const rq_err r = object_delete(x->store, key, x->problem);
        x->deleted += r >= 0;
        return r;
}

static bool was_before(const removal *x, size_t place) {
        for (size_t i = 0; i < place; i++)
                if (strcmp(x->copies[i].chain, x->copies[place].chain) == 0)
                        return true;
        return false;
}

static rq_err delete_log(removal *x, const char *key, const char *chain) {
        RQ_CLEANUP(rq_buf_done) rq_buf prefix = {0};
        rq_err r = chain_segment_prefix(key, chain, "", &prefix);
        if (r >= 0)
                r = object_list(x->store, (const char *) prefix.data, on_segment, x, x->problem);
        return r == RQ_ECANCELED && x->deleted == x->limit ? RQ_OK : r;
}

static rq_err delete_copy(removal *x, const char *key, const chain_name *name) {
        RQ_CLEANUP(rq_buf_done) rq_buf object = {0};
        rq_err r = chain_base_key(key, name, &object);
        if (r >= 0)
                r = object_delete(x->store, (const char *) object.data, x->problem);
        x->deleted += r >= 0;
        return r;
}

/* A copy says where its log is, so it goes last. */
static rq_err delete_before(removal *x, const char *key, size_t first) {
        rq_err r = RQ_OK;
        x->kept_index = x->copies[first].last;
        for (size_t i = 0; i < first && r >= 0; i++)
                if (!was_before(x, i))
                        r = delete_log(x, key, x->copies[i].chain);
        for (size_t i = 0; i < first && r >= 0 && x->deleted < x->limit; i++)
                r = delete_copy(x, key, &x->copies[i]);
        return r;
}

rq_err retention_run(object_store *store, const char *key, const chain_name *good, const stamped_rule *rule,
                     retention_time time, size_t limit, size_t *ret_deleted, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf names = {0};
        size_t count;
        rq_err r = list_copies(&(chain_source) { .store = store, .key = key }, good, &names, problem);
        removal x = { .store = store, .copies = chain_names_of(&names, &count), .limit = limit, .problem = problem };
        RQ_CLEANUP(rq_freep) uint64_t *dates_us = calloc(count + 1, sizeof *dates_us);
        if (r < 0 || dates_us == NULL)
                return r < 0 ? r : RQ_ENOMEM;
        for (size_t i = 0; i < count; i++)
                dates_us[i] = chain_time_us(x.copies[i].time);
        if (count > 0)
                time = retention_time_by_store(time, rule, x.copies[count - 1].stored_us);
        const size_t first = retention_first_kept(rule, dates_us, count, time);
        if (first > 0)
                r = delete_before(&x, key, first);
        if (r >= 0)
                *ret_deleted = x.deleted;
        return r;
}
