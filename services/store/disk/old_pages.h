/* Versions of pages that a checkpoint has overwritten while pins (pin.h) still read them. They are stored in an unnamed
 * file, so nothing of them survives the process. Pins are known here only by their ids, which rise with the state
 * that they hold. One thread changes the set (the checkpoint's); the last two functions are for any thread. */
#ifndef RQ_STORE_OLD_PAGES_H
#define RQ_STORE_OLD_PAGES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "disk/live_files.h"

typedef struct old_pages old_pages;

/* The pins with ids from first to last. */
typedef struct pin_range { uint64_t first, last; } pin_range;

/* io and folder_fd are borrowed. Errors: RQ_ENOMEM. */
rq_err old_pages_new(const files_io *io, int folder_fd, uint32_t page_size, old_pages **ret_pages);
old_pages *old_pages_free(old_pages *o);

/* Stores a version of a page, which is found after old_pages_publish(). Calls come in ascending order of page and
 * pins. The file does not grow into the last reserve_bytes of the disk. Errors: RQ_ENOSPC, RQ_EIO, RQ_ENOMEM, and
 * what errno names. */
rq_err old_pages_add(old_pages *o, uint32_t page, pin_range pins, const void *data, page_crc sum,
                     uint64_t reserve_bytes);

/* Errors: RQ_ENOMEM. */
rq_err old_pages_publish(old_pages *o);

/* Drops the versions that are not published. The next sweep frees their space. */
void old_pages_abandon(old_pages *o);

/* Drops the versions that none of these pins reads. ids: ascending. Nothing may be waiting to be published. */
void old_pages_sweep(old_pages *o, const uint64_t *ids, size_t count);

/* Where the version of a page for this pin is. It stays there until a sweep without that pin. False: there is none. */
bool old_pages_find(old_pages *o, uint32_t page, uint64_t id, page_place *ret_place);

/* The size of the file. */
uint64_t old_pages_bytes(const old_pages *o);

#endif
