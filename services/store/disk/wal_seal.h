/* Writes salts and checksums into frames of the WAL in which SQLite has forgotten them.
 *
 * A transaction that is larger than the cache writes frames before its COMMIT. When it writes a
 * page a second time, SQLite overwrites that page's frame, and remembers the lowest frame that it
 * has overwritten. From then on it writes frames with zeros for salts and checksums. At COMMIT it
 * adds these, from the lowest frame on.
 *
 * But when a savepoint or a failed statement is undone, the place to write at goes back, and the
 * lowest frame stays what it was (sqlite3WalSavepointUndo, 3.40.1). Frames that are written next,
 * below it, never get salts and checksums. SQLite itself doesn't notice as long as it runs. A
 * recovery would end the WAL there, and lose all commits behind. Our checkpoints would take the WAL
 * for damaged.
 *
 * SQLite begins to add checksums with a read that nothing else does: eight bytes, the checksum of
 * the frame before the lowest. At that moment we write what is missing, and answer with the
 * checksum that comes of it. The writer's thread. */
#ifndef RQ_STORE_WAL_SEAL_H
#define RQ_STORE_WAL_SEAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "disk/live_files.h"

enum { WAL_SUM_BYTES = 8 };

/* What is known of one connection's WAL. {0}: nothing was written yet. */
typedef struct wal_seal { uint64_t newest; /* offset of the frame whose header was written last */ } wal_seal;

/* To be called after each write. */
void wal_seal_wrote(wal_seal *s, size_t size, uint64_t offset);

/* Whether a read is the one described above. The checksum of the WAL's own header is never missing,
 * so a read of that isn't. */
bool wal_seal_asked(size_t size, uint64_t offset);

/* To be called instead of that read. Errors: RQ_ENOSPC, RQ_EIO, RQ_ENOMEM, RQ_ECORRUPT (offset
 * isn't in a frame of this WAL, or a frame is damaged). */
rq_err wal_seal_sum(const wal_seal *s, const live_files *files, uint64_t offset,
                    uint8_t ret_sum[static WAL_SUM_BYTES]);

#endif
