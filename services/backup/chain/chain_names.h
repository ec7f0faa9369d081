/* How the objects of the continuous backup are called: their names are its manifest. No object is ever written anew, so
 * nobody can overwrite what another node has stored. docs/internals/disk-format-backup.md has the words.
 *
 *   KEY.continuous/base/TIME-INDEX-TERM-CHAIN        a base copy of the database
 *   KEY.continuous/log/CHAIN/TIME-FIRST-LAST-TERM    a segment of the log
 *
 * CHAIN is the text of chain_id.h. TIME is the entry clock (of a segment: its first entry's) in UTC. It falls when the
 * cluster's clock is reset, so only the indexes give the order. */
#ifndef RQ_BACKUP_CHAIN_NAMES_H
#define RQ_BACKUP_CHAIN_NAMES_H

#include <stdbool.h>

#include "base/bytes.h"
#include "chain/chain_id.h"

enum { CHAIN_TIME_BYTES = 23 }; /* "20261221T160502.123456" and a NUL */

typedef struct chain_name {
        char time[CHAIN_TIME_BYTES];
        uint64_t first, last;             /* entries; of a base copy both are the entry at which it stands */
        uint64_t term;                    /* of the last */
        char chain[CHAIN_ID_BYTES];
        uint64_t stored_us, bytes;        /* from a listing: the store's date of the object (0: unknown), and size */
} chain_name;

char *chain_time(uint64_t clock_us, char text[static CHAIN_TIME_BYTES]); /* returns text */
uint64_t chain_time_us(const char *text);                                /* 0: it is no time */
/* The name's time, or the store's date if that is earlier: then the entry clock was ahead. */
uint64_t chain_date_us(const chain_name *name);

/* Append the key and a NUL, which size doesn't count. Errors: RQ_ENOMEM. */
rq_err chain_base_key(const char *key, const chain_name *name, rq_buf *out);
rq_err chain_segment_key(const char *key, const chain_name *name, rq_buf *out);
/* The prefix of the keys of all base copies, and of a chain's segments from a time on. time: as many
 * characters of one as are to be equal. */
rq_err chain_base_prefix(const char *key, rq_buf *out);
rq_err chain_segment_prefix(const char *key, const char *chain, const char *time, rq_buf *out);

/* The last part of a key. False: some other object. */
bool chain_parse_base(const char *object_key, chain_name *ret_name);
/* chain stays empty: the folder says it. */
bool chain_parse_segment(const char *object_key, chain_name *ret_name);

#endif
