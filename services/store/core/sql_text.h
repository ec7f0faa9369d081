/* What the store must know of SQL text before SQLite sees it: its tokens, and a few kinds of statement. */
#ifndef RQ_STORE_SQL_TEXT_H
#define RQ_STORE_SQL_TEXT_H

#include <stdbool.h>

#include "base/bytes.h"
#include "base/sql_scan.h"

typedef enum sql_token_kind { SQL_TOKEN_END, SQL_TOKEN_WORD, SQL_TOKEN_SEMICOLON, SQL_TOKEN_OTHER } sql_token_kind;

typedef struct sql_token {
        sql_token_kind kind;
        rq_bytes text; /* of a word: without its quotes, but with doubled ones in it; of OTHER: its first byte */
} sql_token;

/* The token at *at, which moves behind it. Names, numbers and quoted texts are all words. */
sql_token sql_text_next_token(rq_bytes sql, size_t *at);
bool sql_token_is(sql_token t, const char *word); /* in any case of letters */
bool sql_text_has_word(rq_bytes sql, const char *word); /* whether one of its tokens is that word */

/* Whether there is nothing to run, only blanks, comments and semicolons. */
bool sql_text_blank(rq_bytes sql);

/* Whether the text ends within a comment that has no end. *ret_at: where that begins. */
bool sql_text_ends_in_comment(rq_bytes sql, size_t *ret_at);

/* Whether the text has a pragma that would take the journal, the syncs or the checkpoints out of
 * the store's hands (docs/sql.md, Not available in a write), in any spelling and anywhere. These are
 * journal_mode, wal_autocheckpoint, synchronous and query_only with a value, and wal_checkpoint in
 * any form. */
bool sql_text_pragma_disallowed(rq_bytes sql);

/* The first word (letters and '_') of the statement, behind blanks and comments. Empty if the
 * statement begins with something else. Borrowed from sql. */
rq_bytes sql_text_first_word(rq_bytes sql);

/* Whether it is VACUUM of this database, with nothing else said. *ret_rest is what follows it. */
bool sql_text_is_vacuum(rq_bytes sql, rq_bytes *ret_rest);

/* The same for BEGIN CONCURRENT [TRANSACTION]. */
bool sql_text_is_begin_concurrent(rq_bytes sql, rq_bytes *ret_rest);

#endif
