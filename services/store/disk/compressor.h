/* The thread that compresses cold segments of the history and of the changes (docs/internals/history.md#space). It uses
 * at most half of one processor, and nobody waits for its work. */
#ifndef RQ_STORE_COMPRESSOR_H
#define RQ_STORE_COMPRESSOR_H

#include "base/err.h"
#include "disk/compressed_file.h"
#include "disk/thread_pool.h"

typedef struct compressor compressor;

/* Compresses one segment that was last written before that time. RQ_ENOENT: there is none. Other errors: those of
 * compressed_write(); the segment stays as it is. */
typedef rq_err (*compressor_step)(void *arg, uint64_t before_us, const compress_control *control);

typedef enum compressor_source { COMPRESSOR_HISTORY, COMPRESSOR_CHANGES, COMPRESSOR_SOURCES } compressor_source;

/* pool: one of compressor_pool_new() that several share; NULL: it has its own. Errors: RQ_ENOMEM. */
rq_err compressor_pool_new(thread_pool **ret_pool);
rq_err compressor_new(thread_pool *pool, compressor **ret_compressor);
compressor *compressor_free(compressor *c);

/* step NULL: the source has ended. Cancels a step that is under way, and waits for that. Any thread. */
void compressor_set(compressor *c, compressor_source source, compressor_step step, void *arg);

#endif
