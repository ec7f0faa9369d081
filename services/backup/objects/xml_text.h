/* The little that stores say in XML: text between two tags of a name, without attributes. */
#ifndef RQ_BACKUP_XML_TEXT_H
#define RQ_BACKUP_XML_TEXT_H

#include <stdbool.h>

#include "base/bytes.h"

/* The text between the next <tag> and </tag>, as it stands there; *at goes on behind it. False: no more. */
bool xml_next(rq_bytes *at, const char *tag, rq_bytes *ret_value);

/* The first one's text with its entities replaced, cut where text is full; "": none. */
void xml_first(rq_bytes xml, const char *tag, char *text, size_t size);

/* Appends text with entities replaced, and a NUL that isn't counted. Errors: RQ_ENOMEM. */
rq_err xml_plain(rq_bytes value, rq_buf *text);

#endif
