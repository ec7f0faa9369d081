/* Reads a whole text file. */
#ifndef RQ_CLIENT_IO_TEXT_FILE_H
#define RQ_CLIENT_IO_TEXT_FILE_H

#include "base/bytes.h"

/* Fills an empty buffer with a file of up to 32 MiB, or stdin for "-", as a C string without a byte order mark.
 * Returns NULL, or why it has failed. */
const char *text_file_read(const char *path, rq_buf *text);

#endif
