/* Where in a statement a mistake is, for people. */
#ifndef RQ_CLIENT_SHOW_PLACE_H
#define RQ_CLIENT_SHOW_PLACE_H

#include <stdio.h>

#include "base/bytes.h"

/* Writes the line of the statement that has the byte at offset, and a mark below it. */
void place_put(FILE *out, rq_bytes sql, size_t offset);

#endif
