/* A digest of what the client of an open transaction was told. It covers the rows with the types of
 * their values, the numbers of changed rows, the ids of new rows and the codes of errors. It leaves
 * out the texts of errors, and the form in which the answer was written.
 *
 * The same answers give the same number on every node and in every later version, because the
 * number stands in the log. */
#ifndef RQ_STORE_ANSWER_DIGEST_H
#define RQ_STORE_ANSWER_DIGEST_H

#include "execute/request_run.h"
#include "sqlite/parameters.h"

/* These two add to r->answers what st->check asks for, if r->digests. The first is called for each row that the client
 * gets, while the statement stands on it. The second is called before its values are bound. False: see r->error. */
void answer_digest_row(request_run *r, const statement *st);
bool answer_digest_sources(request_run *r, const statement *st, const parameter_cursor *cursor);

uint64_t answer_digest_outcome(uint64_t digest, int code, int64_t changes, int64_t last_id);

#endif
