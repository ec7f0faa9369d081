#include "auth/access_copy.h"

#include <stdlib.h>

struct access_loan {
        unsigned holders; /* including the copy */
        Rq__Catalog *message;
};

access_loan *access_copy_lend(access_copy *copy) {
        if (copy->loan == NULL) {
                if ((copy->loan = malloc(sizeof *copy->loan)) == NULL)
                        return NULL;
                *copy->loan = (access_loan) { .holders = 1, .message = copy->message };
        }
        copy->loan->holders++;
        return copy->loan;
}

void access_loan_end(access_loan *loan) {
        if (loan == NULL || --loan->holders > 0)
                return;
        rq__catalog__free_unpacked(loan->message, NULL);
        free(loan);
}

void access_copy_done(access_copy *copy) {
        if (copy->loan == NULL)
                rq__catalog__free_unpacked(copy->message, NULL);
        access_loan_end(copy->loan);
        copy->loan = NULL;
        copy->message = NULL;
        copy->catalog = NULL;
}

copy_state access_copy_state(const access_copy *copy, uint64_t now_us) {
        if (!copy->is_known)
                return COPY_UNKNOWN;
        if (copy->is_damaged)
                return COPY_DAMAGED;
        if (!copy->is_enabled)
                return COPY_OFF;
        if (now_us >= copy->trusted_until_us)
                return COPY_STALE;
        return access_copy_index(copy) != copy->announced_index ? COPY_LOADING : COPY_CURRENT;
}

void access_copy_announce(access_copy *copy, uint64_t index, bool is_enabled, bool is_damaged) {
        copy->is_known = true;
        copy->is_enabled = is_enabled;
        copy->is_damaged = is_damaged;
        copy->announced_index = index;
}

bool access_copy_take(access_copy *copy, Rq__Catalog *take_message, bool is_latest) {
        const Rq__AccessCatalog *catalog = take_message->access;
        const uint64_t index = take_message->access_index, own = access_copy_index(copy);
        if (index == own || (index < own && !is_latest) || (catalog == NULL && index != 0) ||
            (copy->is_damaged && access_copy_is_ahead_of(copy, index))) {
                rq__catalog__free_unpacked(take_message, NULL);
                return false;
        }
        access_copy_done(copy);
        copy->message = take_message;
        copy->catalog = catalog;
        copy->generation++;
        if (is_latest || index > copy->announced_index) /* a result may overtake the announcement */
                access_copy_announce(copy, index, catalog != NULL && catalog->enabled, copy->is_damaged);
        return true;
}

void access_copy_confirm(access_copy *copy, uint64_t started_us) {
        copy->was_confirmed = true;
        if (started_us + copy->staleness_us > copy->trusted_until_us)
                copy->trusted_until_us = started_us + copy->staleness_us;
}
